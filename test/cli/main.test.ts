/**
 * The command as a process: start, streams, signals and exit codes, once for each kind of
 * subcommand.
 */

import { closeSync, existsSync, openSync, readFileSync } from 'node:fs'
import t from 'tap'
import { ended, network, run, startCommand, startWithOutput } from '../support/command.ts'
import { NEEDS_SIGNALS } from '../support/platform.ts'

t.test('--version prints the version of the package', async (t) => {
  const file = readFileSync(new URL('../../package.json', import.meta.url), 'utf8')
  const { code, text } = await run(t, '--version')
  t.equal(code, 0)
  t.equal(text, JSON.parse(file).version)
})

t.test('a reader that closes the pipe before the help causes no error', async (t) => {
  const command = startCommand(t, ['--help'])
  command.process.stdout?.destroy()
  t.equal(await command.exited, 0)
  t.equal(command.errors, '')
})

t.test(
  'a full disk causes an error of one sentence',
  { skip: !existsSync('/dev/full') && 'there is no /dev/full' },
  async (t) => {
    const full = openSync('/dev/full', 'w')
    t.teardown(() => closeSync(full))
    const command = startWithOutput(t, ['--help'], full)
    t.equal(await command.exited, 1)
    t.match(command.errors, /^lyre: standard output cannot be written: ENOSPC.*\n$/)
  },
)

t.test(
  'Ctrl-C ends an endless subcommand with 0, and one that waits with 130',
  NEEDS_SIGNALS,
  async (t) => {
    const node = await network()
    const subcommands = [
      [['watch'], 'watching as', 0],
      [['trace'], 'tracing as', 0],
      [['log'], 'collecting as', 0],
      [['pipe'], '"event":"start"', 0],
      [['bench', '--serve'], 'answers at', 0],
      [['peers', '--wait', '1h', '--name', 'peers'], undefined, 130],
      [['send', '--to', 'x', 'hi', '--wait', '1h', '--name', 'send'], undefined, 130],
      [['doctor', '--wait', '1h', '--name', 'doctor'], undefined, 130],
    ] as const

    const commands = subcommands.map(([args]) => startCommand(t, [...args, ...node]))
    const [watch] = commands
    for (const [index, [, line]] of subcommands.entries()) {
      if (line !== undefined) await commands[index]?.next(line)
    }

    const entered = (name: string) =>
      watch?.lines.until(`enter of ${name}`, () =>
        watch.lines.items.some((line) => new RegExp(`${name} +enter`).test(line)),
      )
    for (const name of ['peers', 'send', 'doctor']) await entered(name)

    for (const command of commands) command.process.kill('SIGINT')
    for (const [index, [[subcommand], , code]] of subcommands.entries()) {
      const command = commands[index]
      if (command !== undefined) t.equal((await ended(command)).code, code, subcommand)
    }
  },
)
