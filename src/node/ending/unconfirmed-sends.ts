// At the end of a node, the peers that it knows have to confirm the program's last messages and
// values within `lingerMs`. This file tags those sends, waits for the confirmations, and reports
// the peers that did not give one. value-delivery.ts covers peers that the node has not met yet.

import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { UnconfirmedSend } from '../../../protocol/peers/last-deliveries.ts'
import type { SendTag } from '../../../protocol/peers/peer/tracked-sends.ts'
import { type CalledMethod, captureSite } from '../../base/call-site.ts'
import type { Waiters } from '../../base/waiters.ts'
import type {
  DeliveryLimits,
  Exit,
  ReportUnsent,
  StopParticipant,
  Unsent,
} from '../lifecycle/stop-participant.ts'

interface SendingNode {
  readonly harmony: Harmony
  readonly waiters: Waiters
  readonly valueDelivery: { readonly liveTag: SendTag | undefined }
}

/**
 * The peer machine reports only the last tracked send to each peer. That may be a value without
 * `keepMs`, whose loss gets no warning if a signal such as SIGINT has ended the process. An earlier
 * lost message would then go unreported. So this class always asks twice: with such values, and
 * without them.
 */
export class UnconfirmedSends implements StopParticipant {
  readonly #node: SendingNode
  readonly #tags = new Map<CalledMethod, SendTag>()
  /** The last call of tagOf(), which saves a lookup for most messages. */
  #lastMethod: CalledMethod | undefined
  #lastTag: SendTag | undefined

  constructor(node: SendingNode) {
    this.#node = node
  }

  /** Whether the program has sent a message itself, and not only through a part of Lyre. */
  get hasProgramSent(): boolean {
    return this.#tags.size > 0
  }

  /**
   * The tag for all messages that the program sends with this method. It points at the first call,
   * because capturing the stack of each call would take longer than sending the message.
   */
  tagOf(method: CalledMethod): SendTag | undefined {
    if (method === this.#lastMethod) return this.#lastTag
    if (!this.#tags.has(method))
      this.#tags.set(method, { what: 'its last message', site: captureSite(method) })
    this.#lastMethod = method
    this.#lastTag = this.#tags.get(method)
    return this.#lastTag
  }

  deliver(limits: DeliveryLimits, report: ReportUnsent): Promise<void> | undefined {
    const { harmony, waiters, valueDelivery } = this.#node
    const { lastDeliveries } = harmony
    const unconfirmed = lastDeliveries.watchUnconfirmed()
    if (unconfirmed().length === 0) return undefined

    const withoutLiveValues = lastDeliveries.watchUnconfirmed(valueDelivery.liveTag)
    lastDeliveries.requestConfirmations()
    const poll = (): true | undefined => unconfirmed().length === 0 || undefined
    const giveUp = (): void => {
      if (!limits.signal?.aborted)
        report(this.#describe([...withoutLiveValues(), ...unconfirmed()]))
    }
    return waiters.wait(limits, { poll, late: () => '' }).then(() => {}, giveUp)
  }

  exit({ isFlushed, unsent }: Exit): void {
    const { harmony, valueDelivery } = this.#node
    const { lastDeliveries } = harmony
    const withoutLiveValues = lastDeliveries.listUnsent(isFlushed, valueDelivery.liveTag)
    unsent.push(...this.#describe([...withoutLiveValues, ...lastDeliveries.listUnsent(isFlushed)]))
  }

  #describe(sends: readonly UnconfirmedSend[]): Unsent[] {
    const { liveTag } = this.#node.valueDelivery
    return sends.map(({ name, tag }) => {
      return { ...tag, peers: [name], endsWithNode: tag === liveTag, isOfProgram: true }
    })
  }
}
