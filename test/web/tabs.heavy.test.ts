/** Tabs and their nodes, in virtual time. */

import t from 'tap'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { Tabs } from '../../web/server/tabs/tabs.ts'
import { pack, unpack } from '../../web/shared/json-encoding.ts'
import { wholeList } from '../support/list-patterns.ts'
import { startNodes, tell } from '../support/simulation.ts'

/** A tab that has met ada. It answers each beat while it is awake. */
async function start(t, options = {}) {
  const { simulation, nodes } = await startNodes(
    t,
    { name: 'host', ...options },
    { name: 'ada', ...options },
  )
  const [lyre, ada] = nodes
  ada.requirePeer(lyre)
  const tabs = new Tabs({ clock: lyre.clock, lyre, peersMax: 1, viewModel: () => ({}) })

  const tab = { isAwake: true, stream: '', lines: [] }
  const post = (fields) =>
    tabs.handlePost({
      tab: 'a',
      stream: tab.stream,
      attempt: 0,
      seen: tab.lines.length,
      commands: [],
      ...fields,
    })
  tabs.addStream((event) => {
    const { stream, line, now } = JSON.parse(event.slice('data:'.length))
    if (line) tab.lines.push(line)
    else if (tab.stream && tab.isAwake) post({})
    tab.stream ||= stream
    tab.now = now ?? tab.now
  })

  post({ isNew: true, first: 1, commands: [{ start: { name: 'tab' } }, { join: 'G' }] })
  await simulation.runUntil(() => ada.peersInGroup('G').length === 1)

  const story = []
  for (const type of ['enter', 'evasive', 'exit', 'whisper'])
    ada.on(type, (event) => event.peer.name === 'tab' && story.push(tell(event)))
  await simulation.run(1)
  t.same(story.splice(0), ['enter'])
  return { simulation, lyre, ada, tab, post, story }
}

t.test('a sleeping tab is evasive after 5 seconds, and gone after 30', async (t) => {
  const { simulation, tab, post, story } = await start(t)
  await simulation.run(60_000)
  tab.isAwake = false
  for (const [ms, count] of [
    [4_500, 0],
    [3_000, 1],
    [22_000, 1],
    [3_000, 2],
  ]) {
    await simulation.run(ms)
    t.equal(story.length, count)
  }
  await simulation.run(60_000)
  t.same(story, ['evasive', 'exit expired'])
  t.throws(() => post({}), { status: 410 })
})

t.test('a tab that wakes in time gets what was said meanwhile', async (t) => {
  const { simulation, ada, tab, story } = await start(t)
  tab.isAwake = false
  await simulation.run(10_000)
  ada.shout('G', 'hello')
  await simulation.run(12_000)
  tab.isAwake = true
  await simulation.run(60_000)
  t.same(
    tab.lines.flatMap(({ content = [] }) => content),
    ['hello'],
  )
  t.same(story, ['evasive'])
})

t.test('a flood waits at its sender until the tab has read', async (t) => {
  const { simulation, ada, tab } = await start(t)
  const count = () => tab.lines.filter(({ event }) => event === 'shout').length
  for (let index = 0; index < 100; index++) ada.shout('G', 'x'.repeat(100_000))
  await simulation.run(900)
  t.ok(count() < 30)
  await simulation.run(30_000)
  t.equal(count(), 100)
})

t.test(
  'without beacons a tab meets the peers of its server, and a repeated post runs once',
  async (t) => {
    const { simulation, post, story } = await start(t, { beacon: false })
    await simulation.run(1_000)
    const whisper = { first: 3, commands: [{ whisper: 'ada', content: 'hi' }] }
    t.same([post(whisper), post(whisper)], [3, 3])
    await simulation.run(1_000)
    t.same(story, ['whisper hi'])
  },
)

t.test('wrong commands get an error, and one tab too many waits', async (t) => {
  const { simulation, tab, post } = await start(t)
  post({ first: 3, commands: [null, { call: null }, { serve: 1 }, { stop: true }] })
  await simulation.run(1)
  t.equal(post({ tab: 'b', isNew: true, first: 1, commands: [{ start: {} }] }), 0)
  const errors = tab.lines.flatMap(({ error }) => error?.text ?? [])
  t.equal(errors.length, 4)
})

t.test('a tab learns of a message that is too large for it', async (t) => {
  const { simulation, ada, tab } = await start(t)
  ada.shout('G', new Uint8Array(17_000_000))
  await simulation.run(2_000)
  t.same(tab.lines.at(-1), { event: 'overrun', count: 1 })
})

t.test('a field of the wrong type gets an error that names it', async (t) => {
  const { simulation, tab, post } = await start(t)
  const wrong = { toString: 1 }
  const commands = {
    group: { waitForPeers: 9, timeoutMs: 1, group: wrong },
    id: { call: { step: 'call', id: [[]], data: '{}' } },
    step: { call: { step: 'toString', id: 1, data: '{}' } },
    name: { serve: { name: wrong, methods: {} } },
    on: { serve: { name: 'lamp', methods: { on: null } } },
    withdraw: { withdraw: wrong },
    at: { scene: { at: wrong } },
    headers: { start: { headers: { a: wrong } } },
  }
  post({ first: 3, commands: Object.values(commands) })
  await simulation.run(1_000)
  t.same(
    tab.lines.flatMap(({ error }) => error?.text.split('"')[1] ?? []),
    Object.keys(commands),
  )
})

t.test('commands wait while a tab has not confirmed their replies', async (t) => {
  const { post } = await start(t)
  const commands = Array(10_000).fill({ diagnostics: true })
  let count = 2
  for (let round = 0; round < 3; round++) {
    const before = count
    count = post({ first: 3, commands })
    t.ok(count > before && count < before + 2_000, `${count - before} have run`)
    t.equal(post({ first: 3, commands, seen: 0 }), count)
  }
})

t.test('a tab cannot wait for peers without a limit', async (t) => {
  const { simulation, tab, post } = await start(t)
  post({ first: 3, commands: Array(257).fill({ waitForPeers: 9 }) })
  await simulation.run(1)
  t.match(
    tab.lines.filter(({ error }) => error),
    wholeList([{ to: 259, error: { text: /256 calls of waitForPeers/ } }]),
  )
})

t.test('a long message of zeros reaches a tab as base64', async (t) => {
  const { simulation, ada, tab } = await start(t)
  ada.shout('G', new Uint8Array(3_000_000))
  await simulation.run(2_000)
  t.equal(tab.lines.at(-1).content[0].base64, 'A'.repeat(4_000_000))
})

t.test('long bytes of a result reach a tab beside its JSON', async (t) => {
  const { simulation, ada, tab, post } = await start(t)
  const photo = Buffer.alloc(5_000_000, 7)
  serve(ada, defineService('camera'), { read: () => ['€', photo] })
  const call = { service: 'camera', method: 'read', args: [], options: {} }
  post({ first: 3, commands: [{ call: { step: 'call', id: 0, data: pack(call) } }] })
  await simulation.run(5_000)
  const { data, frames } = tab.lines.at(-1).call
  t.ok(data.length < 100)
  t.ok(photo.equals(unpack(data, frames)[1]))
})

t.test('a value that has waited for a sleeping tab has its true age', async (t) => {
  const { simulation, lyre, ada, tab } = await start(t)
  lyre.want('*')
  ada.set('level', 0)
  await simulation.run(1_000)
  tab.isAwake = false
  await simulation.run(15_000)
  ada.set('level', 1)
  ada.set('mode', 'on', { group: 'G' })
  await simulation.run(5_000)
  tab.isAwake = true
  await simulation.run(2_000)
  const [, level, mode] = tab.lines.filter(({ event }) => event === 'value')
  t.same(
    [level.ageMs, tab.now - level.setAt].map((ms) => Math.round(ms / 1_000)),
    [6, 7],
  )
  t.ok(mode.ageMs >= level.ageMs, 'one that the server lacks does not look younger')
})

t.test('the commands of a tab wait until the node of the server has started', async (t) => {
  const { simulation } = await startNodes(t)
  const lyre = simulation.createLyre({ name: 'host' })
  const tabs = new Tabs({ clock: lyre.clock, lyre, peersMax: 1, viewModel: () => ({}) })
  const commands = [{ start: { name: 'wall' } }, { join: 'G' }]
  const post = () => tabs.handlePost({ tab: 'a', isNew: true, seen: 0, first: 1, commands })
  t.equal(post(), 0)
  await lyre.start()
  t.equal(post(), 2)
  await simulation.runUntil(() => lyre.peersInGroup('G').length === 1)
})
