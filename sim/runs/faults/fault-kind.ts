// The interfaces of fault kinds, and helpers that several kinds share. A storm is the part of a run
// with faults.

import type { Random } from '../../world/random.ts'
import type { FaultContext, Repair } from '../fault-target.ts'
import type { Layer } from '../overlapping-fault-settings.ts'
import type { Phrases } from './descriptions.ts'
import type { Faults } from './fault-options.ts'
import type { FaultOf, Schedule, ScheduledFault, SparedFault } from './scheduled-fault.ts'
import { type Check, GAP, HOUR_MS, type Limit } from './value-ranges.ts'

type KindName = ScheduledFault['kind']
type Duration = keyof Faults & `${string}Ms`

/**
 * A kind that a list of faults can name, such as `brownout`. It draws faults of scheduled kinds.
 */
export interface NamedKind {
  /**
   * This kind's fields of `Faults`, each with the range in which runs work and the checker is
   * reliable. `name=value` in a fault list sets the field that has a `usual` value, or else the
   * first field.
   */
  readonly limits: { readonly [Key in keyof Faults]?: Limit }
  /** Returns defaults for this kind's fields that neither the fault list nor `swarm` has set. */
  implies?(faults: Required<Faults>): Partial<Faults>
  /** Draws its settings for swarm testing. Missing if `swarm` never includes this kind. */
  swarm?(random: Random): Partial<Faults>
  /** Whether it needs two machines. */
  readonly needsPeers?: boolean
  /**
   * Draws permanent faults, which last through the recovery period. Like `storm`, it is skipped if
   * all fields of this kind are off.
   */
  always?(span: KindSpan): Schedule
  /** Draws the faults of one storm. */
  storm?(span: KindSpan): Schedule
}

/** A kind that a schedule can contain, such as `links`. */
export interface ScheduledKind<Name extends KindName = KindName> {
  /** Default: 1. */
  readonly machinesMin?: number
  readonly machinesMax?: number
  /** The checks of its own fields, for a schedule from a file. */
  readonly fields?: Readonly<Record<string, Check>>
  /**
   * Whether the fault needs a running node. If so, a workload redirects the fault to the next
   * machine that runs one.
   */
  readonly needsNode?: boolean
  /** Called when the fault is added to a player. */
  prepare?(fault: FaultOf<Name>, context: FaultContext): void
  /** @returns a repair for each effect, and undefined for each machine on which it had none. */
  cause(fault: FaultOf<Name>, context: FaultContext): (Repair | undefined)[]
  /** What happened, such as `store slept for 3.1 s`. */
  describe(fault: FaultOf<Name>, phrases: Phrases): string
  /**
   * Describes the effect on each machine's disk, for the narrator, which learns of the effects on
   * nodes and the network from the history.
   */
  ofDisks?(fault: FaultOf<Name>, nameOf: (machine: string) => string): [string, string][]
  /** Describes the effect on HTTP requests, for the narrator. */
  ofRequests?(fault: FaultOf<Name>, who: string): string
  /** The values of the option `spare` that exempt a machine from this fault. */
  sparedBy(fault: FaultOf<Name>): readonly SparedFault[]
  /**
   * Removes spared machines from the fault. Returns undefined if no fault remains. Default: filters
   * `machines`.
   */
  spare?(
    fault: FaultOf<Name>,
    isHit: (machine: string) => boolean,
    all: readonly string[],
  ): ScheduledFault | undefined
}

/** A kind that both a list of faults and a schedule can name, as most are. */
export type Kind<Name extends KindName> = NamedKind & ScheduledKind<Name>

/** What a kind draws its faults from. */
export interface KindSpan {
  /** The name of the kind. */
  readonly name: string
  readonly faults: Required<Faults>
  /** The subset of `Faults` that belongs to this kind. */
  readonly own: Partial<Faults>
  readonly machines: readonly string[]
  /**
   * Fork this generator under a name unique to the kind, so that removing one kind does not change
   * the faults of the others.
   */
  readonly random: Random
  readonly at: number
  readonly ms: number
}

export const PAIR = { machinesMin: 2, machinesMax: 2 }
export const NO_REPAIR: Repair = () => {}

/**
 * Draws faults at random intervals. All are repaired at the end of the storm, except stalls, which
 * end by themselves.
 * @param draw draws one occurrence. Its span covers the rest of the storm, and has a separate
 *   random generator.
 */
export function recurring(
  gap: Duration,
  draw: (span: KindSpan) => Schedule,
): (span: KindSpan) => Schedule {
  return (span) => {
    const gapMs = span.faults[gap]
    if (gapMs <= 0 || span.machines.length === 0) return []
    const schedule: ScheduledFault[] = []
    const endAt = span.at + span.ms
    const random = span.random.fork(`${span.name} from ${span.at}`)
    const after = (at: number): number => at + 1 + random.exponential(gapMs)
    for (let at = after(span.at); at < endAt; at = after(at)) {
      for (const fault of draw({ ...span, random, at, ms: endAt - at })) {
        if (fault.at < endAt) schedule.push(fault.kind === 'stall' ? fault : endBy(fault, endAt))
      }
    }
    return schedule
  }
}

/**
 * Defines a fault kind that hits one machine every 20 s on average. Its value in a fault list is
 * the maximum duration.
 */
export function lasting(kind: KindName, length: Duration, gap: Duration, usual: number): NamedKind {
  const draw = (span: KindSpan) => [{ kind, ...drawOne(span, span.faults[length]) }] as Schedule
  return {
    limits: { [length]: { min: 100, max: HOUR_MS, usual }, [gap]: GAP },
    implies: (faults) => ({ [gap]: faults[length] && 20_000 }),
    storm: recurring(gap, draw),
  }
}

export function endBy(fault: ScheduledFault, endAt: number): ScheduledFault {
  return { ...fault, ms: Math.min(fault.ms, endAt - fault.at) }
}

/** Draws a machine to hit, and a duration from 100 ms to `msMax`. */
export function drawOne(span: KindSpan, msMax: number): Omit<ScheduledFault, 'kind'> {
  const { random, at } = span
  const machines = [random.pick(span.machines)]
  return { at, ms: random.between(100, Math.max(100, msMax)), machines }
}

export function drawPair({ machines, random }: KindSpan): string[] {
  return random.shuffle(machines).slice(0, 2)
}

/** Injects a fault that only changes settings, such as those of links or machines. */
export function addLayer(fault: Layer, context: FaultContext): Repair[] {
  return [context.layers.add(fault)]
}

/** Validates settings with the same function that the simulation uses for them. */
export function checkSettings(resolve: (settings: object) => unknown): Check {
  return (value) => {
    if (typeof value !== 'object' || value === null) return 'an object'
    try {
      resolve(value)
      return undefined
    } catch (error) {
      return `valid (${(error as Error).message})`
    }
  }
}
