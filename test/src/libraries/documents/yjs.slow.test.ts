/** A Yjs document with random edits, while everything else goes wrong. */

import assert from 'node:assert/strict'
import t from 'tap'
import { Doc } from 'yjs'
import { type Lyre, type Random, Simulation } from '../../../../sim/index.ts'
import { shareYjs, type YjsProvider } from '../../../../src/libraries/documents/yjs.ts'
import { disturb } from '../../../support/disturb.ts'
import { playInField } from '../../../support/field.ts'
import { chooseSeeds } from '../../../support/seeds.ts'
import { FIDELITIES } from '../../../support/simulation.ts'

function shareNotes(lyre: Lyre, random: Random): YjsProvider {
  const doc = new Doc()
  // Yjs draws it, and concurrent insertions are sorted by it.
  doc.clientID = 1 + random.below(2 ** 31)
  return shareYjs(lyre, 'notes', doc)
}

for (const fidelity of FIDELITIES) {
  t.test(`after random edits and faults, all have the same document, ${fidelity}`, async (t) => {
    await playInField(t, chooseSeeds(5), async (seed, field) => {
      const simulation = new Simulation({ seed, fidelity })
      const random = simulation.random.fork('documents')

      const providers: YjsProvider[] = []
      const share = (lyre: Lyre, index: number) => {
        providers[index]?.close()
        providers[index] = shareNotes(lyre, random)
      }
      const nodes = Array.from({ length: 5 }, (_, index) =>
        simulation.createLyre({ name: `${index}` }),
      )
      nodes.forEach(share)

      const visitors: YjsProvider[] = []
      field.begin(simulation, {
        machines: simulation.nodes.map(({ machine }) => machine),
        stormMs: 100_000,
        async visit(lyre, random) {
          const provider = shareNotes(lyre, random)
          visitors.push(provider)
          provider.awareness.setLocalStateField('round', 'none')
          await lyre.start()
          await new Promise((resolve) => provider.once('sync', resolve))
          provider.doc.getText('text').insert(0, 'visit ')
          return true
        },
      })

      await Promise.all(nodes.map((node) => node.start()))
      for (let round = 0; round < 20; round++) {
        for (let count = 0; count < 10; count++) {
          const { doc, awareness } = random.pick(providers)
          const text = doc.getText('text')
          if (random.chance(0.3)) text.delete(0, Math.min(text.length, random.below(10)))
          else text.insert(random.below(text.length + 1), `${round}.${count} `)
          awareness.setLocalStateField('round', round)
          await simulation.run(random.below(50))
        }
        await disturb(simulation, random, nodes, share)
      }

      simulation.heal()
      field.calm()
      await simulation.run(90_000)
      const texts = providers.map(({ doc }) => doc.getText('text').toString())
      assert.notEqual(texts[0], '')
      assert.deepEqual(texts, Array(5).fill(texts[0]))

      field.reconnect()
      await simulation.run(60_000)
      const cursors = providers.map(({ awareness }) => [...awareness.getStates().keys()].sort())
      const members = providers.map(({ awareness }) => awareness.clientID).sort()
      assert.deepEqual(cursors, Array(5).fill(members))

      for (const provider of [...providers, ...visitors]) provider.close()
      await simulation.stop()
    })
  })
}
