// How soon nodes find each other.

import type { Lyre } from 'lyre'
import { type Field, knows, type Situations } from '../field.ts'
import { keepBusy, savePower, startBehindNat, startHub } from '../neighbours.ts'
import { talk } from '../talk.ts'
import { Zyre } from '../zyre.ts'

/** Measures how a node that has just started meets these nodes. */
async function arrive(field: Field, newcomer: Lyre, nodes: readonly Lyre[]) {
  const meetMs = await field.meet([newcomer], nodes)
  await field.simulation.run(5_000)
  return { meetMs, dials: field.dials }
}

export const MEETING: Situations = {
  /**
   * A program starts beside six others and one that computes. Cables leave little to chance, so a
   * few milliseconds show.
   */
  newcomer: {
    seedCount: 20,
    world: { fidelity: 'wire' },
    async play(field) {
      const nodes = await field.startMany(6)
      const busy = await field.start()
      await field.settle()
      keepBusy(field, busy)
      return arrive(field, await field.start(), nodes)
    },
  },

  /** A laptop on another subnet knows the addresses of four nodes, and one of those is off. */
  'seed-addresses': {
    seedCount: 20,
    async play(field) {
      const nodes = await field.startMany(4)
      const seeds = nodes.map(({ endpoint }) => endpoint!)
      field.simulation.crash(nodes.shift()!)
      await field.settle(35_000)
      return arrive(field, await field.start({ seeds }, { subnet: 'office' }), nodes)
    },
  },

  'gossip-newcomer': {
    seedCount: 20,
    async play(field) {
      const { hub, gossip } = await startHub(field)
      const nodes = [hub, ...(await field.startMany(7, gossip, { subnet: 'hall' }))]
      await field.settle()
      return arrive(field, await field.start(gossip), nodes)
    },
  },

  /** The nodes use multicast DNS in place of beacons. */
  'mdns-newcomer': {
    seedCount: 40,
    async play(field) {
      const options = { beacon: false, mdns: true }
      const nodes = await field.startMany(4, options)
      await field.settle()
      return arrive(field, await field.start(options), nodes)
    },
  },

  /**
   * Three laptops cannot be dialled. A fourth one has to meet the twelve healthy nodes, whatever
   * its dials to the three do.
   */
  'laptops-behind-nat': {
    seedCount: 30,
    async play(field) {
      const { hub, gossip } = await startHub(field)
      const nodes = [hub, ...(await field.startMany(2, gossip))]
      while (nodes.length < 12) {
        await startBehindNat(field, gossip)
        nodes.push(...(await field.startMany(3, gossip)))
      }
      await field.settle(20_000)
      return { meetMs: await field.meet([await startBehindNat(field, gossip)], nodes) }
    },
  },

  /** A member starts in a sealed network, which shares its cable with an open one. */
  'sealed-beside-open': {
    seedCount: 20,
    world: { fidelity: 'wire' },
    async play(field) {
      const networkKey = await field.simulation.createNetworkKey()
      const members = await field.startMany(4, { networkKey })
      await field.startMany(3)
      await field.settle()
      return arrive(field, await field.start({ networkKey }), members)
    },
  },

  /** A node starts beside four of Lyre and three of Zyre, and then shouts to all. */
  'zyre-neighbours': {
    seedCount: 20,
    world: { fidelity: 'wire' },
    async play(field) {
      const zyres = await Promise.all([1, 2, 3].map(() => new Zyre(field).start()))
      const nodes = await field.startMany(4)
      await field.settle(2_000)
      const newcomer = await field.start()
      const meetMs = await field.wait(
        () =>
          zyres.every(({ entered }) => entered.has(newcomer.uuid)) &&
          knows([newcomer], [...nodes, ...zyres]),
      )
      const pace = { count: 10, intervalMs: 500 }
      const lyres = await talk(field, { speakers: [newcomer], listeners: nodes }, pace)
      const missed = zyres.reduce((sum, { shoutCount }) => sum + pace.count - shoutCount, 0)
      return { meetMs, dials: field.dials, lostMessages: lyres.lostMessages + missed }
    },
  },

  /**
   * The power returns, and 16 machines boot within a minute with clocks that are days behind. The
   * time counts from the last boot.
   */
  'power-returns': {
    seedCount: 10,
    async play(field) {
      const { simulation, random } = field
      const nodes: Lyre[] = []
      while (nodes.length < 16) {
        await simulation.run(random.between(0, 7_000))
        const node = await field.start()
        const behindMs = random.between(0, 10) * 86_400_000
        simulation.setWallClock(node, -behindMs)
        simulation.schedule(random.between(0, 20_000), () =>
          simulation.setWallClock(node, behindMs),
        )
        nodes.push(node)
      }
      return { meetMs: await field.meet(nodes), dials: field.dials, exits: field.exits }
    },
  },

  /** A node joins a WiFi that loses a third of the broadcasts, and on which some stations sleep. */
  'lossy-wifi': {
    seedCount: 200,
    world: { wifi: { broadcastLoss: 0.3 } },
    async play(field) {
      const nodes = await field.startMany(6)
      savePower(field, nodes)
      await field.settle(3_000)
      return arrive(field, await field.start(), nodes)
    },
  },

  /** Forty stations start together on an old access point, and some of them sleep. */
  'crowd-starts': {
    seedCount: 10,
    world: { wifi: 'g' },
    async play(field) {
      const nodes: Lyre[] = []
      while (nodes.length < 40) nodes.push(await field.start())
      savePower(field, nodes)
      const meetMs = await field.meet(nodes)
      return { meetMs, dials: field.dials, airtimeMs: field.takeAirtimeMs() }
    },
  },
}
