// The rule of a stop for known peers: they confirm the last messages and values of the program
// within `lingerMs`, or a warning names them.

import type { Harmony } from '../../../protocol/peers/harmony.ts'
import { type CallSite, captureSite } from '../../base/call-site.ts'
import type { Waiters } from '../../base/waiters.ts'
import { listNames } from '../../base/wording.ts'
import type { DeliveryLimits, Exit, StopParticipant } from '../lifecycle/stop-participant.ts'
import { isOwnCall, type Mistakes } from '../mistakes/mistakes.ts'
import { describeUnconfirmed } from './unsent-work.ts'

/** One kind of the program's work. Noting the line of each call would take longer than the call. */
export interface Work {
  readonly what: string
  /** The first call of this kind. */
  readonly site: CallSite
}

interface WorkingNode {
  readonly harmony: Harmony
  readonly waiters: Waiters
  readonly mistakes: Mistakes
  readonly valueDelivery: { ignoredWork(isSignalled: boolean): Work | undefined }
}

export class UnconfirmedWork implements StopParticipant {
  readonly #node: WorkingNode
  readonly #byMethod = new Map<unknown, Work | undefined>()
  #lastMethod: unknown
  #lastWork: Work | undefined

  constructor(node: WorkingNode) {
    this.#node = node
  }

  /** Whether the program has sent a message itself, and not only through a part of Lyre. */
  get hasProgramSent(): boolean {
    return [...this.#byMethod.values()].some((work) => work !== undefined)
  }

  /**
   * @param method the function that runs now.
   * @returns undefined if Lyre itself has called it.
   */
  workOf(method: unknown): Work | undefined {
    if (method === this.#lastMethod) return this.#lastWork
    if (!this.#byMethod.has(method)) {
      const site = captureSite(method)
      this.#byMethod.set(method, isOwnCall(site) ? undefined : { what: 'its last message', site })
    }
    this.#lastMethod = method
    this.#lastWork = this.#byMethod.get(method)
    return this.#lastWork
  }

  deliver(limits: DeliveryLimits): Promise<void> | undefined {
    const { harmony, waiters, mistakes, valueDelivery } = this.#node
    const unconfirmed = harmony.watchWork()
    if (unconfirmed().length === 0) return undefined

    const important = harmony.watchWork(valueDelivery.ignoredWork(limits.isSignalled))
    const poll = (): true | undefined => unconfirmed().length === 0 || undefined
    const report = (): void => {
      const left = important()
      const work = left[0]?.work as Work | undefined
      if (work === undefined || limits.signal?.aborted) return
      const names = left.map(({ name }) => name)
      mistakes.warn('work-unsent', describeUnconfirmed(work.what, names), work.site)
    }
    return waiters.wait(limits, { poll, late: () => '' }).then(() => {}, report)
  }

  exit({ isFlushed, isSignalled, unsent }: Exit): void {
    const { harmony, valueDelivery } = this.#node
    const left = harmony.unsentWork(isFlushed, valueDelivery.ignoredWork(isSignalled))
    const work = left[0]?.work as Work | undefined
    if (work === undefined) return
    const names = left.map(({ name }) => name)
    unsent.push({ what: `${work.what} to ${listNames(names)}`, site: work.site })
  }
}
