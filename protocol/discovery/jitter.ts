// Random numbers for machines, which have no source of their own. They keep nodes that start together from sending together.

/** Returns a random number from `min` to `max`. */
export type Jitter = (min: number, max: number) => number

/** @param digits hexadecimal digits that differ from node to node, such as the uuid. The last eight count. */
export function createJitter(digits: string): Jitter {
  let seed = Number.parseInt(digits.slice(-8), 16)
  return (min, max) => {
    seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0
    return min + ((max - min) * seed) / 2 ** 32
  }
}
