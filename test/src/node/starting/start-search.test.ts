/** A node that has started knows who is running (members.md, "The start"). */

import t from 'tap'
import { startNodes } from '../../../support/simulation.ts'

/** Three members of DOOR that have run for a while, and a newcomer that has not started yet. */
async function street(t, options = {}) {
  const members = ['a', 'b', 'c'].map((name) => ({ name, group: 'DOOR' }))
  const { simulation, nodes } = await startNodes(t, ...members)
  for (const node of nodes) node.set('name', node.name)
  await simulation.run(10_000)
  const lyre = simulation.createLyre({ name: 'new', searchMs: 2_000, ...options })
  return { simulation, nodes, lyre }
}

t.test('the first shout reaches each running member', async (t) => {
  const { simulation, lyre } = await street(t)
  const count = lyre.start().then(() => lyre.shout('DOOR', 'ring'))
  t.equal(await simulation.runUntil(count), 3)
})

t.test('the first values() is complete, also without want', async (t) => {
  const { simulation, lyre } = await street(t)
  const values = await simulation.runUntil(lyre.start().then(() => lyre.values()))
  t.strictSame(values.map(({ value }) => value).sort(), ['a', 'b', 'c'])
})

t.test('listeners that are added after the start miss no event', async (t) => {
  const { simulation, nodes, lyre } = await street(t)
  const seen = []
  lyre.join('DOOR')
  void lyre.start().then(() => {
    for (const type of ['enter', 'shout'])
      lyre.on(type, ({ peer }) => seen.push(`${type} ${peer.name}`))
  })
  nodes[0].on('enter', () => nodes[0].shout('DOOR', 'welcome'))
  await simulation.run(5_000)
  t.strictSame(seen.sort(), ['enter a', 'enter b', 'enter c', 'shout a'])
})

t.test('other programs see the newcomer with the groups that it joins first', async (t) => {
  const { simulation, nodes, lyre } = await street(t)
  const seen = []
  nodes[0].on('enter', ({ peer }) => seen.push(nodes[0].peer(peer.uuid).groups))
  void lyre.start().then(() => lyre.join('LAMPS'))
  await simulation.run(5_000)
  t.strictSame(seen, [['LAMPS']])
})

for (const searchMs of [0, 700, 2_000]) {
  t.test(`a node without peers starts after at most ${searchMs} ms`, async (t) => {
    const { simulation } = await startNodes(t)
    const beganAt = simulation.now
    await simulation.runUntil(simulation.createLyre({ searchMs }).start())
    t.ok(simulation.now - beganAt <= searchMs + 5)
  })
}

t.test('a stop ends the search', async (t) => {
  const { simulation } = await startNodes(t)
  const lyre = simulation.createLyre({ searchMs: 2_000 })
  const beganAt = simulation.now
  const started = lyre.start().catch(() => {})
  await simulation.run(100)
  await simulation.runUntil(Promise.all([started, lyre.stop()]))
  t.ok(simulation.now - beganAt < 500)
})

for (const turns of [0, 1]) {
  t.test(`a job that stops ${turns} turns after its start counts no lost message`, async (t) => {
    const { simulation, lyre } = await street(t)
    const job = async () => {
      await lyre.start()
      if (turns > 0) await simulation.sleep(0.01)
      await lyre.stop()
    }
    await simulation.runUntil(job())
    t.equal(lyre.diagnostics().messages.lost, 0)
  })
}
