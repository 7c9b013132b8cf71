// The warning `nobody-heard`: a node has had no peer for the time that the option `lonelyAfterMs`
// sets.

import { NEVER } from '../../../protocol/base/time.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { ExitCause } from '../../../protocol/peers/peer/peer-record.ts'
import { createWarning } from '../../base/warn.ts'
import type { Diagnostics } from '../diagnostics/diagnostics.ts'
import { causesOf } from '../diagnostics/findings.ts'
import type { NodePart, PeerChange } from '../node-part.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'

/** What the warning needs of its node. */
interface LonelyNode {
  readonly harmony: Harmony
  readonly settings: { readonly lonelyAfterMs: number }
}

/** Warns once for each period in which the node has no peers. */
export class NoPeersWarning implements NodePart {
  readonly #node: LonelyNode
  readonly #handlers: {
    readonly now: () => number
    readonly diagnostics: () => Diagnostics
    readonly warn: (warning: WarningEvent) => void
  }
  #warnAt = NEVER
  /** Why the last peer exited. Undefined before the first exit. */
  #lastCause: ExitCause | undefined

  constructor(
    node: LonelyNode,
    handlers: {
      readonly now: () => number
      readonly diagnostics: () => Diagnostics
      readonly warn: (warning: WarningEvent) => void
    },
  ) {
    this.#node = node
    this.#handlers = handlers
  }

  start(): void {
    this.#lastCause = undefined
    this.#warnAt = this.#handlers.now() + this.#node.settings.lonelyAfterMs
  }

  stop(): void {
    this.#warnAt = NEVER
  }

  handlePeer(event: PeerChange, now: number): void {
    if (event.type === 'enter') this.#warnAt = NEVER
    if (event.type !== 'exit') return
    this.#lastCause = event.cause
    const { harmony, settings } = this.#node
    if (harmony.peerCount() === 0) this.#warnAt = now + settings.lonelyAfterMs
  }

  pollTimeout(): number {
    return this.#warnAt
  }

  report(now: number): void {
    if (now < this.#warnAt) return
    this.#warnAt = NEVER
    const { harmony, settings } = this.#node
    if (harmony.peerCount() > 0) return
    const causes = causesOf(this.#handlers.diagnostics())
    const [cause] = causes
    const seconds = settings.lonelyAfterMs / 1_000
    const text = `no peers for ${seconds} s${cause === undefined ? '' : `: ${cause.seen}`}`
    const warning = createWarning('nobody-heard', text, causes)
    this.#handlers.warn(
      this.#lastCause === 'goodbye' ? { ...warning, afterGoodbye: true } : warning,
    )
  }
}
