/** `lyre status`. */

import t from 'tap'
import { judgeStatus } from '../../../cli/subcommands/status/project-survey.ts'
import manifest from '../../../package.json' with { type: 'json' }
import { surveyOf } from '../../../src/fleet/survey/node-summary.ts'
import { vote } from '../../../src/libraries/leaders/index.ts'
import { defineService, serve } from '../../../src/libraries/services/index.ts'
import { Problems } from '../../../src/node/warnings/problems.ts'
import { callCommand, lyre } from '../../support/command.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { startNodes } from '../../support/simulation.ts'

async function house(t) {
  const names = ['pump', 'bed-2', 'bed-1']
  const { simulation, nodes } = await startNodes(
    t,
    ...names.map((name) => ({ name, state: '/state' })),
  )
  await simulation.run(200_000)
  return { simulation, nodes, status: (...args) => lyre(['status', ...args], { simulation }) }
}

t.test('a healthy installation is a table of ok, and exit code 0', async (t) => {
  const { simulation, status } = await house(t)
  const beganAt = simulation.now
  const { code, errors, lines } = await status()
  t.same([code, errors], [0, ''])
  t.same(lines, [
    `NODE   ${'LYRE'.padEnd(manifest.version.length)}  UP     VERSION  STATE`,
    ...['bed-1', 'bed-2', 'pump '].map(
      (name) => `${name}  ${manifest.version}  3 min  -        ok`,
    ),
  ])
  t.ok(simulation.now - beganAt < 2_000, 'it does not wait longer than it has to')
})

t.test('a problem fails, and a warning does not', async (t) => {
  const { nodes, status } = await house(t)
  nodes[0].report('filter-old', 'change\x1b[2J it\nsoon', { severity: 'warning' })
  t.match(await status(), {
    code: 0,
    text: /pump .* warning: change\S+ it soon \(for 0 s\) \[filter-old\]/,
  })
  nodes[0].report('dry', 'no water', { subject: 'at' })
  const { code, text } = await status()
  t.match([code, text], [1, /pump .* at: no water \(for 0 s\) \[dry\]\n +warning: change/])
  t.notMatch(text, '\x1b')
  t.has(JSON.parse((await status('--json')).text), {
    reply: 'status',
    isWell: false,
    doubts: { length: 0 },
    nodes: {
      2: {
        name: 'pump',
        state: 'problem',
        problems: wholeList([{ code: 'dry' }, { code: 'filter-old' }]),
      },
    },
  })
})

t.test('a node is missing if it is expected, or if its peers have lost it', async (t) => {
  const { simulation, nodes, status } = await house(t)
  t.match(await status('--expect', 'pump,bed-3'), { code: 1, text: /\nbed-3 +- +- +- +missing\n/ })
  simulation.crash(nodes[1])
  await simulation.run(60_000)
  const { code, lines } = await status()
  t.match([code, lines.length], [1, 4])
  t.match(lines.slice(1), wholeList([/ok$/, /^bed-2 .* missing: bed-2 has fallen silent/, /ok$/]))
})

t.test('a silent node that its updater reports as blocked is not called missing', async (t) => {
  const { simulation, nodes, status } = await house(t)
  simulation.crash(nodes[1])
  nodes[0].report('program-blocked', 'app.service is blocked', { subject: 'bed-2' })
  await simulation.run(60_000)
  const { code, text } = await status()
  t.match([code, text], [1, /bed-2: app.service is blocked/])
  t.notMatch(text, 'power')
})

t.test('a command with the name of a missing node does not hide it', async (t) => {
  const { simulation, nodes, status } = await house(t)
  simulation.crash(nodes[1])
  await simulation.run(12_000)
  for (const args of [['--name', 'bed-2'], []])
    t.match(await status(...args), { code: 1, text: /\nbed-2 +- +- +- +missing: / })
})

t.test('a tab does not stand for a node with its name', async (t) => {
  const { simulation, status } = await house(t)
  await simulation.createLyre({ name: 'valve', headers: { 'lyre-browser': 'yes' } }).start()
  t.match(await status('--expect', 'valve'), { code: 1, text: /\nvalve +- +- +- +missing\n/ })
  await simulation.createLyre({ name: 'pump', headers: { 'lyre-browser': 'yes' } }).start()
  t.has(await lyre(['send', '--peer', 'pump', 'hello'], { simulation }), { code: 0 })
})

t.test('a crash loop is in the row of its node, once', async (t) => {
  const { simulation, nodes, status } = await house(t)
  let [pump] = nodes
  for (const _ of [1, 2, 3]) {
    simulation.crash(pump, { by: 'kill' })
    pump = simulation.restart(pump)
    await pump.start()
    await simulation.run(10_000)
  }
  const { code, lines } = await status()
  t.same([code, lines.length], [1, 4])
  t.match(lines.slice(1), wholeList([/ok$/, /ok$/, /^pump .*peer-restarting/]))
})

t.test('it finds a node that only a peer knows', async (t) => {
  const { simulation, nodes, status } = await house(t)
  const far = simulation.createLyre({ name: 'far', beacon: false, seeds: nodes[0].endpoint })
  await far.start()
  await simulation.run(20_000)
  t.match(await status(), { code: 0, text: /\nfar .* ok\n/ })
})

const judged = (survey) => judgeStatus(undefined, { survey, peers: [], installations: [] })

t.test('it says if a peer counts nodes that no member list has brought', async (t) => {
  const own = { problems: () => [], diagnostics: () => ({ peers: [] }) }
  const peer = { name: 'pump', uuid: 'a'.repeat(32), state: 'entered', headers: {} }
  const status = { peer, state: 'known', problems: [], omittedCount: 0, peerCount: 1 }
  t.match(judged(surveyOf(own, [status], [])), {
    isWell: false,
    doubts: wholeList([/^pump sees 1 more node, perhaps .* interface: '127.0.0.1'/]),
  })
})

t.test('it names a node that has died before it could meet it', async (t) => {
  const { simulation, nodes, status } = await house(t)
  simulation.crash(nodes[1])
  t.match(await status(), { code: 1, errors: /may be incomplete: no answer from bed-2/ })
})

t.test('without any peer, it fails with hints', async (t) => {
  const { simulation } = await startNodes(t)
  t.match(await lyre(['status'], { simulation }), {
    code: 1,
    text: '',
    errors: /no peer has answered/,
  })
})

t.test('a node that cannot tell fails nothing, and one that does not answer does', async (t) => {
  const own = { problems: () => [], diagnostics: () => ({ peers: [] }) }
  const peer = { name: 'zyre', uuid: 'a'.repeat(32), state: 'entered', headers: {} }
  const surveyWith = (state) =>
    judged(surveyOf(own, [{ peer, state, problems: [], omittedCount: 0, peerCount: 0 }], []))
  t.has(surveyWith('unknown'), { isWell: true, nodes: wholeList([{ state: 'unknown' }]) })
  t.has(surveyWith('pending'), { isWell: false, doubts: wholeList(['no answer from zyre']) })
})

t.test('with --watch, each change brings a new table', async (t) => {
  const { simulation, nodes } = await house(t)
  const watch = callCommand(t, ['status', '--watch', '--json'], { simulation })
  simulation.schedule(() => simulation.schedule(nodes[0].report('dry', 'no water'), 5_000), 5_000)
  for (const [text, ms] of [
    ['1 litre', 15_000],
    ['2 litre', 18_000],
    ['empty', 21_000],
  ])
    simulation.schedule(() => nodes[0].report('dry', text), ms)
  simulation.schedule(() => watch.process.kill('SIGINT'), 30_000)
  t.equal(await watch.exited, 0)
  const lines = watch.lines.items
  t.same(
    lines.map((line) => JSON.parse(line).isWell),
    [true, false, true, false, false, false],
  )
})

t.test('a machine with a wrong key is one line, and the others stay ok', async (t) => {
  const { simulation } = await startNodes(t)
  const networkKey = await simulation.createNetworkKey()
  const other = await simulation.createNetworkKey()
  for (const name of ['bed-1', 'bed-2']) await simulation.createLyre({ name, networkKey }).start()
  await simulation.createLyre({ name: 'stranger', networkKey: other }).start()
  await simulation.run(30_000)
  const there = Object.create(null)
  for (const key of ['schedule', 'runUntil']) there[key] = simulation[key].bind(simulation)
  Object.defineProperty(there, 'now', { get: () => simulation.now })
  there.createLyre = (options) => simulation.createLyre({ ...options, networkKey })
  const { lines } = await lyre(['status'], { simulation: there })
  t.match(lines.slice(1), {
    length: 3,
    0: /^bed-1 .* ok$/,
    1: /^bed-2 .* ok$/,
    2: /^10\.0\.0\.3 .* another network key .*\[outsider\], noticed by bed-1, bed-2$/,
  })
})

t.test('a clock that is far from the others is a warning until it is set', async (t) => {
  const { simulation, nodes, status } = await house(t)
  const watch = nodes[1].watchStatus()
  const codes = async () => {
    await simulation.run(15_000)
    return watch.list().flatMap(({ problems }) => problems.map(({ code }) => code))
  }
  t.same(await codes(), [])
  simulation.setWallClock(nodes[0], -3 * 86_400_000)
  t.same(await codes(), ['clock-differs'])
  t.match(await status(), { code: 0, text: /pump .* warning: its clock is 3 days behind/ })
  simulation.setWallClock(nodes[0], 3 * 86_400_000)
  t.same(await codes(), [])
})

t.test('an acknowledged loss does not return after a kill', async (t) => {
  const { simulation, nodes, status } = await house(t)
  Problems.of(nodes[0]).lose('feed-gap', 3, (sum) => `${sum} entries are lost`, {})
  await status('--acknowledge')
  await simulation.run(1_000)
  simulation.crash(nodes[0])
  const pump = simulation.restart(nodes[0])
  await simulation.runUntil(pump.start())
  t.strictSame(pump.problems(), [])
})

t.test('--acknowledge ends the reports of losses', async (t) => {
  const { nodes, status } = await house(t)
  Problems.of(nodes[0]).lose('feed-gap', 3, (sum) => `${sum} entries are lost`, {})
  t.equal((await status()).code, 1)
  t.match(await status('--acknowledge'), { code: 0, text: /3 entries are lost.*losses of pump/s })
  t.same(nodes[0].problems(), [])
})

t.test('a voter that never takes part is one line, and a loop has its name', async (t) => {
  const { simulation, nodes, status } = await house(t)
  const voters = ['Pump', 'bed-1', 'bed-2']
  for (const node of nodes.slice(1)) void vote(node, 'watering', { voters })
  void nodes[0].every(1_000, () => JSON.parse(''), { name: 'the probe' })
  await simulation.run(200_000)
  const { text } = await status()
  t.match(text, /^watering .* voter Pump .* a node is called pump.* noticed by bed-1, bed-2$/m)
  t.match(text, /^pump .* \(a round of the probe failed/m)
})

t.test('nodes with a state get a warning if they share a name and a service', async (t) => {
  const { simulation, status } = await house(t)
  for (const [name, service, state] of [
    ['door', 'lock', '/state'],
    ['door', 'lock', '/state'],
    ['door', 'bell', '/state'],
    ['gate', 'lock', '/state'],
    ['gate', 'lock', undefined],
  ]) {
    const node = simulation.createLyre({ name, state })
    serve(node, defineService(service), { set() {} })
    await simulation.runUntil(node.start())
  }
  const { code, lines } = await status()
  const warnings = lines.filter((line) => line.includes('[server-duplicate]'))
  t.same([code, warnings.length], [0, 2])
  for (const line of warnings) t.match(line, /^door .* warning: 2 nodes called door serve lock/)
})
