// Draws how one obvious program is written. Each choice is a form that the guide shows.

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
  /** The group to which it shouts. */
  readonly audience: string
  readonly bursts: readonly Burst[]
  /** The `keepMs` of the value that it sets after each burst. Undefined if it sets none. */
  readonly keepMs: number | undefined
  /** How long it runs after its last burst. */
  readonly restMs: number
}

export function drawHabits(random: Random): Habits {
  const drawBurst = (_: unknown, index: number): Burst => ({
    pauseMs: index === 0 ? 0 : random.below(4_000),
    count: random.chance(0.7) ? 1 : random.between(2, 60),
    bytes: random.chance(0.9) ? random.below(100) : random.below(5_000),
  })

  return {
    setUp: random.pick(['before', 'after'] as const),
    reader: random.pick(['none', 'listener', 'async-listener', 'loop', 'loop'] as const),
    group: random.pick(GROUPS),
    handleMs: random.chance(0.5) ? 0 : random.below(30),
    audience: random.pick(GROUPS),
    bursts: Array.from({ length: random.below(6) }, drawBurst),
    keepMs: random.pick([undefined, 0, 60_000]),
    restMs: random.chance(0.5) ? 0 : random.below(30_000),
  }
}
