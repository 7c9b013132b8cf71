// The faults of the network.

import { resolveLink } from '../../world/links.ts'
import { describeSettings, list } from './descriptions.ts'
import type { Kind, KindSpan, NamedKind, ScheduledKind } from './fault-kind.ts'
import {
  addLayer,
  checkSettings,
  drawOne,
  drawPair,
  lasting,
  NO_REPAIR,
  PAIR,
  recurring,
} from './fault-kind.ts'
import type { PartitionShape } from './fault-options.ts'
import { onMachines } from './processes.ts'
import type { Schedule } from './scheduled-fault.ts'
import {
  CHECKS,
  DAY_MS,
  expectedOf,
  GAP,
  HOUR_MS,
  MINUTE_MS,
  SECOND_MS,
  SHARE,
  USUAL_GAP,
} from './value-ranges.ts'

const SHAPES: readonly PartitionShape[] = ['halves', 'coin', 'isolate', 'bridge', 'oneway']
const SHORT_GAP = { min: 100, max: DAY_MS }
const BYTES = { min: 1, max: 2 ** 30, isWhole: true }
const SLOW_RATES_MBPS = [0.5, 1, 2, 5, 10]

export const links: ScheduledKind<'links'> = {
  machinesMin: 0,
  machinesMax: 0,
  fields: { settings: checkSettings(resolveLink) },
  cause: addLayer,
  describe({ settings }, { lasts }) {
    const { loss, burstGapMs, duplicate, reorder, damage, latencyMs } = settings
    const { bandwidthBytes, windowBytes, chunkBytes, packetBytesMax, connectionBytesMax } = settings
    const { sharedBandwidthBytes: sharedBytes } = settings
    const packets = (verb: string, part = 0): string | false =>
      part > 0 && `${verb} ${Number((100 * part).toPrecision(2))} % of packets`
    const what = describeSettings(settings, [
      packets('lost', loss),
      burstGapMs !== undefined && 'lost packets in bursts',
      packets('doubled', duplicate),
      packets('reordered', reorder),
      packets('damaged', damage),
      latencyMs !== undefined && `had a latency of ${latencyMs} ms`,
      bandwidthBytes !== undefined && `carried ${bandwidthBytes} bytes a second`,
      sharedBytes !== undefined && `carried ${sharedBytes} bytes a second between two machines`,
      windowBytes !== undefined && `had a window of ${windowBytes} bytes`,
      chunkBytes !== undefined && `split data into pieces of size ${chunkBytes}`,
      packetBytesMax !== undefined && `lost packets above ${packetBytesMax} bytes`,
      connectionBytesMax !== undefined && `broke each connection after ${connectionBytesMax} bytes`,
    ])
    return `the network ${what} ${lasts}`
  },
  sparedBy: () => ['network'],
}

/** Applies the fields of this kind of fault to all links, as link settings. */
function onLinks({ own, at, ms }: KindSpan): Schedule {
  return [{ kind: 'links', at, ms, machines: [], settings: own }]
}

export const loss: NamedKind = {
  limits: { loss: { ...SHARE, usual: 0.1 } },
  swarm: (random) => ({ loss: random.between(1, 50) / 100 }),
  storm: onLinks,
}

export const burst: NamedKind = {
  limits: { burstMs: { min: 1, max: MINUTE_MS, usual: 3_000 }, burstGapMs: SHORT_GAP },
  implies: ({ burstMs }) => ({ burstGapMs: 10_000 + 5 * burstMs }),
  swarm: (random) => ({ burstMs: random.between(200, 10_000) }),
  storm: (span) => (span.faults.burstMs > 0 && span.faults.burstGapMs > 0 ? onLinks(span) : []),
}

export const duplicate: NamedKind = {
  limits: { duplicate: { ...SHARE, usual: 0.1 } },
  swarm: (random) => ({ duplicate: random.between(1, 50) / 100 }),
  storm: onLinks,
}

export const reorder: NamedKind = {
  // The delay is capped at 5 s, because older beacons would announce nodes that no longer exist.
  limits: { reorder: SHARE, reorderMs: { min: 1, max: 5 * SECOND_MS, usual: 1_000 } },
  implies: () => ({ reorder: 0.1 }),
  swarm: (random) => ({ reorderMs: random.between(10, 1_000) }),
  storm: (span) => (span.faults.reorder > 0 ? onLinks(span) : []),
}

export const damage: NamedKind = {
  limits: { damage: { ...SHARE, usual: 0.01 } },
  swarm: (random) => ({ damage: random.between(1, 10) / 1_000 }),
  storm: onLinks,
}

export const mtu: NamedKind = {
  limits: { packetBytesMax: { ...BYTES, min: 256, usual: 1_400 } },
  storm: onLinks,
}

export const breaks: NamedKind = {
  limits: { connectionBytesMax: { ...BYTES, usual: 4_096 } },
  storm: onLinks,
}

export const latency: NamedKind = {
  limits: {
    latencyMs: { min: 0, max: SECOND_MS, off: 0.5, usual: 20 },
    jitterMs: { min: 0, max: SECOND_MS, off: 0.2 },
  },
  implies: ({ latencyMs }) => ({ jitterMs: latencyMs / 4 }),
  swarm: (random) => ({
    latencyMs: random.between(0, 300) / 10,
    jitterMs: 0.5 + random.exponential(10_000) / 1_000,
  }),
  always: onLinks,
}

export const bandwidth: NamedKind = {
  limits: { bandwidthBytes: { ...BYTES, min: 1_000, usual: 131_072 } },
  swarm: (random) => ({ bandwidthBytes: 32_768 << random.between(0, 11) }),
  always: onLinks,
}

export const window: NamedKind = {
  limits: { windowBytes: { ...BYTES, off: 262_144, usual: 1_460 } },
  swarm: (random) => ({ windowBytes: 256 << random.between(0, 10) }),
  always: onLinks,
}

export const split: NamedKind = {
  limits: { chunkBytes: { ...BYTES, off: 65_536, usual: 1 } },
  swarm: (random) => ({ chunkBytes: random.chance(0.5) ? 1 : random.between(2, 200) }),
  always: onLinks,
}

export const powersave: NamedKind = {
  limits: { powerSaveMs: { min: 1, max: MINUTE_MS, usual: 1_000 } },
  swarm: (random) => ({ powerSaveMs: random.between(100, 3_000) }),
  storm(span) {
    const random = span.random.fork('power save')
    const saving = span.machines.filter(() => random.chance(0.5))
    return onMachines(span, saving, span.own)
  },
}

/** Only one direction of a pair fails. If both did, the two nodes could not find each other. */
export const deaf: Kind<'deaf'> = {
  limits: { deaf: { ...SHARE, usual: 0.1 } },
  swarm: (random) => ({ deaf: random.between(5, 30) / 100 }),
  storm({ faults, machines: all, random: parent, at, ms }) {
    const random = parent.fork('deaf')
    return all.flatMap((one, index) =>
      all.slice(index + 1).flatMap((other): Schedule => {
        if (!random.chance(faults.deaf)) return []
        const machines = random.chance(0.5) ? [one, other] : [other, one]
        return [{ kind: 'deaf', at, ms, machines }]
      }),
    )
  },
  ...PAIR,
  cause: addLayer,
  describe: (_, { first, rest, lasts }) => `broadcasts of ${first} did not reach ${rest} ${lasts}`,
  sparedBy: () => ['network'],
}

export const stall: Kind<'stall'> = {
  // A stall is capped at 30 s, because peers that are silent for longer expire.
  limits: { stallMs: { min: 1, max: 30 * SECOND_MS, usual: 20_000 }, stallGapMs: SHORT_GAP },
  implies: ({ stallMs }) => ({ stallGapMs: stallMs && 5_000 }),
  swarm: (random) => ({ stallMs: random.between(500, 20_000) }),
  needsPeers: true,
  storm: recurring('stallGapMs', (span) => {
    const { faults, random, at } = span
    const machines = drawPair(span)
    const ms = random.between(1, faults.stallMs)
    return [{ kind: 'stall', at, ms, machines, oneWay: random.chance(0.5) }]
  }),
  machinesMin: 2,
  fields: { oneWay: CHECKS.flag },
  cause({ machines: [from = '', ...others], ms, oneWay = false }, { simulation }) {
    for (const to of others) simulation.stall(from, to, { ms, oneWay })
    return [NO_REPAIR]
  },
  describe({ oneWay }, { first, rest, lasts }) {
    if (oneWay) return `data from ${first} to ${rest} was held up ${lasts}`
    return `the connections of ${first} with ${rest} stalled ${lasts}`
  },
  sparedBy: () => ['network'],
  spare(fault, isHit) {
    const machines = fault.machines.filter(isHit)
    return machines[0] === fault.machines[0] ? { ...fault, machines } : undefined
  },
}

export const reset: Kind<'reset'> = {
  limits: { resetGapMs: { ...SHORT_GAP, usual: 10_000 }, resetBytes: { ...BYTES, min: 0 } },
  implies: () => ({ resetBytes: 4_096 }),
  swarm: (random) => ({ resetGapMs: random.between(500, 20_000) }),
  needsPeers: true,
  storm: recurring('resetGapMs', (span) => {
    const { faults, random, at, ms } = span
    const machines = drawPair(span)
    const afterBytes = random.chance(0.5) ? random.between(0, faults.resetBytes) : 0
    return [{ kind: 'reset', at, ms: afterBytes > 0 ? ms : 0, machines, afterBytes }]
  }),
  ...PAIR,
  fields: {
    afterBytes: (value = 0) => (Number.isInteger(value) ? CHECKS.time(value) : 'an integer from 0'),
  },
  cause({ machines: [from = '', to = ''], afterBytes = 0 }, { simulation }) {
    simulation.reset(from, to, { afterBytes })
    // The repair forces a reset that is still pending, so that it cannot happen during the recovery
    // period.
    return [afterBytes > 0 ? () => simulation.reset(from, to) : NO_REPAIR]
  },
  describe: ({ afterBytes }, { who }) =>
    `the connections between ${who} broke${afterBytes ? ` after ${afterBytes} more bytes` : ''}`,
  sparedBy: () => ['network'],
}

export const partition: Kind<'partition'> = {
  limits: { partitions: SHAPES, partitionMs: { min: 1, max: HOUR_MS }, partitionGapMs: GAP },
  implies: () => ({ partitionMs: 20_000, partitionGapMs: 30_000 }),
  swarm(random) {
    const shapes = SHAPES.filter(() => random.chance(0.5))
    const partitions = shapes.length > 0 ? shapes : [random.pick(SHAPES)]
    return { partitions, partitionMs: random.between(500, 60_000) }
  },
  needsPeers: true,
  storm: recurring('partitionGapMs', ({ faults, machines: all, random, at }) => {
    const { partitions, partitionMs } = faults
    if (partitions.length === 0) return []
    const shape = random.pick(partitions)
    const order = random.shuffle(all)
    const ms = random.between(Math.ceil(partitionMs / 20), 2 * partitionMs)
    const bridge = shape === 'bridge' ? 1 : 0
    const side = new Set(
      shape === 'coin'
        ? order.filter(() => random.chance(0.5))
        : order.slice(bridge, shape === 'isolate' ? 1 : Math.ceil(order.length / 2)),
    )
    // Keep the machines in their original order, because these lists appear in reports.
    const machines = all.filter((name) => side.has(name))
    const others = all.filter((name) => !side.has(name) && (bridge === 0 || name !== order[0]))
    const oneWay = shape === 'oneway' || random.chance(0.2)
    if (machines.length === 0 || others.length === 0) return []
    return [{ kind: 'partition', at, ms, machines, others, oneWay }]
  }),
  fields: { others: (value = []) => CHECKS.names(value), oneWay: CHECKS.flag },
  cause: ({ machines, others, oneWay = false }, { simulation }) => [
    simulation.partition(others ? [machines, others] : [machines], { oneWay }),
  ],
  describe(fault, { who, lasts }) {
    const others = fault.others === undefined ? 'all others' : list(fault.others)
    if (fault.oneWay) return `a partition lost all data from ${who} to ${others} ${lasts}`
    return `a partition separated ${who} from ${others} ${lasts}`
  },
  sparedBy: () => ['network'],
  spare(fault, isHit, all) {
    const machines = fault.machines.filter(isHit)
    const others = (fault.others ?? all.filter((name) => !machines.includes(name))).filter(isHit)
    return others.length > 0 ? { ...fault, machines, others } : undefined
  },
}

/** Some machines are cut off one by one, and connected again in another order. */
export const swizzle: NamedKind = {
  limits: { swizzleGapMs: USUAL_GAP },
  swarm: (random) => ({ swizzleGapMs: random.between(10_000, 60_000) }),
  needsPeers: true,
  storm: recurring('swizzleGapMs', ({ machines, random, at }) => {
    const order = random.shuffle(machines)
    return order.slice(0, 1 + random.below(Math.ceil(order.length / 2))).map((name) => {
      const cutMs = random.below(5_000)
      const backMs = 5_000 + random.below(15_000)
      return { kind: 'partition', at: at + cutMs, ms: backMs - cutMs, machines: [name] }
    })
  }),
}

export const move: Kind<'move'> = {
  limits: { moveGapMs: USUAL_GAP },
  swarm: (random) => ({ moveGapMs: random.between(20_000, 120_000) }),
  storm: recurring('moveGapMs', ({ machines: all, random, at }) => {
    const machines = [random.pick(all)]
    const ms = random.between(1_000, 20_000)
    return [{ kind: 'move', at, ms, machines, reset: random.chance(0.5) }]
  }),
  fields: { reset: CHECKS.flag },
  needsNode: true,
  cause: ({ machines, reset = false }, { simulation, target }) =>
    machines.map((machine) => {
      const lyre = target.nodeOf(machine)
      if (lyre === undefined) return undefined
      simulation.moveTo(lyre, undefined, { reset })
      return target.moved?.(machine) ?? NO_REPAIR
    }),
  describe: (_, { who }) => `the address of ${who} changed`,
  sparedBy: () => ['network', 'move'],
}

export const slow: Kind<'slow'> = {
  ...lasting('slow', 'slowMs', 'slowGapMs', 30 * SECOND_MS),
  needsPeers: true,
  storm: recurring('slowGapMs', (span) => {
    const { at, ms } = drawOne(span, span.faults.slowMs)
    const rateMbps = span.random.pick(SLOW_RATES_MBPS)
    return [{ kind: 'slow', at, ms, machines: drawPair(span), rateMbps }]
  }),
  ...PAIR,
  fields: { rateMbps: (value) => expectedOf({ min: 0.5, max: 10, off: 10 }, value) },
  cause: addLayer,
  describe: ({ rateMbps }, { who, lasts }) =>
    `the link between ${who} carried only ${rateMbps} Mbit/s ${lasts}`,
  sparedBy: () => ['network'],
}

/** Only one machine gets a firewall, because two such machines could not connect at all. */
export const firewall: NamedKind = {
  limits: { firewall: 'boolean' },
  needsPeers: true,
  storm(span) {
    const random = span.random.fork(`firewall from ${span.at}`)
    return onMachines(span, [random.pick(span.machines)], span.own)
  },
}
