/** A damaged file loses only its damaged entries. */

import { Readable } from 'node:stream'
import t from 'tap'
import { readEntries } from '../../../src/json-lines/ndjson-reader.ts'

const FORMAT = {
  lineBytesMax: 1_000,
  beginning: '{"n":',
  parse: (text: string) => /^\{"n":(\d)\}$/.exec(text)?.[1],
}
const ZEROS = '\0'.repeat(5_000)

/** The entries, and the numbers of the damaged lines. A last line has an exclamation mark. */
async function read(text: string, chunkBytes: number): Promise<string> {
  const bytes = Buffer.from(text, 'latin1')
  const chunks = Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, index) =>
    bytes.subarray(index * chunkBytes, (index + 1) * chunkBytes),
  )
  let entries = ''
  let lines = ''
  const damaged = ({ number, isLast }) => {
    lines += ` ${number}${isLast ? '!' : ''}`
  }
  for await (const batch of readEntries(Readable.from(chunks), FORMAT, { file: 'it', damaged })) {
    entries += batch.join('')
  }
  return entries + lines
}

t.test('whole entries beside cut lines and zero bytes are read', async (t) => {
  for (const [what, text, result] of [
    ['nothing', '{"n":1}\n\n{"n":2}', '12'],
    ['a cut end', '{"n":1}\n{"n"\n\n', '1 2!'],
    ['zeros at the end', `{"n":1}\n{"n"${ZEROS}`, '1 2!'],
    ['zeros at the beginning', `${ZEROS}{"n":1}\n`, '1 1'],
    ['zeros after one byte', `{${ZEROS}{"n":1}\n`, '1 1'],
    ['zeros in a character', `{"n":1}\n{"\xc3${ZEROS}{"n":2}\nx\n{"n":3}`, '123 2 3'],
    ['a few zeros', '{"n":1}\n\0\0{"n":2}\n{"n":3}', '123 2'],
    ['an entry behind a cut one', '{"n":1}\n{"n":{"n":2}\n{"n":3}', '123 2'],
    ['a missing line feed', '{"n":1}{"n":2}\n{"n":3}', '123 1'],
  ]) {
    for (const chunkBytes of [100, 65_536]) t.equal(await read(text, chunkBytes), result, what)
  }
})
