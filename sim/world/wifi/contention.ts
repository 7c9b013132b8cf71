// The mean cost of contention for the WiFi channel, per successful frame. The formulas are those of
// Bianchi, IEEE JSAC 18(3), 2000. They use no functions of Math, because engines may round these
// differently.

/**
 * The contention window: a sender backs off for fewer slots than this before a frame. Each
 * collision doubles it, up to six times.
 */
const WINDOW_SLOTS = 16
const DOUBLINGS_MAX = 6
const BISECTIONS = 40

/** The mean cost of one frame that gets through. */
export interface Contention {
  /**
   * Idle backoff slots. All senders count them down at the same time, so a lone sender has the
   * most: 7.5.
   */
  readonly idleSlots: number
  /** Attempts in which several senders began in the same slot. */
  readonly collisions: number
}

const known: Contention[] = []

/** The cost while this many senders have something to send. */
export function contentionOf(senders: number): Contention {
  known[senders] ??= solve(senders)
  return known[senders]
}

/**
 * Solves by bisection for the probability that a sender transmits in a slot. It is a fixed point:
 * collisions lower the attempt rate.
 */
function solve(senders: number): Contention {
  let low = 0
  let high = 1
  for (let step = 0; step < BISECTIONS; step++) {
    const middle = (low + high) / 2
    if (attemptChance(1 - power(1 - middle, senders - 1)) > middle) low = middle
    else high = middle
  }
  const silent = power(1 - high, senders)
  const alone = senders * high * power(1 - high, senders - 1)
  return { idleSlots: silent / alone, collisions: Math.max(0, (1 - silent) / alone - 1) }
}

/** The probability that a sender begins in a slot, if this share of its frames collides. */
function attemptChance(collides: number): number {
  let growth = 0
  for (let count = 0; count < DOUBLINGS_MAX; count++) growth += power(2 * collides, count)
  return 2 / (1 + WINDOW_SLOTS * (1 + collides * growth))
}

function power(base: number, exponent: number): number {
  let result = 1
  for (let count = 0; count < exponent; count++) result *= base
  return result
}
