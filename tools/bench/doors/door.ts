/** What the cases of `npm run bench -- doors` share. */

import { createRequire } from 'node:module'
import { entryIn } from '../entries.ts'

/** A node with these options meets nobody by itself. */
export const ALONE = { interface: '127.0.0.1', beacon: false, lonelyAfterMs: 0, searchMs: 0 }

const WARM_UP_MS = 400
const MEASURE_MS = 600

/** The `dist/` of a checkout. */
export class Build {
  readonly dist: string

  constructor(dist: string) {
    this.dist = dist
  }

  /** @param name a key of `exports` in package.json, such as `./services`. */
  load<Exports>(name: string): Exports {
    const entry = entryIn(this.dist, name)
    return createRequire(entry)(entry)
  }
}

export interface Trial {
  readonly build: Build
  /** An empty folder, which is removed afterwards. */
  readonly folder: string
  readonly isBaseline: boolean
}

export interface Door {
  readonly name: string
  /** What the case is compared with. */
  readonly baseline: string
  /** @returns the processor time of one operation, in microseconds. */
  measure(trial: Trial): Promise<number>
}

/** The processor time of this process for some work, in microseconds. */
export async function usOf(work: () => unknown): Promise<number> {
  const before = process.cpuUsage()
  await work()
  const { user, system } = process.cpuUsage(before)
  return user + system
}

/**
 * The processor time of an operation that is repeated, once the engine has optimized it.
 * @param batch how many operations follow each other before the event loop gets a turn.
 */
export async function usOfEach(act: () => unknown, batch: number): Promise<number> {
  const repeat = async (ms: number): Promise<number> => {
    let count = 0
    let us = 0
    while (us < ms * 1_000) {
      us += await usOf(async () => {
        await Promise.all(Array.from({ length: batch }, act))
        await new Promise(setImmediate)
      })
      count += batch
    }
    return us / count
  }
  await repeat(WARM_UP_MS)
  return repeat(MEASURE_MS)
}
