// The interfaces of fault kinds, and helpers that several kinds share. A storm is the part of a run with faults.

import type { Random } from '../../world/random.ts'
import type { FaultContext, Repair } from '../fault-target.ts'
import type { Layer } from '../overlapping-fault-settings.ts'
import type { Phrases } from './descriptions.ts'
import type { Faults } from './fault-options.ts'
import type { FaultOf, Schedule, ScheduledFault, SparedFault } from './scheduled-fault.ts'
import { type Check, GAP, HOUR_MS, type Limit } from './value-ranges.ts'

type KindName = ScheduledFault['kind']
type Duration = keyof Faults & `${string}Ms`

/** A kind that a list of faults can name, such as `brownout`. It draws faults of scheduled kinds. */
export interface NamedKind {
  /**
   * Its fields of `Faults`, with the values for which a run works and the checker is reliable. The value in a list sets the field
   * that has `usual`, or else the first one.
   */
  readonly limits: { readonly [Key in keyof Faults]?: Limit }
  /** Defaults for the fields that the value in the list, or `swarm`, did not set. */
  implies?(faults: Required<Faults>): Partial<Faults>
  /** Draws its settings for swarm testing. Missing if `swarm` never includes this kind. */
  swarm?(random: Random): Partial<Faults>
  /** Whether it needs two machines. */
  readonly needsPeers?: boolean
  /** Draws faults that also last during the calm. Like `storm`, it is not called if all its fields are off. */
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
  /** Whether it needs a running node. A workload then redirects it to the next machine that has one. */
  readonly needsNode?: boolean
  /** Called when the fault is added to a player. */
  prepare?(fault: FaultOf<Name>, context: FaultContext): void
  /** @returns a repair for each effect, and undefined for each machine on which it had none. */
  cause(fault: FaultOf<Name>, context: FaultContext): (Repair | undefined)[]
  /** What happened, such as `store slept for 3.1 s`. */
  describe(fault: FaultOf<Name>, phrases: Phrases): string
  /** What happens to the disk of each machine, for the narrator. The history has all other effects. */
  ofDisks?(fault: FaultOf<Name>, nameOf: (machine: string) => string): [string, string][]
  /** The values of the option `spare` that exempt a machine from this fault. */
  sparedBy(fault: FaultOf<Name>): readonly SparedFault[]
  /** Restricts the fault to machines that are not spared. Undefined if nothing is left. Default: it hits the rest of `machines`. */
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
  /** The fields of this kind alone. */
  readonly own: Partial<Faults>
  readonly machines: readonly string[]
  /** Fork it under a name that no other kind has, so that removing one kind does not change the others. */
  readonly random: Random
  readonly at: number
  readonly ms: number
}

export const PAIR = { machinesMin: 2, machinesMax: 2 }
export const NO_REPAIR: Repair = () => {}

/**
 * Draws faults at random intervals. All are repaired at the end of the storm, except stalls, which end by themselves.
 * @param draw gets the rest of the storm, and random numbers of its own.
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

/** A kind that hits one machine every 20 s on average. Its value is the longest time for which it lasts. */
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

/** Draws one machine, and a length from 100 ms. */
export function drawOne(span: KindSpan, msMax: number): Omit<ScheduledFault, 'kind'> {
  const { random, at } = span
  const machines = [random.pick(span.machines)]
  return { at, ms: random.between(100, Math.max(100, msMax)), machines }
}

export function drawPair({ machines, random }: KindSpan): string[] {
  return random.shuffle(machines).slice(0, 2)
}

/** Causes a fault that consists of settings. */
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
