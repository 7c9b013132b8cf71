/** `lyre log` between processes on loopback: records are shown, saved and found again. */

import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import type { LogFields, LogLine } from '../../../../src/index.ts'
import {
  callChild,
  callCommand,
  ended,
  lyre,
  MAIN,
  network,
  startCommand,
  startPipe,
} from '../../../support/command.ts'
import { newFolder } from '../../../support/folders.ts'
import { eventually } from '../../../support/heard.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { EPOCH, entryOf, PEER } from '../../../support/log.ts'
import { gapLine, recordLine } from '../../../support/log-lines.ts'
import { savedIn, village } from '../../../support/log-village.ts'
import { createNode, freePort } from '../../../support/nodes.ts'
import { startNodes } from '../../../support/simulation.ts'

t.test('records are shown at once in columns, with a summary at the end', async (t) => {
  const { network, kitchen, cellar } = await village(t)
  const log = callCommand(t, ['log', ...network, '--name', 'eye'])
  await log.next('collecting as eye at tcp://127.0.0.1:')

  kitchen.say(1)
  await log.next('kitchen   info     text     kitchen 1')

  cellar.sender.log(
    entryOf('two\nlines', {
      level: 1,
      event: 4,
      group: 'CHAT',
      peer: { uuid: kitchen.lyre.uuid, endpoint: 'tcp://127.0.0.1:1' },
      fields: { cause: 'expired', seconds: 3, bad: '\x1b[2J\x1b[31mred\x07' },
    }),
  )
  await log.next(
    'cellar    error    exit     kitchen  [CHAT]  two ⏎ lines  cause=expired  seconds=3  bad=red',
  )

  log.process.kill('SIGINT')
  const { code, errors, text } = await ended(log)
  t.equal(code, 0)
  t.equal(errors, '')
  t.match(text, /\nNAME +UUID +ADDRESS +RECORDS +LOST +RESTARTS +CLOCK\n/)
  t.match(text, new RegExp(`\nkitchen +${kitchen.lyre.uuid} +127\\.0\\.0\\.1 +1 +0 +0 `))
  t.notMatch(text, '\x1b')
})

t.test('filters hide records, and all records are saved', async (t) => {
  const { network, kitchen, cellar } = await village(t)
  const folder = newFolder(t)
  const subscriptions = ['--node', 'kitchen', '--event', 'join', '--group', 'A', '--group', 'B']
  const log = callChild(t, ['log', ...network, '--json', '--save', folder, ...subscriptions])
  const { endpoints, headers } = await log.next('start')
  t.equal(headers['X-ZRELOG'], endpoints[0])
  for (const group of ['A', 'C', 'B']) {
    cellar.sender.log(entryOf('no', { event: 1, group }))
    kitchen.sender.log(entryOf('no', { event: 2, group }))
    kitchen.sender.log(entryOf('', { event: 1, group }))
  }
  t.match(await log.next('record'), { node: { name: 'kitchen' }, record: { group: 'A' } })
  t.match(await log.next('record'), { node: { name: 'kitchen' }, record: { group: 'B' } })
  await eventually('all is saved', () => savedIn(t, folder).length === 9)
  log.kill('SIGTERM')
  const { nodes } = await log.next('stop')
  t.equal(nodes.length, 2)
  t.equal(await log.exited, 0)
})

t.test('--level selects the levels that nodes send', async (t) => {
  const { network, kitchen } = await village(t)
  const log = callChild(t, ['log', ...network, '--json', '--level', 'warning'])
  await log.next('start')
  for (const level of [4, 3, 2, 1]) kitchen.sender.log(entryOf(`level ${level}`, { level }))
  await log.next('record', {})
  await eventually('both came', () => log.heard.items.length === 3)
  const texts = log.heard.items.slice(1).map(({ record }) => record.text)
  t.same(texts.sort(), ['level 1', 'level 2'])
})

t.test('collected events of all nodes explain an exit', async (t) => {
  const beaconPort = await freePort()
  const folder = newFolder(t)
  const network = ['--interface', '127.0.0.1', '--port', String(beaconPort)]
  const log = callChild(t, ['log', ...network, '--json', '--save', folder])
  await log.next('start')

  const kitchen = createNode(t, { name: 'kitchen', beaconPort, log: { level: 'info' } })
  await kitchen.lyre.start()
  await log.heard.next('the first word', ({ record }) => record?.event === 'start')

  const pipe = callChild(t, ['pipe', ...network, '--name', 'ada', '--group', 'CHAT'])
  await kitchen.next('join', 'ada')
  kitchen.lyre.log('warning', 'the soup boils over', { degrees: 100 })
  pipe.end()
  await kitchen.next('exit', 'ada')

  await kitchen.lyre.stop()
  await log.heard.next('the last word', ({ record }) => record?.event === 'stop')
  log.kill('SIGTERM')
  t.equal(await log.exited, 0)

  const { lines } = await lyre(['log', 'query', folder, '--json'])
  const told = lines.map((line) => JSON.parse(line))
  const story = told
    .filter(({ record: { peer } }) => peer === undefined)
    .map(({ record: { event } }) => event)
  // A busy machine logs more events.
  const life = story.filter((event) => event !== 'late' && event !== 'status')
  t.same(life, ['start', 'text', 'stop'])

  const { text } = await lyre(['log', 'stats', folder, '--json'])
  t.match(
    JSON.parse(text).nodes,
    wholeList([
      { name: 'kitchen', events: { enter: 2, join: 1, exit: 1 }, exits: { goodbye: 1 }, lost: 0 },
    ]),
  )
})

t.test('each subcommand logs to a collector if a flag or variable says so', async (t) => {
  const node = await network()
  const log = callChild(t, ['log', ...node, '--json', '--name', 'eye', '--log-level', 'info'])
  await log.next('start')

  // Records of one node may come before earlier records of another.
  const came = (name: string, event: string, text = '') =>
    log.heard.until(`${event} of ${name}`, () =>
      log.heard.items.some(
        ({ node, record }) =>
          node?.name === name && record?.event === event && record.text.includes(text),
      ),
    )
  await came('eye', 'start')

  const { child: ada } = await startPipe(t, node, 'ada', '--log-level', 'info', '--group', 'CHAT')
  await came('ada', 'start')
  await came('ada', 'enter', 'eye')

  const variables = { LYRE_LOG_LEVEL: 'warning' }
  const ben = callCommand(t, ['pipe', ...node, '--name', 'ben'], { variables })
  await came('ada', 'enter', 'ben')
  await came('eye', 'enter', 'ben')

  ada.end()
  await came('ada', 'stop')
  t.equal(await ada.exited, 0)
  ben.end()
  t.equal(await ben.exited, 0)
  await log.heard.until('both are gone', () => {
    const exits = log.heard.items.filter(
      ({ node, record }) => node?.name === 'eye' && record?.event === 'exit',
    )
    return exits.length === 2
  })

  log.kill('SIGTERM')
  const { nodes, refused, counters } = await log.next('stop')
  t.same([refused.malformed, refused.foreign, counters], [0, 0, {}])
  t.equal(await log.exited, 0)

  const counts = (nodes as { name: string; records: number }[]).map(({ name, records }) => {
    return `${name} ${records}`
  })
  const shown = (name: string) =>
    log.heard.items.filter((line) => line.record && line.node.name === name)
  t.match(shown('eye').at(-1), { record: { event: 'stop' } }, 'it comes while the collector stops')
  t.same(
    counts.sort(),
    ['ada', 'ben', 'eye'].map((name) => `${name} ${shown(name).length}`),
  )

  const levels = log.heard.items
    .filter(({ node }) => node?.name === 'ben')
    .map(({ record }) => record.level)
  t.notOk(levels.includes('info'), 'ben was told to tell warnings alone')

  const wrong = await lyre(['pipe', ...node, '--log-level', 'loud'])
  t.equal(wrong.code, 2)
  const alsoWrong = await lyre(['pipe', ...node], { variables: { LYRE_LOG_LEVEL: 'loud' } })
  t.equal(alsoWrong.code, 2)
})

t.test('if no node sends logs, log says how to change that', async (t) => {
  const { simulation } = await startNodes(t, { name: 'ada' })
  const silent = callCommand(t, ['log'], { simulation })
  simulation.schedule(20_000, () => silent.process.kill('SIGINT'))
  const { text: advice } = await ended(silent)
  t.match(advice, /no node sends logs yet\. If logging is off at ada, start them with --log-level/)
  t.match(
    advice,
    /connect to tcp:.*, which a firewall may block; choose an open port with --listen/,
  )

  const logging = simulation.createLyre({ name: 'bob', log: { level: 'info' } })
  await logging.start()
  const log = callCommand(t, ['log'], { simulation })
  simulation.schedule(20_000, () => log.process.kill('SIGINT'))
  const { text } = await ended(log)
  t.match(text, /bob +info +start/)
  t.notMatch(text, 'no node sends logs')

  await simulation.createCollector({}).start()
  const strict = callCommand(t, ['log', '--level', 'error'], { simulation })
  simulation.schedule(20_000, () => strict.process.kill('SIGINT'))
  const { text: known } = await ended(strict)
  t.match(known, 'Logging is on at bob, but no record of level error or above has come')
})

t.test('a failure to save is reported, and collecting continues', async (t) => {
  const { network, kitchen } = await village(t)
  const folder = newFolder(t)
  writeFileSync(join(folder, 'file'), '')
  const never = await lyre(['log', ...network, '--save', join(folder, 'file')])
  t.equal(never.code, 2)
  t.match(never.errors, /^lyre: cannot save to .*: (EEXIST|ENOTDIR).*\n$/)
  t.equal(never.text, '', 'before it joins anything')
  const wrong = await lyre(['log', ...network, '--listen', 'tcp://x'])
  t.equal(wrong.code, 2)
  t.match(wrong.errors, /listen has to be tcp:\/\/ADDRESS:PORT/)
  kitchen.say(1)
})

t.test('saving continues when the reader of the output goes away', async (t) => {
  const { network, kitchen } = await village(t)
  const folder = newFolder(t)
  const log = startCommand(t, ['log', ...network, '--save', folder])
  await log.next('collecting as')
  log.process.stdout?.destroy()
  let errors = ''
  log.process.stderr?.on('data', (text) => {
    errors += text
  })
  kitchen.say(1)
  await eventually('it says so', () => errors.includes('saving continues'))
  kitchen.say(1)
  await eventually('both are saved', () => savedIn(t, folder).length === 2)
})

/** A folder with a day of records of two nodes. */
function past(t: Test): string {
  const folder = newFolder(t)
  const cellar = { node: { uuid: PEER.uuid, name: 'cellar', address: '127.0.0.1' } }
  const at = (minutes: number) => ({ time: EPOCH + 60_000 * minutes })
  const peer = PEER.uuid
  const lines = [
    recordLine(1, { event: 'enter', peer, text: '' }, at(0)),
    recordLine(1, { text: 'the SOUP is ready', group: 'CHAT' }, { ...cellar, ...at(1) }),
    recordLine(2, { event: 'exit', peer, text: '', fields: { cause: 'expired' } }, at(2)),
    recordLine(3, { event: 'enter', peer, text: '', fields: { roundTripMs: 4 } }, at(3)),
    recordLine(1, { level: 'error', text: 'too hot' }, { ...at(4), offsetMs: 3_000 }),
    recordLine(6, { text: 'late', fields: { roundTripMs: 2 } }, at(5)),
    recordLine(1, { text: 'anew', epoch: EPOCH + 1 }, at(6)),
  ]
  const text = lines.map((line) => `${JSON.stringify(line)}\n`).join('')
  writeFileSync(join(folder, '00000001-20231114T221320Z.ndjson'), text)
  return folder
}

t.test('log query finds saved records', async (t) => {
  const folder = past(t)
  const time = (minutes: number) => new Date(EPOCH + 60_000 * minutes).toISOString()

  for (const [args, wanted] of [
    [[], ['enter', 'text', 'exit', 'enter', 'text', 'gap', 'text', 'restart', 'text']],
    [
      ['--event', 'exit', '--node', 'kitchen'],
      ['exit', 'gap', 'restart'],
    ],
    [['--node', 'cellar'], ['text']],
    [['--node', PEER.uuid.slice(0, 6)], ['text']],
    [['--node', PEER.uuid.slice(0, 5)], []],
    [['--text', 'soup', '--node', 'cellar'], ['text']],
    [['--group', 'CHAT', '--until', time(2)], ['text']],
    [
      ['--level', 'error'],
      ['text', 'restart'],
    ],
    [
      ['--since', time(2), '--until', time(3)],
      ['exit', 'enter'],
    ],
    [['--since', '1h'], []],
    [['--since', '2d'], []],
    [['--text', 'EXPIRED', '--until', time(3)], ['exit']],
  ] as const) {
    const { code, lines, errors } = await lyre(['log', 'query', ...args, '--json', folder])
    const told = lines.filter((line) => line !== '').map((line) => JSON.parse(line) as LogLine)
    const types = told.map((line) => (line.event === 'record' ? line.record.event : line.event))
    t.same({ code, types }, { code: 0, types: wanted }, args.join(' '))
    t.match(errors, args.includes('fedcb') ? /fedcb matches no node.*cellar, kitchen/ : /^$/)
  }

  // The flag --log-level belongs to nodes, not to queries.
  const variables = { LYRE_LOG_COLLECT_LEVEL: 'error', LYRE_LOG_LEVEL: 'off' }
  const own = { ...variables, LYRE_LOG_NODE: 'attic,kitchen' }
  const errors = await lyre(['log', 'query', '--json', folder], { variables: own })
  t.equal(errors.lines.length, 2, 'by variables, too')

  const { text } = await lyre(['log', 'query', folder])
  t.match(text, /^2023-11-1\d \d\d:\d\d:20\.000 {2}kitchen {3}info {5}enter {4}fedcba$/m)
  t.match(text, /kitchen: its clock is 3\.0 s behind/)
  t.match(text, /kitchen: 2 records are missing \(info, from number 4 on\)/)
  t.match(text, /kitchen: it restarted/)
})

t.test('log stats sums up saved records', async (t) => {
  const folder = past(t)
  const { code, text } = await lyre(['log', 'stats', folder, '--json'])
  t.equal(code, 0)
  const { reply, nodes } = JSON.parse(text)
  t.equal(reply, 'stats')
  t.match(
    nodes,
    wholeList([
      {
        name: 'kitchen',
        records: 6,
        levels: { info: 5, error: 1 },
        events: { enter: 2, exit: 1, text: 3 },
        lost: 2,
        restarts: 1,
        flaps: 1,
        exits: { expired: 1 },
        roundTrips: { count: 2, minMs: 2, meanMs: 3, maxMs: 4 },
      },
      { name: 'cellar', records: 1, lost: 0, restarts: 0, flaps: 0, roundTrips: null },
    ]),
  )
  t.strictSame(nodes[1].exits, {})

  t.match((await lyre(['log', 'stats', folder])).text, /^NAME.*\ncellar .*\nkitchen /)
  const words = await lyre(['log', 'stats', folder, '--node', 'kitchen'])
  t.match(words.text, /^NAME +NODE +FROM +TO +RECORDS +PER S +MOST +ERRORS +WARNINGS +LOST/)
  t.match(
    words.text,
    '  exits: expired 1\n  round trips: 2 ms, 3 ms, 4 ms (lowest, mean, highest of 2)',
  )
  t.notMatch(words.text, 'cellar')
})

t.test('a node with a new uuid and the same id counts as restarted', async (t) => {
  const folder = newFolder(t)
  const start = (stableId: string) => ({ event: 'start', fields: { stableId } })
  const as = (digit: string) => ({
    node: { uuid: digit.repeat(32), name: 'bob', address: '127.0.0.1' },
  })

  const lines = [
    recordLine(1, start('one'), as('1')),
    recordLine(2, {}, as('1')),
    // As in a chat, which joins its groups before it starts.
    recordLine(3, { event: 'join' }, as('2')),
    recordLine(4, start('one'), as('2')),
    recordLine(5, start('other'), as('3')),
    recordLine(6, { level: 'warning' }, as('2')),
    recordLine(7, start('one'), as('4')),
    // A copied disk: both nodes are running.
    recordLine(8, start('one'), as('5')),
    recordLine(9, { level: 'warning' }, as('4')),
  ]
  const text = lines.map((line) => `${JSON.stringify(line)}\n`).join('')
  writeFileSync(join(folder, '00000001-20231114T221320Z.ndjson'), text)

  const json = await lyre(['log', 'stats', folder, '--json'])
  t.match(
    JSON.parse(json.text).nodes,
    wholeList([
      { id: '1'.repeat(32), records: 7, restarts: 2, events: { start: 3, join: 1 } },
      { id: '3'.repeat(32), records: 1, restarts: 0 },
      { id: '5'.repeat(32), records: 1, restarts: 0 },
    ]),
  )

  const few = await lyre(['log', 'stats', folder, '--json', '--level', 'warning'])
  t.match(JSON.parse(few.text).nodes, wholeList([{ id: '2'.repeat(32), records: 2, restarts: 2 }]))
})

/** A file with these lines. */
function fileOf(t: Test, lines: readonly LogLine[]): string {
  const file = join(newFolder(t), 'it.ndjson')
  writeFileSync(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(''))
  return file
}

t.test('log stats counts saved gaps as lost, and each number once', async (t) => {
  const lines = [gapLine(1, 30), recordLine(31), recordLine(33), gapLine(34, 2)]
  const { text } = await lyre(['log', 'stats', fileOf(t, [...lines, ...lines]), '--json'])
  t.match(JSON.parse(text).nodes, wholeList([{ records: 2, lost: 33 }]))
})

t.test('a run that ended without a stop is a gap of unknown size (log.md 8.6)', async (t) => {
  const cut = recordLine(1, { level: 'warning', event: 'warning', fields: { cutRun: PEER.uuid } })
  const file = fileOf(t, [cut])
  t.match((await lyre(['log', 'stats', file])).text, / 0 +1 +\? +0 +0\n/)
  t.match((await lyre(['log', 'stats', fileOf(t, [gapLine(1, 12), cut])])).text, ' 12+? ')
  const filtered = await lyre(['log', 'show', file, '--level', 'error'])
  t.match(filtered.text, /^.*kitchen: an unknown number of records is missing$/)

  const shown = (await lyre(['log', 'show', file, '--json'])).text.trim().split('\n')
  const lines = shown.map((line) => JSON.parse(line))
  t.strictSame(lines, [{ event: 'gap', time: cut.time, node: cut.node, count: null }, cut])
  const { text, errors } = await lyre(['log', 'stats', fileOf(t, lines), '--json'])
  t.match(JSON.parse(text).nodes, wholeList([{ lost: 0, unknownGaps: 1 }]), 'it reads its output')
  t.equal(errors, '')
})

t.test('log stats neither takes the name of NAME/last-run nor counts its start', async (t) => {
  const nodeOf = (run: number, name: string): LogLine['node'] => {
    return { uuid: String(run).repeat(32), stableId: PEER.uuid, name, address: '127.0.0.1' }
  }
  const visitor = nodeOf(3, 'valve/last-run')
  const lines: LogLine[] = [
    recordLine(1, {}, { node: nodeOf(1, 'valve') }),
    recordLine(2, {}, { node: nodeOf(2, 'valve') }),
    { event: 'restart', time: EPOCH + 3, node: visitor, epoch: EPOCH },
  ]
  const statsOf = async (all: readonly LogLine[]): Promise<unknown> => {
    const { text } = await lyre(['log', 'stats', fileOf(t, all), '--json'])
    return JSON.parse(text).nodes.map(({ name, records, restarts }) => [name, records, restarts])
  }
  t.same(await statsOf(lines), [['valve', 2, 1]])

  const crash = recordLine(4, { level: 'error', event: 'crash' }, { node: visitor })
  t.same(await statsOf([...lines, crash]), [['valve', 3, 1]], 'a crash during the visit counts')
})

t.test('records that only the clock of the collector excludes are counted', async (t) => {
  const behindMs = 3 * 86_400_000
  const file = fileOf(t, [
    recordLine(1, {}, { time: EPOCH - behindMs, offsetMs: -behindMs }),
    recordLine(2, { time: EPOCH - behindMs }, { time: EPOCH - behindMs }),
    recordLine(3),
  ])
  const since = ['--since', new Date(EPOCH - 600_000).toISOString()]
  for (const subcommand of ['show', 'stats']) {
    const errors = /match --since by the clock of their node.* are left out: 1;/
    t.match(await lyre(['log', subcommand, file, ...since]), { code: 0, errors })
  }
  t.equal((await lyre(['log', 'show', file, ...since, '--level', 'error'])).errors, '')
})

t.test('a date alone is midnight in the local zone', async (t) => {
  const file = fileOf(t, [recordLine(1, {}, { time: Date.parse('2026-06-02T01:00+02:00') })])
  const env = { ...process.env, TZ: 'Europe/Berlin' }
  const args = [MAIN, 'log', 'show', file, '--since', '2026-06-02']
  t.match(execFileSync(process.execPath, args, { env, encoding: 'utf8' }), /^2026-06-02 01:00/)
})

t.test('stacks are shown whole, in lines below their record', async (t) => {
  const frames = Array.from({ length: 50 }, (_, index) => `    at step${index} (/pump.js:1:1)`)
  const [stack, why] = ['stuck', 'why'].map((text) => [`Error: ${text}`, ...frames].join('\n'))
  const fields = { error: { code: 'EIO', stack, cause: { stack: why } } }
  const file = fileOf(t, [
    recordLine(1, { text: 'it died', fields }, { offsetMs: 56 * 365.25 * 86_400_000 }),
    recordLine(2, { text: stack }),
  ])
  const { lines } = await lyre(['log', 'show', file])
  const below = frames.map((frame) => `    ${frame}`)
  t.match(
    lines,
    wholeList([
      /its clock is 56\.0 years behind$/,
      /it died {2}error=\{"code":"EIO","cause":\{\}\}$/,
      ...['    error: Error: stuck', ...below, '    error.cause: Error: why', ...below],
      ...[/its clock is right$/, /text {5}Error: stuck$/, ...below],
    ]),
  )
})

t.test('round trips are weighted by their number', async (t) => {
  const folder = newFolder(t)
  const status = (fields: LogFields) => ({ event: 'status', text: 'peers: 1', fields })
  const trips = (roundTrips: number, [min, mean, max]: readonly number[]) => ({
    ...{ roundTrips, roundTripMinMs: min, roundTripMs: mean, roundTripMaxMs: max },
  })
  const lines = [
    recordLine(1, status({ ...trips(9, [1, 2, 8]), lagMaxMs: 12.5 })),
    recordLine(2, status({ roundTrips: 0, lagMaxMs: 3 })),
    recordLine(3, { text: 'mine', fields: { roundTripMs: 13, roundTrips: 7, lagMaxMs: 1e6 } }),
    recordLine(4, status({ roundTrips: 'many', roundTripMs: 1, lagMaxMs: null })),
    recordLine(1, { event: 'late', level: 'warning', fields: { lateMs: 1_500 } }),
  ]
  const text = lines.map((line) => `${JSON.stringify(line)}\n`).join('')
  writeFileSync(join(folder, '00000001-20231114T221320Z.ndjson'), text)
  const json = await lyre(['log', 'stats', folder, '--json'])
  const [node] = JSON.parse(json.text).nodes
  t.same(node.roundTrips, { count: 10, minMs: 1, meanMs: 3.1, maxMs: 13 })
  t.equal(node.lagMaxMs, 1_500)
  const words = await lyre(['log', 'stats', folder])
  t.match(words.text, 'round trips: 1 ms, 3.1 ms, 13 ms (lowest, mean, highest of 10)')
  t.match(words.text, 'longest delay of its event loop: 1.5 s')
})

t.test('log stats counts causes with names that every object has', async (t) => {
  const file = join(newFolder(t), 'it.ndjson')
  const lines = ['__proto__', 'constructor'].map((cause, index) =>
    JSON.stringify(recordLine(index + 1, { event: 'exit', fields: { cause } })),
  )
  writeFileSync(file, `${lines.join('\n')}\n`)
  t.match((await lyre(['log', 'stats', file, '--json'])).text, '{"__proto__":1,"constructor":1}')
})

t.test('a damaged last line is named on standard error, and JSON stays as it is', async (t) => {
  const file = join(newFolder(t), 'it.ndjson')
  const line = JSON.stringify(recordLine(1))
  writeFileSync(file, `${line}\n${line.slice(0, 50)}`)
  const errors = `lyre: the last line of ${file} (2) is damaged or incomplete, and is skipped\n`
  t.same(await lyre(['log', 'show', file, '--json']), {
    code: 0,
    lines: [line],
    text: line,
    errors,
  })
  t.match(await lyre(['log', 'stats', file]), { code: 0, errors })
})

t.test('wrong usage causes an error with advice', async (t) => {
  const folder = past(t)
  const program = join(newFolder(t), 'program')
  writeFileSync(program, readFileSync(process.execPath).subarray(0, 1_000_000))
  for (const [args, code, message] of [
    [['query', join(folder, 'no')], 2, /there is no /],
    [['stats'], 2, /missing required argument 'path'/],
    [['query', folder, '--since', 'soon'], 2, /A time is a date, such as/],
    [['query', folder, '--since', '2026-02-30'], 2, /A time is a date, such as/],
    [['query', folder, '--since', '2026-06-02', '--until', '2026-06-02T00:00'], 2, /same midnight/],
    [['query', folder, '--event', 'party'], 2, /Events are join, leave/],
    [['query', folder, '--level', 'loud'], 2, /Allowed choices are error/],
    [['query', folder, '--since', '10m', '--until', '20m'], 2, /--since is after --until/],
    [['query', program], 2, /is not a log/],
    [['--rotate-size', '5'], 2, /A size is a number of bytes/],
    [['--rotate-time', '0s'], 2, /The shortest time is 1s/],
    [['import', folder], 2, /name the database/],
  ] as const) {
    const ended = await lyre(['log', ...args])
    t.equal(ended.code, code, args.join(' '))
    t.match(ended.errors, message)
  }
})
