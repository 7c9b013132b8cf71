// The faults of a run as plain numbers. They come from a list such as `loss=0.1,burst=3s,partition=halves,pause`, or from a seed.
// Each kind has its own random numbers, so that removing one does not change the others. draw.ts makes a schedule of them. A swarm
// omits half of the kinds, because many faults at once can hide problems that a few alone would show.

import { UsageError } from '../../../src/errors.ts'
import { checkKeys } from '../../options.ts'
import type { Random } from '../../world/random.ts'
import { drawEveryday } from './everyday.ts'

/**
 * How a partition divides the machines. `halves`: in two halves. `coin`: at random. `isolate`: one machine from the others.
 * `bridge`: in halves with one machine that reaches both. `oneway`: in one direction only.
 */
export type PartitionShape = 'halves' | 'coin' | 'isolate' | 'bridge' | 'oneway'

/** How a node crashes. `power`: its machine loses power. `kill`: only the process ends, and the system closes its connections. */
export type CrashKind = 'power' | 'kill'

/** How an application reads a stream of events: with a delay after each, or not at all. */
export type ReaderKind = 'slow' | 'never'

/** The faults of a run, as plain JSON. 0 switches a fault off. Names with `Gap` are mean times between two faults. */
export interface Faults {
  /** Probability that a datagram is lost. */
  readonly loss: number
  /** Mean length of bursts in which all datagrams are lost. */
  readonly burstMs: number
  readonly burstGapMs: number
  /** Probability that a datagram arrives twice. */
  readonly duplicate: number
  /** Probability that a datagram is delayed, so that later ones overtake it. */
  readonly reorder: number
  /** Longest such delay. */
  readonly reorderMs: number
  /** Probability that a datagram has a wrong bit or is cut short. */
  readonly damage: number
  /** Share of pairs of nodes between which broadcasts do not get through. Each direction counts separately. */
  readonly deaf: number
  readonly latencyMs: number
  readonly jitterMs: number
  /** Bytes a second of each connection. 0: no limit. */
  readonly bandwidthBytes: number
  /** Most bytes of a connection that can be on their way or unread. */
  readonly windowBytes: number
  /** Most bytes that arrive in one piece. */
  readonly chunkBytes: number
  /** Longest time for which connections between two nodes deliver nothing. */
  readonly stallMs: number
  readonly stallGapMs: number
  readonly resetGapMs: number
  /** The most bytes that still pass before a connection is reset. */
  readonly resetBytes: number
  readonly partitions: readonly PartitionShape[]
  readonly partitionMs: number
  readonly partitionGapMs: number
  /** Time between swizzles: the links of some nodes break one by one, and come back in another order. */
  readonly swizzleGapMs: number
  /** Longest time for which a process is paused. */
  readonly pauseMs: number
  readonly pauseGapMs: number
  readonly crashes: readonly CrashKind[]
  readonly crashGapMs: number
  /** Mean time until a crashed node is replaced by a new one. */
  readonly downMs: number
  /** Whether the new node has the port of the crashed one. */
  readonly portReuse: boolean
  /** Whether the new node has the uuid of the crashed one. */
  readonly sameUuid: boolean
  /** Time between changes of a machine's address. The node restarts some seconds after each. */
  readonly moveGapMs: number
  /** Largest error of the machines' clocks in parts per million. It also lasts during the calm. */
  readonly driftPpm: number
  /** How many sockets a process may have. 0: no limit. */
  readonly descriptorsMax: number
  /** Longest time for which datagrams to half of the machines are held back, as with WiFi power saving. */
  readonly powerSaveMs: number
  /** Longest of the repeated short pauses of a quarter of the processes. */
  readonly stutterMs: number
  readonly stutterGapMs: number
  /** Probability that an event handler of an application throws. */
  readonly throws: number
  /** How applications read their streams of events. */
  readonly readers: readonly ReaderKind[]
  /** Time between brownouts: the data of a machine no longer gets out, and then its power fails. */
  readonly brownoutGapMs?: number
  /** Time between power failures of all machines. */
  readonly blackoutGapMs?: number
  /** Longest time for which a whole machine sleeps. */
  readonly sleepMs?: number
  readonly sleepGapMs?: number
  /** Largest step of a wall clock, forward or back. */
  readonly clockMs?: number
  readonly clockGapMs?: number
  /** Longest time for which a disk is full. */
  readonly fullMs?: number
  readonly fullGapMs?: number
  /** Longest time for which a disk is read-only. */
  readonly readOnlyMs?: number
  readonly readOnlyGapMs?: number
  /** Time until the next machine is restored from a backup. */
  readonly restoreGapMs?: number
  /** Time until the next machine gets a copy of another's disk. */
  readonly cloneGapMs?: number
  /** Time until the next file on a disk is damaged. */
  readonly corruptGapMs?: number
}

/** No faults. */
export const NO_FAULTS: Faults = {
  loss: 0,
  burstMs: 0,
  burstGapMs: 0,
  duplicate: 0,
  reorder: 0,
  reorderMs: 0,
  damage: 0,
  deaf: 0,
  latencyMs: 0.5,
  jitterMs: 0.2,
  bandwidthBytes: 0,
  windowBytes: 262_144,
  chunkBytes: 65_536,
  stallMs: 0,
  stallGapMs: 0,
  resetGapMs: 0,
  resetBytes: 0,
  partitions: [],
  partitionMs: 0,
  partitionGapMs: 0,
  swizzleGapMs: 0,
  pauseMs: 0,
  pauseGapMs: 0,
  crashes: [],
  crashGapMs: 0,
  downMs: 0,
  portReuse: false,
  sameUuid: false,
  moveGapMs: 0,
  driftPpm: 0,
  descriptorsMax: 0,
  powerSaveMs: 0,
  stutterMs: 0,
  stutterGapMs: 0,
  throws: 0,
  readers: [],
  brownoutGapMs: 0,
  blackoutGapMs: 0,
  sleepMs: 0,
  sleepGapMs: 0,
  clockMs: 0,
  clockGapMs: 0,
  fullMs: 0,
  fullGapMs: 0,
  readOnlyMs: 0,
  readOnlyGapMs: 0,
  restoreGapMs: 0,
  cloneGapMs: 0,
  corruptGapMs: 0,
} satisfies Required<Faults>

const SHAPES: readonly PartitionShape[] = ['halves', 'coin', 'isolate', 'bridge', 'oneway']
const CRASHES: readonly CrashKind[] = ['power', 'kill']
const READERS: readonly ReaderKind[] = ['slow', 'never']

const SECOND_MS = 1_000
const MINUTE_MS = 60_000
const HOUR_MS = 3_600_000
const DAY_MS = 86_400_000

/** The range of a number. 0 is also allowed, and switches the fault off. */
interface Limit {
  readonly min: number
  readonly max: number
  readonly isWhole?: boolean
  readonly isNeeded?: boolean
}

type NumberOf<T> = { [Key in keyof T]: T[Key] extends number ? Key : never }[keyof T]

const SHARE: Limit = { min: 0, max: 1 }
const SHORT_GAP: Limit = { min: 100, max: DAY_MS }
const GAP: Limit = { min: SECOND_MS, max: DAY_MS }
const LENGTH: Limit = { min: 100, max: HOUR_MS }

/** The ranges for which a run works and the judge is reliable. */
const LIMITS: Readonly<Record<NumberOf<Required<Faults>>, Limit>> = {
  loss: SHARE,
  burstMs: { min: 1, max: MINUTE_MS },
  burstGapMs: SHORT_GAP,
  duplicate: SHARE,
  reorder: SHARE,
  // With longer delays, beacons would announce nodes that no longer exist.
  reorderMs: { min: 1, max: 5 * SECOND_MS },
  damage: SHARE,
  deaf: SHARE,
  latencyMs: { min: 0, max: SECOND_MS },
  jitterMs: { min: 0, max: SECOND_MS },
  bandwidthBytes: { min: 1_000, max: 2 ** 30, isWhole: true },
  windowBytes: { min: 1, max: 2 ** 30, isWhole: true, isNeeded: true },
  chunkBytes: { min: 1, max: 2 ** 30, isWhole: true, isNeeded: true },
  // Peers that are silent for longer expire.
  stallMs: { min: 1, max: 30 * SECOND_MS },
  stallGapMs: SHORT_GAP,
  resetGapMs: SHORT_GAP,
  resetBytes: { min: 0, max: 2 ** 30, isWhole: true },
  partitionMs: { min: 1, max: HOUR_MS },
  partitionGapMs: GAP,
  swizzleGapMs: GAP,
  pauseMs: LENGTH,
  pauseGapMs: GAP,
  crashGapMs: GAP,
  downMs: { min: 1, max: HOUR_MS },
  moveGapMs: GAP,
  driftPpm: { min: 1, max: 10_000, isWhole: true },
  descriptorsMax: { min: 1, max: 1_000_000, isWhole: true },
  powerSaveMs: { min: 1, max: MINUTE_MS },
  stutterMs: { min: 1, max: MINUTE_MS },
  stutterGapMs: GAP,
  throws: SHARE,
  brownoutGapMs: GAP,
  blackoutGapMs: GAP,
  sleepMs: LENGTH,
  sleepGapMs: GAP,
  clockMs: { min: 1, max: 1_000_000 * HOUR_MS },
  clockGapMs: GAP,
  fullMs: LENGTH,
  fullGapMs: GAP,
  readOnlyMs: LENGTH,
  readOnlyGapMs: GAP,
  restoreGapMs: GAP,
  cloneGapMs: GAP,
  corruptGapMs: GAP,
}
const WORDS: Readonly<Record<string, readonly string[]>> = {
  partitions: SHAPES,
  crashes: CRASHES,
  readers: READERS,
}

/** One kind of fault: how to read its value, its default, and how a swarm draws it. */
interface FaultKind {
  /** @throws UsageError if the value is wrong. */
  read(value: string | undefined): Partial<Faults>
  /** Missing if swarms leave it out. */
  draw?(random: Random): Partial<Faults>
}

/** By the names that readFaults() accepts. */
const KINDS: Readonly<Record<string, FaultKind>> = {
  loss: {
    read: (value) => ({ loss: share('loss', value, 0.1) }),
    draw: (random) => ({ loss: random.between(1, 50) / 100 }),
  },
  burst: {
    read: (value) => burst(duration('burst', value, { usual: 3_000, ...LIMITS.burstMs })),
    draw: (random) => burst(random.between(200, 10_000)),
  },
  duplicate: {
    read: (value) => ({ duplicate: share('duplicate', value, 0.1) }),
    draw: (random) => ({ duplicate: random.between(1, 50) / 100 }),
  },
  reorder: {
    read: (value) => late(duration('reorder', value, { usual: 1_000, ...LIMITS.reorderMs })),
    draw: (random) => late(random.between(10, 1_000)),
  },
  damage: {
    read: (value) => ({ damage: share('damage', value, 0.01) }),
    draw: (random) => ({ damage: random.between(1, 10) / 1_000 }),
  },
  deaf: {
    read: (value) => ({ deaf: share('deaf', value, 0.1) }),
    draw: (random) => ({ deaf: random.between(5, 30) / 100 }),
  },
  latency: {
    read: (value) => slow(duration('latency', value, { usual: 20, ...LIMITS.latencyMs })),
    draw: (random) => ({
      latencyMs: random.between(0, 300) / 10,
      jitterMs: 0.5 + random.exponential(10_000) / 1_000,
    }),
  },
  bandwidth: {
    read: (value) => ({
      bandwidthBytes: octets('bandwidth', value, { usual: 131_072, ...LIMITS.bandwidthBytes }),
    }),
    draw: (random) => ({ bandwidthBytes: 32_768 << random.between(0, 11) }),
  },
  window: {
    read: (value) => ({
      windowBytes: octets('window', value, { usual: 1_460, ...LIMITS.windowBytes }),
    }),
    draw: (random) => ({ windowBytes: 256 << random.between(0, 10) }),
  },
  split: {
    read: (value) => ({ chunkBytes: octets('split', value, { usual: 1, ...LIMITS.chunkBytes }) }),
    draw: (random) => ({ chunkBytes: random.chance(0.5) ? 1 : random.between(2, 200) }),
  },
  stall: {
    read: (value) => stall(duration('stall', value, { usual: 20_000, ...LIMITS.stallMs })),
    draw: (random) => stall(random.between(500, 20_000)),
  },
  reset: {
    read: (value) => reset(duration('reset', value, { usual: 10_000, ...LIMITS.resetGapMs })),
    draw: (random) => reset(random.between(500, 20_000)),
  },
  partition: {
    read: (value) => partition(list('partition', value, SHAPES), 20_000),
    draw: (random) => {
      const shapes = SHAPES.filter(() => random.chance(0.5))
      const some = shapes.length > 0 ? shapes : [random.pick(SHAPES)]
      return partition(some, random.between(500, 60_000))
    },
  },
  swizzle: {
    read: (value) => ({
      swizzleGapMs: duration('swizzle', value, { usual: 60_000, ...LIMITS.swizzleGapMs }),
    }),
    draw: (random) => ({ swizzleGapMs: random.between(10_000, 60_000) }),
  },
  pause: {
    read: (value) => pause(duration('pause', value, { usual: 60_000, ...LIMITS.pauseMs })),
    draw: (random) => pause(random.between(100, 120_000)),
  },
  crash: {
    read: (value) => crash(list('crash', value, CRASHES), 5_000),
    draw: (random) => {
      const kinds = CRASHES.filter(() => random.chance(0.6))
      return crash(kinds.length > 0 ? kinds : ['kill'], random.between(100, 20_000))
    },
  },
  portreuse: {
    read: (value) => ({ portReuse: bare('portreuse', value) }),
    draw: () => ({ portReuse: true }),
  },
  sameuuid: {
    read: (value) => ({ sameUuid: bare('sameuuid', value) }),
    draw: (random) => ({ sameUuid: random.chance(0.3) }),
  },
  move: {
    read: (value) => ({
      moveGapMs: duration('move', value, { usual: 60_000, ...LIMITS.moveGapMs }),
    }),
    draw: (random) => ({ moveGapMs: random.between(20_000, 120_000) }),
  },
  drift: {
    read: (value) => ({ driftPpm: integer('drift', value, { usual: 500, ...LIMITS.driftPpm }) }),
    draw: (random) => ({ driftPpm: random.between(10, 500) }),
  },
  descriptors: {
    read: (value) => ({
      descriptorsMax: integer('descriptors', value, { usual: 12, ...LIMITS.descriptorsMax }),
    }),
    draw: (random) => ({ descriptorsMax: random.between(3, 40) }),
  },
  powersave: {
    read: (value) => ({
      powerSaveMs: duration('powersave', value, { usual: 1_000, ...LIMITS.powerSaveMs }),
    }),
    draw: (random) => ({ powerSaveMs: random.between(100, 3_000) }),
  },
  stutter: {
    read: (value) => stutter(duration('stutter', value, { usual: 500, ...LIMITS.stutterMs })),
    draw: (random) =>
      stutter(random.chance(0.5) ? random.between(10, 500) : random.between(1_000, 10_000)),
  },
  throws: {
    read: (value) => ({ throws: share('throws', value, 0.1) }),
    draw: (random) => ({ throws: random.between(1, 50) / 100 }),
  },
  reader: {
    read: (value) => ({ readers: list('reader', value, READERS) }),
    draw: (random) => {
      const kinds = READERS.filter(() => random.chance(0.6))
      return { readers: kinds.length > 0 ? kinds : READERS }
    },
  },
  brownout: recurring('brownout', 'brownoutGapMs'),
  blackout: recurring('blackout', 'blackoutGapMs'),
  sleep: sized('sleep', 'sleep', MINUTE_MS),
  clock: sized('clock', 'clock', DAY_MS),
  full: sized('full', 'full', 10_000),
  readonly: sized('readonly', 'readOnly', 10_000),
  restore: recurring('restore', 'restoreGapMs'),
  clone: recurring('clone', 'cloneGapMs'),
  corrupt: recurring('corrupt', 'corruptGapMs'),
}

/** The faults of a scenario that names none, for readFaults(). everyday.ts draws them. */
export const SCENARIO_FAULTS = 'everyday'

/** The names of all faults, for readFaults(). */
export const FAULT_KINDS: readonly string[] = Object.keys(KINDS)

/**
 * Reads a list of faults with or without values, such as `loss=0.1,burst=3s,pause`. `none` is no fault, `swarm` a random
 * choice that tests Lyre, and `everyday` one that tests programs.
 * Later entries win, and `=0` removes a fault: `swarm,crash=0,loss=0.3`. Durations are `250ms`, `3s`, `1m`, `1h`.
 * @throws UsageError if a name or a value is wrong.
 */
export function readFaults(line: string, random: Random): Faults {
  let faults: Faults = NO_FAULTS
  for (const word of line.split(',').map((part) => part.trim())) {
    if (word === '' || word === 'none') continue
    if (word === 'swarm') {
      faults = { ...faults, ...drawSwarm(random) }
      continue
    }
    if (word === SCENARIO_FAULTS) {
      faults = { ...faults, ...drawEveryday(random.fork(word)) }
      continue
    }
    const [name = '', ...rest] = word.split('=')
    const kind = Object.hasOwn(KINDS, name) ? KINDS[name] : undefined
    if (kind === undefined) {
      throw new UsageError(
        `there is no fault ${name}; there are swarm, none, ${FAULT_KINDS.join(', ')}, ${SCENARIO_FAULTS}`,
      )
    }
    const value = rest.length > 0 ? rest.join('=') : undefined
    faults = { ...faults, ...(value === '0' ? without(kind) : kind.read(value)) }
  }
  return faults
}

/** Draws the faults of a swarm, each with a probability of one half. */
function drawSwarm(random: Random): Partial<Faults> {
  let faults: Partial<Faults> = {}
  for (const [name, kind] of Object.entries(KINDS)) {
    if (kind.draw === undefined) continue
    const stream = random.fork(name)
    faults = { ...faults, ...(stream.chance(0.5) ? kind.draw(stream) : without(kind)) }
  }
  return faults
}

/**
 * Checks faults that come from a file.
 * @throws UsageError if a fault is wrong.
 */
export function checkFaults(given: unknown): asserts given is Partial<Faults> {
  if (typeof given !== 'object' || given === null || Array.isArray(given)) {
    throw new UsageError('faults has to be an object')
  }
  checkKeys('faults', given, Object.keys(NO_FAULTS))
  for (const [key, value] of Object.entries(given)) {
    const right = expectedOf(key, value)
    if (right === undefined) continue
    throw new UsageError(`faults.${key} has to be ${right}, not ${JSON.stringify(value)}`)
  }
}

/** Describes the value that a fault should have. Undefined if the value is right. */
function expectedOf(key: string, value: unknown): string | undefined {
  const words = WORDS[key]
  if (words !== undefined) {
    const isList = Array.isArray(value) && value.every((word) => words.includes(word))
    return isList ? undefined : `a list of some of ${words.join(', ')}`
  }
  const limit = (LIMITS as Readonly<Record<string, Limit>>)[key]
  if (limit === undefined) return typeof value === 'boolean' ? undefined : 'a boolean'
  const { min, max, isWhole = false, isNeeded = false } = limit
  if (value === 0 && !isNeeded) return undefined
  const isNumber = typeof value === 'number' && value >= min && value <= max
  if (isNumber && (!isWhole || Number.isInteger(value))) return undefined
  const kind = isWhole ? 'an integer' : 'a number'
  return `${kind} from ${min} to ${max}${isNeeded || min === 0 ? '' : ', or 0'}`
}

function without(kind: FaultKind): Partial<Faults> {
  const keys = Object.keys(kind.read(undefined)) as (keyof Faults)[]
  return Object.fromEntries(keys.map((key) => [key, NO_FAULTS[key]]))
}

/** A kind whose value is the mean time between two faults. */
function recurring(name: string, key: `${string}GapMs` & keyof Faults): FaultKind {
  return { read: (value) => ({ [key]: duration(name, value, { usual: MINUTE_MS, ...GAP }) }) }
}

/** A kind whose value is the size of the largest fault. */
function sized(
  name: string,
  key: 'sleep' | 'clock' | 'full' | 'readOnly',
  usual: number,
): FaultKind {
  return {
    read: (value) => {
      const ms = duration(name, value, { usual, ...LIMITS[`${key}Ms`] })
      return { [`${key}Ms`]: ms, [`${key}GapMs`]: ms > 0 ? 20_000 : 0 }
    },
  }
}

function burst(burstMs: number): Partial<Faults> {
  return { burstMs, burstGapMs: 10_000 + 5 * burstMs }
}

function late(reorderMs: number): Partial<Faults> {
  return { reorder: 0.1, reorderMs }
}

function slow(latencyMs: number): Partial<Faults> {
  return { latencyMs, jitterMs: latencyMs / 4 }
}

function stall(stallMs: number): Partial<Faults> {
  return { stallMs, stallGapMs: stallMs > 0 ? 5_000 : 0 }
}

function reset(resetGapMs: number): Partial<Faults> {
  return { resetGapMs, resetBytes: 4_096 }
}

function partition(partitions: readonly PartitionShape[], partitionMs: number): Partial<Faults> {
  return { partitions, partitionMs, partitionGapMs: 30_000 }
}

function pause(pauseMs: number): Partial<Faults> {
  return { pauseMs, pauseGapMs: pauseMs > 0 ? 20_000 : 0 }
}

function crash(crashes: readonly CrashKind[], downMs: number): Partial<Faults> {
  return { crashes, crashGapMs: 10_000, downMs }
}

function stutter(stutterMs: number): Partial<Faults> {
  return { stutterMs, stutterGapMs: 1_000 + stutterMs }
}

const MILLISECONDS: Readonly<Record<string, number>> = {
  ms: 1,
  s: SECOND_MS,
  m: MINUTE_MS,
  h: HOUR_MS,
}

/** A kind of fault whose value is a limit. */
interface Usual extends Limit {
  readonly usual: number
}

function duration(name: string, value: string | undefined, { usual, min, max }: Usual): number {
  if (value === undefined) return usual
  const [, digits, unit = 'ms'] = /^(\d+(?:\.\d+)?)(ms|s|m|h)?$/.exec(value) ?? []
  const exactMs = Number(digits ?? Number.NaN) * (MILLISECONDS[unit] as number)
  const ms = Math.round(exactMs)
  if (exactMs === 0 || (ms >= min && ms <= max)) return ms
  const range = `from ${spoken(min)} to ${spoken(max)}`
  throw new UsageError(
    `${name} takes a duration ${range}, or 0, such as ${spoken(usual)}, not ${value}`,
  )
}

/** Writes a duration in the largest unit that needs no decimals. */
function spoken(ms: number): string {
  const units = Object.entries(MILLISECONDS).filter(
    ([, unitMs]) => ms >= unitMs && ms % unitMs === 0,
  )
  const [unit, unitMs] = units.at(-1) ?? ['ms', 1]
  return `${ms / unitMs}${unit}`
}

function share(name: string, value: string | undefined, usual: number): number {
  const number = value === undefined ? usual : Number(value)
  if (number >= 0 && number <= 1 && value !== '') return number
  throw new UsageError(`${name} takes a share from 0 to 1, such as ${usual}, not ${value}`)
}

function octets(name: string, value: string | undefined, usual: Usual): number {
  return whole(name, value, { ...usual, what: 'a number of bytes' })
}

function integer(name: string, value: string | undefined, usual: Usual): number {
  return whole(name, value, { ...usual, what: 'an integer' })
}

function whole(
  name: string,
  value: string | undefined,
  { usual, min, max, what }: Usual & { readonly what: string },
): number {
  const number = value === undefined ? usual : Number(value)
  if (Number.isInteger(number) && number >= min && number <= max) return number
  throw new UsageError(
    `${name} takes ${what} from ${min} to ${max}, such as ${usual}, not ${value}`,
  )
}

function bare(name: string, value: string | undefined): boolean {
  if (value === undefined) return true
  throw new UsageError(`${name} takes no value, or 0, not ${value}`)
}

function list<Word extends string>(
  name: string,
  value: string | undefined,
  words: readonly Word[],
): readonly Word[] {
  if (value === undefined) return words
  const given = value.split('+')
  for (const word of given) {
    if (words.includes(word as Word)) continue
    throw new UsageError(`${name} takes some of ${words.join('+')}, not ${word}`)
  }
  return given as Word[]
}
