/** The file with the history of typed lines. */

import { readFileSync, writeFileSync } from 'node:fs'
import t from 'tap'
import { InputHistory } from '../../../../cli/subcommands/chat/input-history.ts'
import { HISTORY_LINES_MAX } from '../../../../cli/terminal/line-editor.ts'
import { appendAsWindows } from '../../../support/files.ts'
import { limitFiles } from '../../../support/full-disk.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { assertPrivate } from '../../../support/platform.ts'

const never = (message: string) => {
  throw new Error(message)
}

t.test('the history keeps the newest lines of all sessions, for its owner', async (t) => {
  const path = `${t.testdir({})}/history`
  const one = new InputHistory(path, never)
  const two = new InputHistory(path, never)
  one.add('one\nwith lines')
  two.add('two')
  two.add('two')
  two.add(' ')
  for (let count = 0; count < HISTORY_LINES_MAX; count++) one.add(`line ${count}`)
  one.close()
  two.close()
  assertPrivate(t, path)
  const again = new InputHistory(path, never)
  t.equal(again.lines.length, HISTORY_LINES_MAX)
  t.equal(again.lines.at(-1), `line ${HISTORY_LINES_MAX - 1}`)
  again.close()
})

t.test('a damaged last line is left out, with a notice', async (t) => {
  const path = `${t.testdir({})}/history`
  for (const end of ['"tw', '\0\0\0\0', '"tw\0\0', '"zw\xc3']) {
    writeFileSync(path, `"one"\n${end}`, 'latin1')
    const notices = []
    const history = new InputHistory(path, (notice) => notices.push(notice))
    t.same(history.lines, ['one'])
    t.match(notices, wholeList([/damaged last line/]))
    history.add('three')
    history.close()
    t.equal(readFileSync(path, 'utf8'), '"one"\n"three"\n')
  }
})

t.test('a full disk does not cost the history, and other sessions keep adding', async (t) => {
  const path = `${t.testdir({ history: '"one"\n' })}/history`
  const other = new InputHistory(path, never)
  writeFileSync(path, '"one"\r\n')
  await t.test('while it is full', async (t) => {
    limitFiles(t, 2)
    t.throws(() => new InputHistory(path, never), /ENOSPC/)
    t.equal(readFileSync(path, 'utf8'), '"one"\r\n')
  })
  new InputHistory(path, never).close()
  other.add('two')
  t.equal(readFileSync(path, 'utf8'), '"one"\n"two"\n')
})

t.test('a history that an editor saved is read and continued', async (t) => {
  const path = `${t.testdir({})}/history`
  for (const saved of [
    Buffer.from('\ufeff"one"\r\n"zwölf"\r\n\r\n\r\n', 'utf16le'),
    Buffer.from('\ufeff"one"\r"zwölf"\r'),
    Buffer.from('"one"\n"zwölf"'),
    Buffer.from('"one"\n\n"zwölf"\n'),
  ]) {
    writeFileSync(path, saved)
    const history = new InputHistory(path, never)
    t.same(history.lines, ['one', 'zwölf'])
    history.add('three')
    history.close()
    t.equal(readFileSync(path, 'utf8'), '"one"\n"zwölf"\n"three"\n')
  }
})

t.test('a file that is no history is refused and not changed', async (t) => {
  const path = `${t.testdir({})}/history`
  for (const [text, message] of [
    ['PK\x03\x04\0', /cannot be used: it is not UTF-8/],
    ['"one"\nls -l\n', /its line 2 was not written by lyre chat/],
    ['[1]', /its line 1 was not written by lyre chat/],
  ] as const) {
    writeFileSync(path, text)
    t.throws(() => new InputHistory(path, never), { name: 'UsageError', message })
    t.equal(readFileSync(path, 'utf8'), text)
  }
})

t.test('the oldest lines are removed on Windows, too', async (t) => {
  appendAsWindows(t)
  const path = `${t.testdir({ history: '"one"' })}/history`
  const history = new InputHistory(path, never)
  for (let count = 0; count <= HISTORY_LINES_MAX; count++) history.add(`line ${count}`)
  history.close()
  const lines = readFileSync(path, 'utf8').trimEnd().split('\n')
  t.equal(lines.length, HISTORY_LINES_MAX)
  t.equal(lines[0], '"line 1"')
})
