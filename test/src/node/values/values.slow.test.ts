/** Live values in large networks, and in those where everything goes wrong. */

import assert from 'node:assert/strict'
import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import type { Lyre } from '../../../../src/index.ts'
import { disturb } from '../../../support/disturb.ts'
import { playInField } from '../../../support/field.ts'
import { chooseSeeds } from '../../../support/seeds.ts'
import { FIDELITIES } from '../../../support/simulation.ts'

for (const fidelity of FIDELITIES) {
  t.test(`after faults, all nodes hold what each said last, ${fidelity}`, async (t) => {
    await playInField(t, chooseSeeds(3), async (seed, field) => {
      const simulation = new Simulation({ seed, fidelity })
      const random = simulation.random.fork('values')
      const nodes = Array.from({ length: 5 }, (_, index) =>
        simulation.createLyre({ name: `${index}` }),
      )
      for (const node of nodes) node.values()
      const strange: string[] = []
      simulation.react(({ lyre }, event) => {
        if ('content' in event) strange.push(`${event.type} to ${lyre?.name} at ${simulation.now}`)
      })

      field.begin(simulation, {
        machines: simulation.nodes.map(({ machine }) => machine),
        stormMs: 120_000,
        async visit(lyre) {
          lyre.set('a', 'of a visitor')
          lyre.values()
          await lyre.start()
          await simulation.sleep(1_000)
          return lyre.values().length > 0
        },
      })

      await Promise.all(nodes.map((node) => node.start()))
      for (let round = 0; round < 25; round++) {
        for (let count = 0; count < 10; count++) {
          const node = random.pick(nodes)
          const group = random.chance(0.3) ? 'X' : undefined
          const value = random.chance(0.2) ? undefined : [round, count]
          node.set(random.pick(['a', 'b', 'c']), value, { group, keepMs: 1_000 * random.below(5) })
          if (random.chance(0.2) && !node.join('X')) node.leave('X')
          await simulation.run(random.below(100))
        }
        await disturb(simulation, random, nodes, (next) => next.set('a', 'new'))
      }

      simulation.heal()
      field.calm()
      await simulation.run(90_000)
      for (const node of nodes) {
        const reachable = nodes.filter((other) => !field.separates(node, other))
        assert.deepEqual(heard(node), said(node, reachable))
      }
      assert.deepEqual(strange, [], 'the application gets no message')
      await simulation.stop()
    })
  })
}

t.test('a newcomer has the values of 100 nodes within a second of its start', async (t) => {
  const simulation = new Simulation({ seed: 1, fidelity: 'message' })
  t.teardown(() => simulation.stop())
  for (let index = 0; index < 100; index++) {
    const node = simulation.createLyre()
    node.set('index', index)
    await node.start()
  }
  await simulation.run(10_000)
  const newcomer = simulation.createLyre()
  newcomer.values()
  const startedAt = simulation.now
  await newcomer.start()
  await simulation.runUntil(() => newcomer.values().length === 100)
  const tookMs = simulation.now - startedAt
  t.ok(tookMs < 1_000, `${tookMs} ms`)
})

/** What the others say to this node. */
function said(node: Lyre, nodes: readonly Lyre[]): string[] {
  const isIn = (group: string | undefined) =>
    group === undefined || node.ownGroups().includes(group)
  return nodes
    .filter((other) => other !== node)
    .flatMap((other) =>
      other
        .ownValues()
        .filter(({ group }) => isIn(group))
        .map(({ key, value }) => `${other.uuid} ${key} ${JSON.stringify(value)}`),
    )
    .sort()
}

function heard(node: Lyre): string[] {
  return node
    .values()
    .map(
      ({ peer, key, value, isOld }) =>
        `${peer.uuid} ${key} ${JSON.stringify(value)}${isOld ? ' old' : ''}`,
    )
    .sort()
}
