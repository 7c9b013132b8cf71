/** Flags and variables that all subcommands share. */

import { PassThrough } from 'node:stream'
import t from 'tap'
import { withName, withNetwork } from '../../../cli/shared/flags.ts'
import { Subcommand } from '../../../cli/shared/subcommand.ts'

interface Parsed {
  readonly words: readonly string[]
  readonly settings: Readonly<Record<string, unknown>>
}

/** Parses `lyre SUBCOMMAND ...` with these variables. */
function parse(
  args: readonly string[],
  variables: Record<string, string> = {},
  subcommand = 'send',
): Parsed {
  const errors: string[] = []
  let parsed: Parsed = { words: [], settings: {} }
  const input = new PassThrough()
  const output = new PassThrough()
  const { signal } = new AbortController()
  const io = { input, output, errors: output, variables, signal, file: '' }

  const program = new Subcommand('lyre', { io, exitCode: 0 })
    .enablePositionalOptions()
    .exitOverride()
    .configureOutput({ writeErr: (text) => errors.push(text) })
    .hook('preAction', (_, subcommand) => (subcommand as Subcommand).complete())

  const send = program.command('send').argument('[text...]').option('--json') as Subcommand
  withNetwork(withName(send))
  const keep = (settings: Parsed['settings'], _: unknown, words: string[]) => {
    parsed = { words, settings }
    return 0
  }
  send.setAction(keep)

  const look = withNetwork(withName(program.command('look') as Subcommand)) as Subcommand
  withName(look.command('again') as Subcommand).setAction(keep)

  try {
    program.parse([subcommand, ...args], { from: 'user' })
  } catch {
    throw new Error(errors.join(''))
  }
  return parsed
}

t.test('variables that Kubernetes or Docker sets are not read as flags', async (t) => {
  const { settings } = parse([], {
    LYRE_SERVICE_HOST: '10.43.7.9',
    LYRE_SERVICE_PORT: '5671',
    LYRE_SERVICE_PORT_GOSSIP: '5671',
    LYRE_PORT: 'tcp://10.43.7.9:5671',
    LYRE_PORT_5671_TCP: 'tcp://10.43.7.9:5671',
    LYRE_PORT_5671_TCP_ADDR: '10.43.7.9',
    LYRE_NAME: '/web/lyre',
    LYRE_ENV_NODE_VERSION: '20',
    // Variables of a service called lyre-mailbox.
    LYRE_MAILBOX_PORT: 'udp://10.43.7.10:53',
  })
  t.same(settings, {})
})

t.test('variables that a user sets are read as flags', async (t) => {
  const { settings } = parse([], { LYRE_PORT: '5999', LYRE_NAME: '/floor/kitchen' })
  t.same(settings, { port: 5_999, name: '/floor/kitchen' })
  t.throws(() => parse([], { LYRE_PORT: 'http://x' }), { message: /LYRE_PORT/ })
})

t.test('a text can begin with a dash', async (t) => {
  for (const words of [
    ['-5 degrees'],
    ['- two', 'eggs'],
    ['-5', 'x'],
    ['---'],
    ['-:)'],
    ['--no, wait'],
  ]) {
    t.same(parse(['--name', '-a', ...words, '--json']), {
      words,
      settings: { name: '-a', json: true },
    })
  }
  t.same(parse(['--', '--json', '-x']).words, ['--json', '-x'])
})

t.test('a word that looks like a mistyped flag is refused, with advice', async (t) => {
  for (const words of [['--jsn', 'x'], ['-json'], ['-5 degrees', '--to=ada']]) {
    t.throws(() => parse(words), {
      message: /unknown option '--?(jsn|json|to=ada)'[\s\S]*write -- before it/,
    })
  }
})

t.test('a flag before an inner subcommand counts for that, too', async (t) => {
  const look = (...args: string[]) => parse(args, {}, 'look').settings
  t.same(look('--name', 'ada', 'again'), { name: 'ada' })
  t.same(look('--name', 'ada', 'again', '--name', 'eve'), { name: 'eve' })
  t.throws(() => look('--port', '5999', 'again'), { message: /lyre look again has no --port/ })
})

t.test('a key in the wrong place is refused', async (t) => {
  t.throws(() => parse([], { LYRE_KEY: 'k' }), { message: /LYRE_KEY\b.*LYRE_KEY_FILE/ })
  t.ok(parse(['--open'], { LYRE_KEY: 'k' }))
  t.throws(() => parse([], { LYRE_NAME: 'curve\n secret-key = "abc"' }), {
    message: /--name .*looks like a key/,
  })
})
