// Keeps the messages of a program from overflowing the queue of a peer that is not to blame. The
// peer machine decides. This file adds the turns of the event loop, and tells the program.
// Spec: harmony.md 7.17.

import type { Uuid } from '../../protocol/base/bytes.ts'
import { listFirst } from '../../protocol/base/short-lists.ts'
import type { Peer } from '../../protocol/peers/peer/peer-record.ts'
import type { Frames } from '../../protocol/zre/zre.ts'
import { BurstError } from './burst-error.ts'
import type { Warnings } from './warnings/warnings.ts'
import type { NodeContext } from './wiring/node-context.ts'

const NAMED_MAX = 5
const ADVICE =
  "Await drained() whenever congested() is true, or give the group the overflow policy 'keep-latest'"

export class BurstGuard {
  readonly #node: NodeContext
  readonly #warnings: Warnings
  /** The peers whose queues were congested before this turn. Undefined until a message waits. */
  #congestedBefore: readonly Uuid[] | undefined
  /** The refused messages of this run. */
  #refusedCount = 0
  /** The recipients of the last one. */
  #recipients: readonly Peer[] = []

  constructor(node: NodeContext, warnings: Warnings) {
    this.#node = node
    this.#warnings = warnings
  }

  /**
   * Call it before a message of the program, if any messages wait.
   * @returns false if the message is refused.
   * @throws BurstError if the message would drop a peer that has had no chance to read.
   */
  admit(content: Frames, uuid: Uuid | undefined, group: string | undefined, now: number): boolean {
    const { flow } = this.#node.harmony
    const before = this.#congestedBefore ?? this.#beginTurn(flow.congestedPeers())
    const verdict = flow.admit(content, uuid, group, before, now)
    if (verdict === undefined) return true
    if (verdict.is === 'burst') {
      throw new BurstError(
        `this message is not sent, because the program has sent more to ${verdict.peer.name} at once than its queue can hold. The earlier messages still arrive. In a loop, await lyre.drained() whenever lyre.congested() is true`,
      )
    }

    if (this.#refusedCount++ === 0) {
      for (const step of ['end', 'exit'] as const)
        this.#node.lifecycle.current.onStop(step, () => this.#warnAtEnd())
    }
    this.#recipients = verdict.recipients
    return false
  }

  /** A message of the program has to wait, and all queues were empty before. */
  handleFirstWaiting(): void {
    if (this.#congestedBefore === undefined) this.#beginTurn([])
  }

  #beginTurn(congested: readonly Uuid[]): readonly Uuid[] {
    const refusedCount = this.#refusedCount
    this.#congestedBefore = congested
    this.#node.host.clock.defer(() => {
      this.#congestedBefore = undefined
      if (this.#refusedCount <= refusedCount) return
      const text = `messages to ${this.#names} are refused, because this program sends more than the link or the peer can take. ${ADVICE}`
      this.#warnings.warn('burst-refused', text, { topic: 'refused' })
    })
    return congested
  }

  #warnAtEnd(): void {
    const count = this.#refusedCount
    if (count === 0) return
    this.#refusedCount = 0

    const messages = count === 1 ? '1 message was' : `${count} messages were`
    const text = `${messages} refused and not sent (burst-refused), most recently to ${this.#names}. ${ADVICE}`
    // Its own topic keeps it from hiding another warning of this stop, or that of the next one.
    const topic = `refused until ${this.#node.host.clock.now()}`
    this.#node.usageWarnings.warn('work-unsent', text, {}, topic)
  }

  get #names(): string {
    return listFirst(
      this.#recipients.map(({ name }) => name),
      NAMED_MAX,
    )
  }
}
