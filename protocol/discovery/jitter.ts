// Deterministic pseudo-random numbers for state machines, which have no source of randomness. They
// keep nodes that start together from sending together.

/** Returns a random number from `min` to `max`. */
export type Jitter = (min: number, max: number) => number

/**
 * @param digits hexadecimal digits that differ from node to node, such as the uuid. The last eight
 *   are the seed.
 */
export function createJitter(digits: string): Jitter {
  let state = Number.parseInt(digits.slice(-8), 16)
  return (min, max) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0
    return min + ((max - min) * state) / 2 ** 32
  }
}
