/** Reading captures. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import {
  type Captured,
  captureHead,
  captureLine,
  readCapture,
} from '../../../../cli/subcommands/trace/capture.ts'

const LINES: readonly Captured[] = [1, 2].map((sequence) => ({
  ...{ time: sequence, node: 'a'.repeat(32), peer: 'b'.repeat(32), connection: 1 },
  ...{ type: 'confirmed', sequence },
}))
const TEXT = LINES.map(captureLine).join('')

async function read(t: Test, content: string | Uint8Array): Promise<Captured[]> {
  const file = join(t.testdir({}), 'it.ndjson')
  writeFileSync(file, content)
  const lines: Captured[] = []
  for await (const line of readCapture(file)) lines.push(line)
  return lines
}

t.test('a capture saved on Windows or with blank lines is read', async (t) => {
  const text = `${captureHead(256)}${TEXT}\n\n`
  t.same(await read(t, text), LINES)
  t.same(await read(t, Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le')), LINES)
})

t.test('the output of --json can be read as a capture', async (t) => {
  t.same(await read(t, TEXT), LINES)
})

t.test('a file that is no capture causes an error with the reason', async (t) => {
  for (const [content, message] of [
    ['', /it is empty/],
    ['\n\n', /it is empty/],
    ['hello', /is not a capture of lyre trace/],
    [JSON.stringify(JSON.parse(captureHead(256)), undefined, 2), /with jq, use -c/],
    ['PK\x03\x04', /it\.ndjson is not a capture/],
  ] as const) {
    await t.rejects(read(t, content), { name: 'UsageError', message }, content)
  }
})
