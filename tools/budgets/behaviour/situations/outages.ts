// What nodes lose while the network fails, and how soon they recover.

import type { Situations } from '../field.ts'
import { savePower } from '../neighbours.ts'
import { talk } from '../talk.ts'

export const OUTAGES: Situations = {
  /**
   * A laptop sleeps for two minutes. The time counts from its waking until it hears all nodes
   * again.
   */
  'laptop-wakes': {
    seedCount: 60,
    async play(field) {
      const { simulation } = field
      const nodes = await field.startMany(4)
      const laptop = await field.start()
      await field.settle()
      simulation.pause(laptop, { by: 'suspend' })
      await field.settle(120_000)
      simulation.resume(laptop)
      return { meetMs: await field.meet([laptop], nodes), dials: field.dials }
    },
  },

  /** DHCP gives a machine a new address while all nodes talk. */
  'new-address': {
    seedCount: 40,
    async play(field) {
      const nodes = await field.startMany(4)
      await field.settle()
      field.simulation.schedule(2_000, () => field.simulation.moveTo(nodes[0]!))
      const pace = { count: 40, intervalMs: 500 }
      const heard = await talk(field, { speakers: nodes, listeners: nodes }, pace)
      return { ...heard, dials: field.dials, exits: field.exits }
    },
  },

  /**
   * A firewall resets the connections between two nodes, and the new ones once more. A shout
   * follows each reset.
   */
  'firewall-resets': {
    seedCount: 200,
    async play(field) {
      const { simulation } = field
      const one = await field.start()
      const other = await field.start()
      await field.settle(11_000)
      const beganAt = simulation.now
      let heardCount = 0
      other.on('shout', () => heardCount++)
      for (const count of [1, 2]) {
        simulation.reset(one, other)
        one.shout('all', 'still there?')
        await field.wait(() => heardCount === count)
      }
      return { delayMs: (simulation.now - beganAt) / 2, dials: field.dials, exits: field.exits }
    },
  },

  /** The access point pauses for eight seconds while three of 16 stations talk. */
  'access-point-pauses': {
    seedCount: 20,
    world: { wifi: 'n' },
    async play(field) {
      const { simulation } = field
      const nodes = await field.startMany(16)
      savePower(field, nodes)
      await field.settle()
      field.takeAirtimeMs()
      simulation.schedule(2_000, () => simulation.switch('lan', false))
      simulation.schedule(10_000, () => simulation.switch('lan', true))
      const pace = { count: 20, intervalMs: 1_000 }
      const heard = await talk(field, { speakers: nodes.slice(0, 3), listeners: nodes }, pace)
      return { ...heard, dials: field.dials, exits: field.exits, airtimeMs: field.takeAirtimeMs() }
    },
  },

  /** The switch is off for two minutes, so all peers expire. The time counts from its return. */
  'switch-returns': {
    seedCount: 60,
    async play(field) {
      const { simulation } = field
      const nodes = await field.startMany(8)
      await field.settle()
      simulation.switch('lan', false)
      await simulation.run(120_000)
      simulation.switch('lan', true)
      return { meetMs: await field.meet(nodes), dials: field.dials }
    },
  },

  /**
   * For three minutes, two machines cannot reach each other, while all others can. Both talk to
   * those others.
   */
  'two-cannot-meet': {
    seedCount: 10,
    async play(field) {
      const pair = await field.startMany(2)
      const others = await field.startMany(4)
      await field.settle()
      field.simulation.partition(pair.map((node) => [node]))
      const pace = { count: 150, intervalMs: 1_000 }
      const { lostMessages } = await talk(field, { speakers: pair, listeners: others }, pace)
      return { lostMessages, dials: field.dials, exits: field.exits }
    },
  },
}
