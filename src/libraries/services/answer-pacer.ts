// Keeps a window for each caller that sends receipts, and lets answers wait for it.
// Spec: calls.md 9.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { AnswerWindow } from '../../../protocol/services/answer-window.ts'
import { bytesOf, encodeCallMessage, SMALL_CALL_BYTES } from '../../../protocol/services/calls.ts'
import type { Frames } from '../../../protocol/zre/zre.ts'
import type { Channel, NodeClock } from '../kit.ts'

interface PacedCaller {
  readonly window: AnswerWindow
  readonly waiting: Set<() => void>
}

export class AnswerPacer {
  readonly #channel: Channel
  readonly #clock: NodeClock
  readonly #callers = new Map<Uuid, PacedCaller>()

  constructor(channel: Channel, clock: NodeClock) {
    this.#channel = channel
    this.#clock = clock
  }

  add(uuid: Uuid): void {
    if (this.#callers.has(uuid)) return
    const window = new AnswerWindow(() =>
      this.#channel.send(uuid, encodeCallMessage({ type: 'echo', id: 0 })),
    )
    this.#callers.set(uuid, { window, waiting: new Set() })
  }

  isFull(uuid: Uuid): boolean {
    return this.#callers.get(uuid)?.window.isFull === true
  }

  isOverloaded(uuid: Uuid): boolean {
    const window = this.#callers.get(uuid)?.window
    return window?.isFull === true && window.isOverloaded(this.#clock.now())
  }

  /** Resolves at the caller's next receipt or its exit, or when the signal is aborted. */
  wait(uuid: Uuid, signal: AbortSignal): Promise<void> {
    const { waiting } = this.#callers.get(uuid) as PacedCaller
    return new Promise((resolve) => {
      const wake = (): void => {
        waiting.delete(wake)
        signal.removeEventListener('abort', wake)
        resolve()
      }
      waiting.add(wake)
      signal.addEventListener('abort', wake)
    })
  }

  handleSent(uuid: Uuid, content: Frames): void {
    const bytes = bytesOf(content)
    if (bytes > SMALL_CALL_BYTES)
      this.#callers.get(uuid)?.window.handleSent(bytes, this.#clock.now())
  }

  handleReceipt(uuid: Uuid): void {
    this.#callers.get(uuid)?.window.handleReceipt(this.#clock.now())
    this.#wake(uuid)
  }

  handleExit(uuid: Uuid): void {
    this.#wake(uuid)
    this.#callers.delete(uuid)
  }

  #wake(uuid: Uuid): void {
    for (const wake of this.#callers.get(uuid)?.waiting ?? []) wake()
  }
}
