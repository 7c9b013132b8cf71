// The seed after which a sweep searches for late work. The main thread needs it too.

/** The search is the same for all seeds, so a sweep makes it at its first such seed. */
const SEEDS = { first: 50, period: 100 }

/** Whether a sweep searches for late work after this seed has passed. */
export function isSeedOfLateWork(seed: number): boolean {
  return seed % SEEDS.period === SEEDS.first
}

/** Whether a sweep that began at `firstSeed` has made its search before this seed. */
export function hasSearchedLateWork(seed: number, firstSeed: number): boolean {
  return seed - firstSeed >= SEEDS.period
}
