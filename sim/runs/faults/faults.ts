// The faults of a run as plain numbers. They come from a list such as `loss=0.1,burst=3s,partition=halves,pause`, or from a seed.
// Each kind has its own random numbers, so that removing one does not change the others. draw.ts makes a schedule of them. A swarm
// omits half of the kinds, because many faults at once can hide problems that a few alone would show.

import { refuseUnknownOptions } from '../../../src/base/unknown-options.ts'
import { UsageError } from '../../../src/errors.ts'
import { splitList } from '../../../src/node/text-options.ts'
import type { Random } from '../../world/random.ts'
import { drawEveryday } from './everyday.ts'
import type { NamedKind } from './kind.ts'
import { NAMED_KINDS } from './kinds.ts'
import { expectedOf, type Limit, offOf, readValue } from './values.ts'

/**
 * How a partition divides the machines. `halves`: in two halves. `coin`: at random. `isolate`: one machine from the others.
 * `bridge`: in halves with one machine that reaches both. `oneway`: in one direction only.
 */
export type PartitionShape = 'halves' | 'coin' | 'isolate' | 'bridge' | 'oneway'

/** How a node crashes. `power`: its machine loses power. `kill`: only the process ends, and the system closes its connections. */
export type CrashKind = 'power' | 'kill'

/**
 * What happens to a request of fetch(). `outage`: it reaches no server. `delay`: it and its answer are late. `503`: it gets that status,
 * and is not carried out. `lost`: it is carried out, but its answer is lost.
 */
export type FetchFault = 'outage' | 'delay' | '503' | 'lost'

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
  /** Larger packets of connections vanish. */
  readonly packetBytesMax?: number
  /** Each new connection breaks after this many bytes. */
  readonly connectionBytesMax?: number
  /** How much longer a sync takes on half of the machines. */
  readonly syncMs?: number
  /** What happens to the requests of programs that have the option `fetch`. */
  readonly fetches?: readonly FetchFault[]
  readonly fetchGapMs?: number
}

const KINDS = [...NAMED_KINDS.values()]
const LIMITS = new Map(KINDS.flatMap(({ limits }) => Object.entries(limits)))

/** No faults. */
export const NO_FAULTS: Faults = Object.assign({}, ...KINDS.map(without))

/** The faults of a scenario that names none, for readFaults(). everyday.ts draws them. */
export const SCENARIO_FAULTS = 'everyday'

/** The names of all faults, for readFaults(). */
export const FAULT_KINDS: readonly string[] = [...NAMED_KINDS.keys()]

/**
 * Reads a list of faults with or without values, such as `loss=0.1,burst=3s,pause`. `none` is no fault, `swarm` a random
 * choice that tests Lyre, and `everyday` one that tests programs.
 * Later entries win, and `=0` removes a fault: `swarm,crash=0,loss=0.3`. Durations are `250ms`, `3s`, `1m`, `1h`.
 * @throws UsageError if a name or a value is wrong.
 */
export function readFaults(line: string, random: Random): Faults {
  let faults = NO_FAULTS
  for (const word of splitList(line)) faults = { ...faults, ...readWord(word, random) }
  return faults
}

function readWord(word: string, random: Random): Partial<Faults> {
  if (word === '' || word === 'none') return {}
  if (word === 'swarm') return drawSwarm(random)
  if (word === SCENARIO_FAULTS) return drawEveryday(random.fork(word))
  const [name = '', ...rest] = word.split('=')
  const kind = NAMED_KINDS.get(name)
  if (kind === undefined) {
    throw new UsageError(
      `there is no fault ${name}; there are swarm, none, ${FAULT_KINDS.join(', ')}, ${SCENARIO_FAULTS}`,
    )
  }
  const value = rest.length > 0 ? rest.join('=') : undefined
  if (value === '0') return without(kind)
  const fields = Object.entries(kind.limits)
  const field = fields.find(([, limit]) => Object(limit).usual) ?? (fields[0] as [string, Limit])
  return withImplied(kind, { [field[0]]: readValue(name, value, field) })
}

/** Draws the faults of a swarm, each with a probability of one half. */
function drawSwarm(random: Random): Partial<Faults> {
  const all = [...NAMED_KINDS].map(([name, kind]) => {
    if (kind.swarm === undefined) return {}
    const stream = random.fork(name)
    return stream.chance(0.5) ? withImplied(kind, kind.swarm(stream)) : without(kind)
  })
  return Object.assign({}, ...all)
}

function withImplied(kind: NamedKind, given: Partial<Faults>): Partial<Faults> {
  return { ...kind.implies?.(given as Required<Faults>), ...given }
}

function without({ limits }: NamedKind): Partial<Faults> {
  return Object.fromEntries(Object.entries(limits).map(([key, limit]) => [key, offOf(limit)]))
}

/**
 * Checks faults that come from a file.
 * @throws UsageError if a fault is wrong.
 */
export function checkFaults(given: unknown): asserts given is Partial<Faults> {
  if (typeof given !== 'object' || given === null || Array.isArray(given)) {
    throw new UsageError('faults has to be an object')
  }
  refuseUnknownOptions('faults', given, NO_FAULTS)
  for (const [key, value] of Object.entries(given)) {
    const right = expectedOf(LIMITS.get(key) as Limit, value)
    if (right === undefined) continue
    throw new UsageError(`faults.${key} has to be ${right}, not ${JSON.stringify(value)}`)
  }
}
