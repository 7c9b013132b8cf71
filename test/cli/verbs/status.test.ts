/** `lyre status`. */

import t from 'tap'
import { surveyOf } from '../../../cli/verbs/status/survey.ts'
import { callCommand, lyre } from '../../support/command.ts'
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
    'NODE   UP     VERSION  STATE',
    ...['bed-1', 'bed-2', 'pump '].map((name) => `${name}  3 min  -        ok`),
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
    doubts: [],
    nodes: { 2: { name: 'pump', state: 'problem', problems: [{ code: 'dry' }] } },
  })
})

t.test('a node is missing if it is expected, or if its peers have lost it', async (t) => {
  const { simulation, nodes, status } = await house(t)
  t.match(await status('--expect', 'pump,bed-3'), { code: 1, text: /\nbed-3 +- +- +missing\n/ })
  simulation.crash(nodes[1])
  await simulation.run(60_000)
  const { code, lines } = await status()
  t.match([code, lines.length], [1, 4])
  t.match(lines.slice(1), [/ok$/, /^bed-2 .* missing: bed-2 has fallen silent/, /ok$/])
})

t.test('a command with the name of a missing node does not hide it', async (t) => {
  const { simulation, nodes, status } = await house(t)
  simulation.crash(nodes[1])
  await simulation.run(12_000)
  for (const args of [['--name', 'bed-2'], []])
    t.match(await status(...args), { code: 1, text: /\nbed-2 +- +- +missing: / })
})

t.test('a tab does not stand for a node with its name', async (t) => {
  const { simulation, status } = await house(t)
  await simulation.createLyre({ name: 'valve', headers: { 'lyre-browser': 'yes' } }).start()
  t.match(await status('--expect', 'valve'), { code: 1, text: /\nvalve +- +- +missing\n/ })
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
  t.match(lines.slice(1), [/ok$/, /ok$/, /^pump .*peer-restarting/])
})

t.test('it finds a node that only a peer knows', async (t) => {
  const { simulation, nodes, status } = await house(t)
  const far = simulation.createLyre({ name: 'far', beacon: false, seeds: nodes[0].endpoint })
  await far.start()
  await simulation.run(20_000)
  t.match(await status(), { code: 0, text: /\nfar .* ok\n/ })
})

t.test('it says if a peer counts nodes that no member list has brought', async (t) => {
  const own = { problems: () => [], diagnostics: () => ({ peers: [] }) }
  const peer = { name: 'pump', uuid: 'a'.repeat(32), state: 'entered', headers: {} }
  const status = { peer, state: 'known', problems: [], omittedCount: 0, peerCount: 1 }
  t.has(surveyOf(own, [status], []), { isWell: false, doubts: ['pump sees 1 more node'] })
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
    surveyOf(own, [{ peer, state, problems: [], omittedCount: 0, peerCount: 0 }], [])
  t.has(surveyWith('unknown'), { isWell: true, nodes: [{ state: 'unknown' }] })
  t.has(surveyWith('pending'), { isWell: false, doubts: ['no answer from zyre'] })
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
