/** Keys of a terminal that need the operating system. */

import t from 'tap'
import { Terminal } from '../../../cli/terminal/terminal.ts'
import { wholeList } from '../../support/list-patterns.ts'

t.test('Ctrl-Z does nothing on systems that cannot suspend a process', async (t) => {
  const { stdin, stdout } = process
  const modes: boolean[] = []
  const setRawMode = (mode: boolean) => {
    modes.push(mode)
    return stdin
  }
  const before = Object.getOwnPropertyDescriptor(stdin, 'setRawMode')
  Object.defineProperty(stdin, 'setRawMode', { value: setRawMode, configurable: true })

  const kill = t.capture(process, 'kill', () => {
    throw new TypeError('Unknown signal: SIGTSTP')
  })
  const lines: string[] = []
  // Output of the terminal would mix with the output of this test.
  const written = t.capture(stdout, 'write', () => true)

  const handlers = { line: (line: string) => void lines.push(line), end: () => {} }
  const terminal = new Terminal(handlers, { interactive: true })
  const type = (text: string, key: object) => stdin.emit('keypress', text, key)
  type('a', { name: 'a' })
  type('\x1a', { name: 'z', ctrl: true })
  type('b', { name: 'b' })
  type('\r', { name: 'return' })
  const isRaw = modes.at(-1)

  terminal.close()
  written.restore()
  kill.restore()
  if (before === undefined) Reflect.deleteProperty(stdin, 'setRawMode')
  else Object.defineProperty(stdin, 'setRawMode', before)

  t.match(kill.args(), wholeList([[0, 'SIGTSTP']]))
  t.same(lines, ['ab'])
  t.equal(isRaw, true)
})
