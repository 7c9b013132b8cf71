/** Only the command itself controls the terminal. */

import { PassThrough } from 'node:stream'
import t from 'tap'
import { control, guard, styled } from '../../../cli/terminal/control-characters.ts'
import { lyre } from '../../support/command.ts'

function written(text: string, isData = false): string {
  const stream = new PassThrough({ encoding: 'utf8' })
  guard(stream, { isData })
  stream.write(text)
  return stream.read()
}

t.test('foreign control characters are spelled out, and our own pass', async (t) => {
  const foreign = '\x1b[31m\x1b]0;x\x07\r\b\x9b\x7f\u202e\u2066'
  const spelled = String.raw`\u001b[31m\u001b]0;x\u0007\u000d\u0008\u009b\u007f\u202e\u2066`
  t.equal(
    written(control('\r\x1b[K') + styled(foreign, 31, 39)),
    `\r\x1b[K\x1b[31m${spelled}\x1b[39m`,
  )
  t.equal(written('ä\t👩‍👧 שלום\n'), 'ä\t👩‍👧 שלום\n')
})

t.test('JSON keeps its meaning on a terminal, and its bytes in a pipe', async (t) => {
  const value = { name: '\\\u202eada\x1b' }
  const line = JSON.stringify(value)
  t.notMatch(written(line), '\u202e')
  t.same(JSON.parse(written(line)), value)
  t.equal(written(line, true), line)
})

t.test('errors do not pass on control characters', async (t) => {
  for (const args of [['trace', 'show', 'a\x1b[2J\u202e'], ['a\x1b[2J\u202e']]) {
    t.match((await lyre(args)).errors, String.raw`a\u001b[2J\u202e`)
  }
})
