// The faults of processes, of their machines, and of the applications in them.

import { type MachineSettings, resolveMachine } from '../../world/machine-settings-and-clock.ts'
import type { FaultContext, Repair } from '../fault-target.ts'
import { describeLength, describeSettings, list } from './descriptions.ts'
import type { Kind, KindSpan, NamedKind, ScheduledKind } from './fault-kind.ts'
import { addLayer, checkSettings, lasting, recurring } from './fault-kind.ts'
import type { CrashKind, ReaderKind } from './fault-options.ts'
import type { Schedule, ScheduledFault } from './scheduled-fault.ts'
import { CHECKS, GAP, HOUR_MS, MINUTE_MS, SHARE, USUAL_GAP } from './value-ranges.ts'

const CRASHES: readonly CrashKind[] = ['power', 'kill']
const READERS: readonly ReaderKind[] = ['slow', 'never']
/** The mean time until a crashed node is replaced, if the faults do not say. */
const DOWN_MS = 5_000
/** The longest time for which a brownout holds data back. */
const BROWNOUT_MS = 3_000

export const crash: Kind<'crash'> = {
  limits: { crashes: CRASHES, crashGapMs: GAP, downMs: { min: 1, max: HOUR_MS } },
  implies: () => ({ crashGapMs: 10_000, downMs: DOWN_MS }),
  swarm(random) {
    const kinds = CRASHES.filter(() => random.chance(0.6))
    return { crashes: kinds.length > 0 ? kinds : ['kill'], downMs: random.between(100, 20_000) }
  },
  storm: recurring('crashGapMs', (span) => {
    const { faults, random } = span
    if (faults.crashes.length === 0) return []
    const machines = [random.pick(span.machines)]
    return [drawCrash(span, machines, random.pick(faults.crashes), Math.max(1, faults.downMs))]
  }),
  fields: {
    by: (value) => (value === 'power' || value === 'kill' ? undefined : 'power or kill'),
    keepPort: CHECKS.flag,
    keepUuid: CHECKS.flag,
    diskCalls: (value = 0) => CHECKS.time(value),
    restedMs: (value = 0) => CHECKS.time(value),
    after: (value = '') => (typeof value === 'string' ? undefined : 'a string'),
  },
  needsNode: true,
  cause: ({ machines, by, keepPort = false, keepUuid = false }, { target }) =>
    machines.map((name) => target.nodeOf(name) && target.crash(name, by, { keepPort, keepUuid })),
  describe({ by, ms, keepUuid, keepPort }, { who, was, lasts }) {
    const kept = [...(keepUuid ? ['uuid'] : []), ...(keepPort ? ['port'] : [])]
    const same = kept.length > 0 ? ` with the same ${list(kept)}` : ''
    return by === 'power'
      ? `the power of ${who} failed ${lasts}${same && `, and it came back${same}`}`
      : `${who} ${was} killed, and started again ${describeLength(ms)} later${same}`
  },
  sparedBy: ({ by }) => ['crash', by],
}

function drawCrash(
  { faults, random, at }: KindSpan,
  machines: readonly string[],
  by: CrashKind,
  downMs = faults.downMs || DOWN_MS,
): ScheduledFault {
  const ms = 1 + random.exponential(downMs)
  const port = faults.portReuse && { keepPort: true }
  const uuid = faults.sameUuid && { keepUuid: true }
  return { kind: 'crash', at, ms, machines, by, ...port, ...uuid }
}

export const portreuse: NamedKind = {
  limits: { portReuse: 'boolean' },
  swarm: () => ({ portReuse: true }),
}

export const sameuuid: NamedKind = {
  limits: { sameUuid: 'boolean' },
  swarm: (random) => ({ sameUuid: random.chance(0.3) }),
}

/**
 * A machine still receives, but its answers are held back, and then it loses power. This puts a
 * crash between a request and its answer, where a plain crash rarely falls.
 */
export const brownout: NamedKind = {
  limits: { brownoutGapMs: USUAL_GAP },
  needsPeers: true,
  storm: recurring('brownoutGapMs', (span) => {
    const { random, at } = span
    const machines = random.shuffle(span.machines)
    const ms = random.between(100, BROWNOUT_MS)
    return [
      // The stall lasts until after the power cut, so that the data it held back is lost.
      { kind: 'stall', at, ms: ms + 1, machines, oneWay: true },
      drawCrash({ ...span, at: at + ms }, machines.slice(0, 1), 'power'),
    ]
  }),
}

export const blackout: NamedKind = {
  limits: { blackoutGapMs: USUAL_GAP },
  storm: recurring('blackoutGapMs', (span) => [drawCrash(span, span.machines, 'power')]),
}

export const pause: Kind<'pause'> = {
  ...lasting('pause', 'pauseMs', 'pauseGapMs', MINUTE_MS),
  swarm: (random) => ({ pauseMs: random.between(100, 120_000) }),
  needsNode: true,
  cause: ({ machines }, context) => machines.map((name) => pauseNode(name, 'stop', context)),
  describe: (_, { who, was, lasts }) => `${who} ${was} paused ${lasts}`,
  sparedBy: () => ['pause'],
}

/** A quarter of the processes pause repeatedly for a short time. */
export const stutter: Kind<'stutter'> = {
  limits: { stutterMs: { min: 1, max: MINUTE_MS, usual: 500 }, stutterGapMs: GAP },
  implies: ({ stutterMs }) => ({ stutterGapMs: 1_000 + stutterMs }),
  swarm: (random) => ({
    stutterMs: random.chance(0.5) ? random.between(10, 500) : random.between(1_000, 10_000),
  }),
  storm(span) {
    const { stutterMs } = span.faults
    if (stutterMs <= 0) return []
    const draw = recurring('stutterGapMs', ({ machines, random, at }) => [
      { kind: 'stutter', at, ms: random.between(Math.min(10, stutterMs), stutterMs), machines },
    ])
    const all = span.random.fork('stutter').shuffle([...span.machines.entries()])
    return all
      .slice(0, Math.ceil(all.length / 4))
      .flatMap(([index, name]) => draw({ ...span, name: `stutter of ${index}`, machines: [name] }))
  },
  cause: ({ machines }, context) => machines.map((name) => pauseNode(name, 'stop', context)),
  describe: (_, { who, was, lasts }) => `${who} ${was} paused ${lasts}`,
  sparedBy: () => ['pause'],
}

export const sleep: Kind<'sleep'> = {
  ...lasting('sleep', 'sleepMs', 'sleepGapMs', MINUTE_MS),
  needsNode: true,
  cause: ({ machines }, context) => machines.map((name) => pauseNode(name, 'suspend', context)),
  describe: (_, { who, lasts }) => `${who} slept ${lasts}`,
  sparedBy: () => ['pause'],
}

function pauseNode(
  machine: string,
  by: 'stop' | 'suspend',
  context: FaultContext,
): Repair | undefined {
  const { simulation, target } = context
  const lyre = target.nodeOf(machine)
  if (lyre === undefined) return undefined
  const node = simulation.node(lyre)
  if (node.state !== 'running') return undefined
  if (target.pause !== undefined) return target.pause(machine, by)
  simulation.pause(lyre, { by })
  return () => {
    if (node.state === 'asleep') simulation.resume(lyre)
  }
}

export const machine: ScheduledKind<'machine'> = {
  fields: { settings: checkSettings(resolveMachine) },
  cause: addLayer,
  describe({ settings }, { who, lasts }) {
    const { driftPpm: ppm, powerSaveMs: ms, descriptorsMax, syncMs, firewall } = settings
    const what = describeSettings(settings, [
      ppm !== undefined && `had a clock that ran ${Math.abs(ppm)} ppm ${ppm < 0 ? 'slow' : 'fast'}`,
      ms !== undefined && `got datagrams only every ${describeLength(ms)} to save power`,
      descriptorsMax !== undefined && `could open only ${descriptorsMax} sockets`,
      syncMs !== undefined && `needed ${describeLength(syncMs)} for each sync of the disk`,
      firewall === true && 'could not be dialled through a firewall',
    ])
    return `${who} ${what} ${lasts}`
  },
  sparedBy({ settings }) {
    if ('syncMs' in settings) return ['disk']
    return ['driftPpm' in settings ? 'clock' : 'network']
  },
}

/** Gives some machines these settings for a whole span. */
export function onMachines(
  { at, ms }: KindSpan,
  machines: readonly string[],
  settings: Partial<MachineSettings>,
): Schedule {
  return machines.length > 0 ? [{ kind: 'machine', at, ms, machines, settings }] : []
}

export const descriptors: NamedKind = {
  limits: { descriptorsMax: { min: 1, max: 1_000_000, isWhole: true, usual: 12 } },
  swarm: (random) => ({ descriptorsMax: random.between(3, 40) }),
  storm: (span) => onMachines(span, span.machines, span.own),
}

/** This fault is not scheduled: application-faults.ts injects it. */
export const throws: NamedKind = {
  limits: { throws: { ...SHARE, usual: 0.1 } },
  swarm: (random) => ({ throws: random.between(1, 50) / 100 }),
}

/** This fault is not scheduled: application-faults.ts injects it. */
export const reader: NamedKind = {
  limits: { readers: READERS },
  swarm(random) {
    const kinds = READERS.filter(() => random.chance(0.6))
    return { readers: kinds.length > 0 ? kinds : READERS }
  },
}
