// Draws how one obvious program is written. Each choice is a form that the guide shows.

import type { LyreOptions } from '../../../src/node/options/options.ts'
import type { Random } from '../../world/random.ts'

export const GROUPS: readonly string[] = ['READINGS', 'COMMANDS']

/** Shouts that a program sends in one loop. */
export interface Burst {
  /** The pause before the loop. */
  readonly pauseMs: number
  readonly count: number
  readonly bytes: number
}

export interface Habits {
  /** When it joins its group and begins to read, relative to `await lyre.start()`. */
  readonly setUp: 'before' | 'after'
  /** How it reads the messages of `group`. */
  readonly reader: 'none' | 'listener' | 'async-listener' | 'loop'
  readonly group: string
  /** How long an async listener or a loop takes for a message. */
  readonly handleMs: number
  /**
   * Where its reader sends each message that has hops left, with the guide's loop. So programs form
   * pipelines and circles.
   */
  readonly relay: 'none' | 'sender' | 'audience'
  /** How often each of its own messages may be passed on. */
  readonly hopCount: number
  /** The group to which it shouts. */
  readonly audience: string
  readonly bursts: readonly Burst[]
  /**
   * The `keepMs` of the value that it sets after each burst, and at its end. Undefined if it sets
   * none.
   */
  readonly keepMs: number | undefined
  /** When it first looks at its peers and their values. Undefined if it never does. */
  readonly lookMs: number | undefined
  /** How long it runs after its last burst. */
  readonly restMs: number
  /** After a signal, its process ends soon after the stop. */
  readonly end: 'stop' | 'signal'
  /** How long its own handler of the signal takes. Undefined if it has none. */
  readonly handlerMs: number | undefined
  /** How long its hook of beforeStop() takes. Undefined if it has none. */
  readonly hookMs: number | undefined
  /** A writer sends nothing but its log, and a viewer follows the logs of its peers. */
  readonly log: 'none' | 'writer' | 'viewer'
  /** Whether it serves calls, or makes one several times a second. Default: neither. */
  readonly calls?: 'serves' | { readonly pauseMs: number; readonly timeoutMs: number }
}

/**
 * @param isBusy whether the run is meant to have readers that fall behind and wait for each other.
 * @param bytesMax of a message.
 */
export function drawHabits(random: Random, isBusy: boolean, bytesMax: number): Habits {
  const drawBurst = (_: unknown, index: number): Burst => ({
    pauseMs: index === 0 ? 0 : random.below(4_000),
    count: random.chance(isBusy ? 0.3 : 0.7) ? 1 : random.between(2, 60),
    bytes: random.chance(0.9) ? random.below(100) : Math.min(bytesMax, random.below(5_000)),
  })

  const relay = random.chance(isBusy ? 0.8 : 0.2)
    ? random.pick(['sender', 'audience'] as const)
    : 'none'
  const habits: Habits = {
    relay,
    hopCount: isBusy ? 2 : random.below(3),
    setUp: random.pick(['before', 'after'] as const),
    reader: random.pick(['none', 'listener', 'async-listener', 'loop', 'loop'] as const),
    group: random.pick(GROUPS),
    handleMs: random.chance(0.5) ? 0 : random.below(30),
    audience: random.pick(GROUPS),
    bursts: Array.from({ length: random.below(6) }, drawBurst),
    keepMs: random.pick([undefined, 0, 60_000]),
    lookMs: random.pick([undefined, 0.1, random.below(100), random.below(5_000)]),
    restMs: relay === 'none' && random.chance(0.5) ? 0 : random.below(30_000),
    // A signal ends a loop that waits for a second.
    end: relay === 'none' && random.chance(0.5) ? 'signal' : 'stop',
    handlerMs: random.pick([undefined, 0, random.below(5_000)]),
    hookMs: random.pick([undefined, 0, random.below(500)]),
    log: random.pick(['none', 'none', 'none', 'viewer', 'viewer', 'writer'] as const),
  }
  if (habits.log !== 'writer') return habits
  return { ...habits, relay: 'none', bursts: [], keepMs: undefined, handlerMs: undefined }
}

/** Makes a program a server or a caller, which runs for long enough to meet an outage. */
export function addCalls(habits: Habits, random: Random): Habits {
  if (habits.log === 'writer') return habits
  const caller = { pauseMs: random.between(200, 1_000), timeoutMs: random.pick([30_000, 60_000]) }
  const calls = random.chance(0.5) ? 'serves' : caller
  return { ...habits, calls, end: 'stop', restMs: random.below(120_000) }
}

/** Small limits, at which a few messages make a reader fall behind. */
export function drawLimits(random: Random): LyreOptions {
  const eventsMax = random.pick([16, 16, 16, 100])
  return { limits: { eventsMax, eventBytesMax: random.pick([2 ** 17, 2 ** 22]) } }
}
