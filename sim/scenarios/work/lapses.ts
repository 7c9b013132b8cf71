// Finds the lines that have worked, and then fail until the end of their run although no fault is
// active any more.

import type { Suspicion } from './types.ts'

/** So many failures in a row are a lapse, if the last one has no fault. */
const FAILURES_MIN = 3

/** A line that calls or requests, in one copy of its program. */
export interface Caller extends Pick<Suspicion, 'program' | 'site'> {
  readonly copyName: string
  /** It is the same for all copies and runs. */
  readonly key: string
}

interface Failure {
  /** What has failed and why, for a warning. */
  readonly text: string
  /** Whether a fault, a mock, a missing right or a program that is left out explains it. */
  readonly isExcused: boolean
}

/** The failures of a caller since its last success. */
interface Streak {
  readonly caller: Caller
  count: number
  last?: Failure
}

/** The lapses of one run. */
export class Lapses {
  readonly #streaks = new Map<string, Streak>()
  readonly #proofs = new Set<string>()

  /** A line that has come back from a lapse may only be unreliable. */
  get proofs(): string[] {
    return [...this.#proofs]
  }

  get suspicions(): Suspicion[] {
    return [...this.#streaks.values()].filter(isLapse).map(({ caller, count, last }) => {
      const { copyName, program, site } = caller
      const text = `${copyName} no longer succeeds with ${last?.text}`
      const facts = { program, site, text, count, isEvident: true, isError: false }
      return { kind: 'stopped', ...facts, refutedBy: [proofOf(caller)] }
    })
  }

  noteSuccess(caller: Caller): void {
    const streak = this.#streaks.get(idOf(caller))
    if (streak && isLapse(streak)) this.#proofs.add(proofOf(caller))
    this.#streaks.set(idOf(caller), { caller, count: 0 })
  }

  noteFailure(caller: Caller, failure: Failure): void {
    const streak = this.#streaks.get(idOf(caller))
    if (streak === undefined) return
    streak.count++
    streak.last = failure
  }
}

function isLapse({ count, last }: Streak): boolean {
  return count >= FAILURES_MIN && last?.isExcused === false
}

function idOf({ copyName, key }: Caller): string {
  return `${copyName} ${key}`
}

function proofOf({ key }: Caller): string {
  return `recovered ${key}`
}
