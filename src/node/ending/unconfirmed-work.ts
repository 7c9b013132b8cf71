// The rule of a stop for known peers: they confirm the last messages and values of the program
// within `lingerMs`, or a warning names them.

import type { Harmony } from '../../../protocol/peers/harmony.ts'
import { type CallSite, captureSite } from '../../base/call-site.ts'
import type { Waiters } from '../../base/waiters.ts'
import type {
  DeliveryLimits,
  Exit,
  ReportUnsent,
  StopParticipant,
  Unsent,
} from '../lifecycle/stop-participant.ts'

/** One kind of the program's work. Noting the line of each call would take longer than the call. */
export interface SendCall {
  readonly what: string
  /** The first call of this kind. */
  readonly site: CallSite
}

interface WorkingNode {
  readonly harmony: Harmony
  readonly waiters: Waiters
  readonly valueDelivery: { readonly liveWork: SendCall | undefined }
}

export class UnconfirmedWork implements StopParticipant {
  readonly #node: WorkingNode
  readonly #byMethod = new Map<unknown, SendCall>()
  #lastMethod: unknown
  #lastWork: SendCall | undefined

  constructor(node: WorkingNode) {
    this.#node = node
  }

  /** Whether the program has sent a message itself, and not only through a part of Lyre. */
  get hasProgramSent(): boolean {
    return this.#byMethod.size > 0
  }

  /** @param method the function that the program has called. */
  workOf(method: unknown): SendCall | undefined {
    if (method === this.#lastMethod) return this.#lastWork
    if (!this.#byMethod.has(method))
      this.#byMethod.set(method, { what: 'its last message', site: captureSite(method) })
    this.#lastMethod = method
    this.#lastWork = this.#byMethod.get(method)
    return this.#lastWork
  }

  deliver(limits: DeliveryLimits, report: ReportUnsent): Promise<void> | undefined {
    const { harmony, waiters, valueDelivery } = this.#node
    const unconfirmed = harmony.watchWork()
    if (unconfirmed().length === 0) return undefined

    const lasting = harmony.watchWork(valueDelivery.liveWork)
    const poll = (): true | undefined => unconfirmed().length === 0 || undefined
    const giveUp = (): void => {
      if (!limits.signal?.aborted) report(this.#describe([...lasting(), ...unconfirmed()]))
    }
    return waiters.wait(limits, { poll, late: () => '' }).then(() => {}, giveUp)
  }

  exit({ isFlushed, unsent }: Exit): void {
    const { harmony, valueDelivery } = this.#node
    const lasting = harmony.unsentWork(isFlushed, valueDelivery.liveWork)
    unsent.push(...this.#describe([...lasting, ...harmony.unsentWork(isFlushed)]))
  }

  #describe(left: ReturnType<Harmony['unsentWork']>): Unsent[] {
    const { liveWork } = this.#node.valueDelivery
    return left.map(({ name, work }) => {
      return {
        ...(work as SendCall),
        peers: [name],
        endsWithNode: work === liveWork,
        isOfProgram: true,
      }
    })
  }
}
