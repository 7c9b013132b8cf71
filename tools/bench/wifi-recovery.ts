/**
 * How many idle nodes on one simulated access point survive their boot and outages, for each way of
 * discovery.
 */

import type { Lyre, LyreOptions } from 'lyre'
import { Simulation } from 'lyre/sim'

const COUNTS = [120, 100, 80, 60, 40, 20]
const BOOT_MS = 20_000
const MEETING_MS = 45_000
/** A scan is slow on purpose. */
const SCANNING_MS = 300_000
const OUTAGES_MS = [8_000, 20_000]
const RECOVERY_MS = 30_000
/** Gossip renews each lease once in this time. */
const MEASURING_MS = 10_000
const AIRTIME_MAX = 0.5
/** A node takes no more seed addresses. */
const SEEDS_MAX = 64
const GOSSIP_PORT = '5671'

/** The options of a node, given those that have started before it. */
type Way = (earlier: readonly Lyre[]) => LyreOptions

const WAYS: Readonly<Record<string, Way>> = {
  beacons: () => ({}),
  gossip: ([hub]) =>
    hub === undefined
      ? { beacon: false, gossipBind: `tcp://*:${GOSSIP_PORT}` }
      : { beacon: false, gossipConnect: String(hub.endpoint).replace(/\d+$/, GOSSIP_PORT) },
  'seed addresses': (earlier) => ({
    beacon: false,
    seeds: earlier.map(({ endpoint }) => String(endpoint)),
  }),
  'multicast DNS': () => ({ beacon: false, mdns: true }),
  scan: () => ({ scan: true }),
}

/** Prints a table of tools/bench/README.md. */
export async function printRecovery(): Promise<void> {
  console.log('| Discovery | 802.11g | 802.11n |\n|---|---|---|')
  for (const [name, way] of Object.entries(WAYS)) {
    console.log(`| ${name} | ${await largestCount(way, 'g')} | ${await largestCount(way, 'n')} |`)
  }
}

async function largestCount(way: Way, standard: 'g' | 'n'): Promise<number> {
  for (const count of COUNTS) if (await recovers(way, standard, count)) return count
  return 0
}

async function recovers(way: Way, standard: 'g' | 'n', count: number): Promise<boolean> {
  const { scan = false } = way([])
  const wifi = { standard, broadcastLoss: scan ? 1 : 0 }
  const simulation = new Simulation({ seed: 1, fidelity: 'message', wifi })
  simulation.createSubnet('lan', { bits: 24 })

  const told = { enter: 0, exit: 0, shout: 0 }
  simulation.react((_, { type }) => {
    if (type === 'enter' || type === 'exit' || type === 'shout') told[type]++
  })

  const lyres: Lyre[] = []
  while (lyres.length < count) {
    await simulation.run(BOOT_MS / count)
    const options = way(lyres)
    if ((options.seeds?.length ?? 0) > SEEDS_MAX) return false
    const lyre = simulation.createLyre(options)
    lyres.push(lyre)
    lyre.join('ALL')
    await lyre.start()
  }

  await simulation.run(scan ? SCANNING_MS : MEETING_MS)
  if (told.exit > 0 || told.enter < count * (count - 1)) return false

  for (const ms of OUTAGES_MS) {
    told.shout = 0
    simulation.switch('lan', false)
    lyres[0]?.shout('ALL', 'during the outage')
    await simulation.run(ms)
    simulation.switch('lan', true)
    await simulation.run(RECOVERY_MS)

    simulation.airtime({ reset: true })
    await simulation.run(MEASURING_MS)
    if (told.exit > 0 || told.shout < count - 1 || simulation.airtime().mean >= AIRTIME_MAX)
      return false
  }

  return true
}
