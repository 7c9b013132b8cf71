/** The command line that all subcommands share: help, mistakes and variables. */

import t from 'tap'
import { Simulation } from '../../sim/index.ts'
import { lyre } from '../support/command.ts'
import { wholeList } from '../support/list-patterns.ts'

const SUBCOMMANDS = [
  'chat',
  'peers',
  'values',
  'set',
  'watch',
  'trace',
  'send',
  'pipe',
  'bench',
  'doctor',
  'log',
  'mqtt',
  'demo',
]

t.test('lyre --help lists the subcommands', async (t) => {
  const { code, text, errors } = await lyre(['--help'])
  t.equal(code, 0)
  t.equal(errors, '')
  for (const subcommand of [...SUBCOMMANDS, 'sim', 'completion'])
    t.match(text, `\n  ${subcommand} `)
  t.notMatch(text, 'companion', 'only the demonstration starts it')
  t.equal((await lyre(['help'])).text, text)
  t.match(text, /\nFind faults:\n {2}doctor /, 'below the heading of their task')
  t.notMatch(text, /Commands:|.{81}/)
})

t.test('lyre --help begins with the five commands of a project, and then the chat', async (t) => {
  const { text } = await lyre(['--help'])
  const first = ['init', 'dev', 'sim', 'install', 'deploy', 'chat']
  t.same(text.match(/(?<=^ {2})[a-z]+/gm)?.slice(0, 6), first)
  t.same(text.match(/(?<=^ {2}lyre )[a-z]+/gm)?.slice(0, 6), first, 'and so do its examples')
})

t.test('the --help of a subcommand has its flags and examples', async (t) => {
  for (const subcommand of SUBCOMMANDS) {
    const { code, lines, text, errors } = await lyre([subcommand, '--help'])
    t.equal(code, 0)
    t.equal(errors, '')
    t.match(text, `Usage: lyre ${subcommand} [options]`)
    t.match(text, `Examples:\n  lyre ${subcommand}`)
    for (const part of ['--name <name>', '--port <port>', '--json', 'LYRE_NAME'])
      t.match(text, part)
    t.notOk(
      lines.find((line) => line.length > 80),
      `${subcommand} --help fits in 80 columns`,
    )
    const own = text.indexOf('--json')
    if (subcommand !== 'demo')
      t.ok(own < text.indexOf('Network') && own < text.indexOf('--interface'))
  }
  t.match((await lyre(['help', 'log', 'show'])).text, 'Usage: lyre log query|show [options] <path>')
})

t.test('a mistake on the command line ends with 2 and advice', async (t) => {
  const wrong = [
    [['chat', '--prt', '5999'], /unknown option '--prt'\n\(Did you mean --port\?\)\nTry lyre chat/],
    [['chat', 'CHAT'], /lyre chat takes only options. 'CHAT' is too much/],
    [['log', 'logs'], /unknown command 'lyre log logs'. Known are: lyre log query, /],
    [['sim', '--seed', '1', 'replay', 'x'], /lyre sim replay has no --seed/],
    [['help', 'foo'], /unknown command 'foo'/],
    [['frobnicate'], /unknown command 'frobnicate'/],
    [['logs', 'pump'], /Did you mean output, .* or log/],
    [['pers'], /Did you mean peers/],
    [[], /Usage: lyre/],
    [['pipe', '--port', 'x'], /'x' is invalid. A port is an integer from 1 to 65535/],
    [['pipe', '--port', '65536'], /A port is an integer from 1 to 65535/],
    [['pipe', '--header', 'x'], /A header is KEY=VALUE/],
    [['pipe', '--mailbox-port', '9-8'], /a port from 1 to 65535, or a range such as/],
    [['pipe', '--beacon-interval', '1ms'], /a duration from 10ms to 60s/],
    [['peers', '--count', '0'], /an integer from 1/],
    [['peers', '--wait', '5'], /A duration is a number with ms, s, m, h or d/],
    [['peers', '--wait', '600h'], /The longest time is 24 days/],
    [['peers', '--group', 'x'.repeat(256)], /a string of 1 to 255 bytes/],
    [['send', '--to', '', 'hi'], /a string of 1 to 255 bytes/],
    [['send', 'hello'], /name the recipient: --peer NAME for one peer, or --group GROUP/],
    [['send', '--to', 'ada', '--group', 'CHAT', 'hello'], /--to and --group exclude each other/],
    [['send', '--to', 'ada', '--count', '2', 'hello'], /--count goes with --group/],
    [['send', '--to', 'ada'], /the message is missing; - reads it from standard input/],
    [['bench', 'ada', '--serve'], /--serve answers all nodes: leave out ada/],
    [['bench', 'ada', '--peer', 'bob'], /--peer and 'ada' name different peers/],
    [['send', '--peer', 'ada', '--to', 'bob', 'hi'], /--peer and --to name different peers/],
    [['send', '--peer', 'ada', '--group', 'CHAT', 'hi'], /--peer and --group exclude each other/],
    [['fetch', '--peer', 'ada', '--from', 'bob'], /--peer and --from name different peers/],
    [['pair', '--key', 'k', '--peer', 'ada'], /--peer goes with --join/],
    [['pair', '--key', 'k', '--from', 'ada'], /--from goes with --join/],
    [['feed', 'append', 'f', '1', '--peer', 'a', '--to', 'b'], /--peer and --to name different/],
    [['log', 'show', 'x', '--peer', 'a', '--node', 'b'], /--peer and --node name different/],
    [['bench', '--size', '1,x'], /an integer from 1 to 16777216/],
    [['completion'], /missing required argument 'shell'/],
    [['completion', 'csh'], /Allowed choices are bash, zsh, fish/],
    [['demo', '--name'], /argument missing/],
    [['trace', 'show', 'no-such-file'], /no-such-file cannot be read/],
    [['log', 'query', 'no-such-file'], /there is no no-such-file/],
    [['sim', 'replay', 'no-such-file'], /no-such-file cannot be read/],
  ] as const

  for (const [args, message] of wrong) {
    const { code, errors } = await lyre(args)
    t.equal(code, 2, args.join(' '))
    t.match(errors, message)
  }
})

t.test('an error about an option names its flag', async (t) => {
  for (const [args, message] of [
    [['--name', 'x'.repeat(256)], /^lyre: --name has to be a string of at most 255 bytes/],
    [['--advertise', 'x'], /--advertise has to be tcp:\/\/HOST:PORT, not "tcp:\/\/x"/],
    [['--gossip-bind', 'x'], /--gossip-bind has to be tcp:\/\/ADDRESS:PORT/],
    [['--connect', 'a:1', '--connect', 'b'], /--connect has to be .* not "tcp:\/\/b"/],
    [['--gossip-connect', 'a:1', '--gossip-connect', 'b'], /--gossip-connect has to be .*b"/],
    [['--interface', 'nix0'], /no interface has the name or address nix0; this machine has/],
  ] as const) {
    const { code, errors } = await lyre(['pipe', ...args])
    t.equal(code, 2, args.join(' '))
    t.match(errors, message)
  }
})

t.test('an endpoint may lack tcp://', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  const ada = simulation.createLyre({ name: 'ada', beacon: false, mailboxPort: 5_000 })
  await ada.start()
  const [, address = ''] = /\/\/(.*):/.exec(ada.endpoint ?? '') ?? []
  const { text } = await lyre(['peers', '--connect', `${address}:5000`], { simulation })
  t.match(text, 'ada')
})

t.test('with LYRE_SCAN, a subcommand looks for as long as a round takes', async (t) => {
  await using simulation = new Simulation({ seed: 1, links: { broadcast: false } })
  simulation.createSubnet('lan', { bits: 24 })
  await simulation.createLyre({ name: 'ada' }).start()
  const { text } = await lyre(['peers'], { simulation, variables: { LYRE_SCAN: '1' } })
  t.match(text, 'ada')
  const hasty = await lyre(['send', '--to', 'bob', 'hi', '--scan', '--wait', '0.2s'], {
    simulation,
  })
  t.match(hasty.errors, /the scan has reached \d of 253 addresses/)
})

t.test('each flag has a variable, and the command line overrides it', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  const variables = {
    LYRE_PORT: '6000',
    LYRE_NAME: 'ada',
    LYRE_GROUP: 'A,B',
    LYRE_HEADER: 'kind=test,x=y=z',
    LYRE_MAILBOX_PORT: '',
    LYRE_MDNS: '0',
  }
  const input = '{"diagnostics":true}'
  const pipe = await lyre(['pipe', '--name', 'bob'], { simulation, variables, input })
  t.equal(pipe.code, 0)
  const [start = '', reply = ''] = pipe.lines
  t.match(JSON.parse(start), { name: 'bob', headers: { kind: 'test', x: 'y=z' } })
  t.match(JSON.parse(reply).diagnostics, {
    groups: wholeList(['A', 'B', '~lyre/lyre/wish/*', '~lyre/lyre/values']),
    beacon: { port: 6_000 },
  })

  for (const [value, code] of [
    [{ LYRE_PORT: 'x' }, /the variable LYRE_PORT has the value 'x'. A port is/],
    [{ LYRE_JSON: 'perhaps' }, /the variable LYRE_JSON has to be 1 or 0, not 'perhaps'/],
  ] as const) {
    const bad = await lyre(['peers'], { simulation, variables: value })
    t.equal(bad.code, 2)
    t.match(bad.errors, code)
    t.equal((await lyre(['peers', '--help'], { variables: value })).code, 0)
  }
})

t.test('a flag overrides the variables of flags that it excludes', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  for (const [variables, args] of [
    [{ LYRE_SEND_TO: 'ada' }, ['send', '--group', 'CHAT', 'hi']],
    [{ LYRE_SEND_GROUP: 'CHAT', LYRE_SEND_COUNT: '3' }, ['send', '--to', 'ada', 'hi']],
    [{ LYRE_SEND_PEER: 'ada' }, ['send', '--group', 'CHAT', 'hi']],
    [{ LYRE_BENCH_SERVE: '1' }, ['bench', 'ada']],
  ] as const) {
    const { code } = await lyre(args, { simulation, variables })
    t.equal(code, 1, `${args.slice(0, 2)}: nobody is there, but the command is right`)
  }
})

t.test('the examples of --help need no particular shell', async (t) => {
  for (const subcommand of [
    ...SUBCOMMANDS,
    'sim',
    'share',
    'fetch',
    'values',
    'services',
    '--help',
  ]) {
    const { text } = await lyre([subcommand, '--help'])
    const [, examples = ''] = /Examples:\n((?: .*\n?)*)/.exec(text) ?? []
    t.match(examples, 'lyre ')
    t.notMatch(examples, /['~$#<]|&&|\/dev\//, subcommand)
  }
})

t.test('errors do not repeat a token', async (t) => {
  const token = 'correct-horse-battery'
  for (const [args, end] of [
    [['peers', token], ''],
    [['trace', 'show', token], '\r'],
  ] as const) {
    const { code, errors } = await lyre(args, { variables: { LYRE_WEB_TOKEN: token + end } })
    t.equal(code, 2)
    t.notMatch(errors, token)
  }
})
