/**
 * Takes a way of discovery through an outage in the simulator, and measures how long the nodes then
 * need to meet.
 */

import type { Simulation } from '../../sim/index.ts'
import type { Lyre, LyreOptions } from '../../src/index.ts'

const SEED_PORT = 5681

/**
 * The options of each way for the node with this index, among `count`. Each machine has the name
 * `m` and its index.
 */
export const WAYS = {
  beacons: () => ({}),
  scan: () => ({ scan: true }),
  'seed addresses': (_, count) => ({
    beacon: false,
    mailboxPort: SEED_PORT,
    seeds: Array.from({ length: count }, (_, index) => `tcp://m${index}:${SEED_PORT}`),
  }),
  'gossip, one hub': (index) => gossip(index, [0]),
  'gossip, two hubs': (index, count) => gossip(index, [0, count - 1]),
  'multicast DNS': () => ({ beacon: false, mdns: true }),
} satisfies Record<string, (index: number, count: number) => LyreOptions>

export type Way = keyof typeof WAYS

/**
 * How an outage begins. Each function returns the one that ends it. The last two begin before the
 * nodes start.
 */
export const OUTAGES = {
  network: switchOff,
  machine: (simulation, nodes) => simulation.partition([nodes.slice(1, 2)]),
  cable: (simulation) => {
    simulation.unplug('m1')
    return () => simulation.plug('m1')
  },
  halves: split,
  'late switch': switchOff,
  'late link': split,
} satisfies Record<string, (simulation: Simulation, nodes: readonly Lyre[]) => () => void>

export type Outage = keyof typeof OUTAGES

function gossip(index: number, hubs: readonly number[]): LyreOptions {
  return {
    beacon: false,
    gossipConnect: hubs.filter((hub) => hub !== index).map((hub) => `tcp://m${hub}:5671`),
    ...(hubs.includes(index) && { gossipBind: 'tcp://*:5671' }),
  }
}

function switchOff(simulation: Simulation): () => void {
  simulation.switch('lan', false)
  return () => simulation.switch('lan', true)
}

function split(simulation: Simulation, nodes: readonly Lyre[]): () => void {
  const half = nodes.length >> 1
  return simulation.partition([nodes.slice(0, half), nodes.slice(half)])
}

/** Creates nodes on a subnet of 254 addresses, where only this way finds them. */
export function createNodes(simulation: Simulation, way: Way, count: number): Lyre[] {
  simulation.createSubnet('lan', { bits: 24 })
  if (way === 'scan') simulation.setLinks({ broadcast: false })
  return Array.from({ length: count }, (_, index) =>
    simulation.createLyre(WAYS[way](index, count), { machine: `m${index}`, subnet: 'lan' }),
  )
}

/**
 * @returns the milliseconds until each node has all others as peers, in steps of 100. Infinity
 *   after ten minutes.
 */
export async function meet(simulation: Simulation, nodes: readonly Lyre[]): Promise<number> {
  for (let ms = 0; ms < 600_000; ms += 100) {
    if (nodes.every((node) => node.peers().length === nodes.length - 1)) return ms
    await simulation.run(100)
  }
  return Number.POSITIVE_INFINITY
}

/**
 * Starts the nodes, and takes them through an outage. It has just ended when the promise resolves.
 */
export async function interrupt(
  simulation: Simulation,
  nodes: readonly Lyre[],
  { outage, ms }: { readonly outage: Outage; readonly ms: number },
): Promise<void> {
  const begin = () => OUTAGES[outage](simulation, nodes)
  const early = outage.startsWith('late') ? begin() : undefined
  for (const node of nodes) await node.start()
  if (early === undefined) {
    await meet(simulation, nodes)
    await simulation.run(20_000)
  }
  const end = early ?? begin()
  await simulation.run(ms)
  end()
}
