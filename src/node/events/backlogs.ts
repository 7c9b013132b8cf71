// The messages that a node has received and its program has not handled yet. If there are too many,
// the node tells their senders. It keeps reading, because the program may await the answer to a
// call.
// Spec: links.md 8.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Warnings } from '../warnings/warnings.ts'
import type { Backlog, BacklogWatcher } from './backlog.ts'

const STUCK_MS = 30_000

const STUCK =
  'this program has handled none of its waiting messages for 30 s, so their senders no longer wait for it: give each wait in its listeners and in its loops over events() a time limit'

interface BacklogsNode {
  readonly warnings: Warnings
  now(): number
  reportBehind(sender: Uuid): void
  reportCaughtUp(): void
}

/** The readers of one node that are behind. */
export class Backlogs implements BacklogWatcher {
  readonly #node: BacklogsNode
  /** Those that slow their senders, each with the time of its last progress. */
  readonly #behind = new Map<Backlog, number>()
  /** Those that handle nothing, and so no longer slow anybody. */
  readonly #stuck = new Set<Backlog>()

  constructor(node: BacklogsNode) {
    this.#node = node
  }

  handleMessage(backlog: Backlog, sender: Uuid, isLong: boolean): void {
    if (!this.#behind.has(backlog)) {
      if (!isLong || this.#stuck.has(backlog)) return
      this.#behind.set(backlog, this.#node.now())
    }
    this.#node.reportBehind(sender)
  }

  handleProgress(backlog: Backlog): void {
    if (this.#endStuck(backlog) || this.#behind.has(backlog))
      this.#behind.set(backlog, this.#node.now())
  }

  handleCaughtUp(backlog: Backlog): void {
    this.#endStuck(backlog)
    this.#release(backlog)
  }

  /** Call it whenever the node checks its timeouts. */
  poll(): void {
    for (const [backlog, progressAt] of this.#behind) {
      if (this.#node.now() - progressAt < STUCK_MS) continue
      this.#stuck.add(backlog)
      this.#release(backlog)
      this.#node.warnings.raise('events-unhandled', STUCK, { severity: 'warning' })
    }
  }

  #release(backlog: Backlog): void {
    if (this.#behind.delete(backlog) && this.#behind.size === 0) this.#node.reportCaughtUp()
  }

  /** @returns whether the reader was stuck. */
  #endStuck(backlog: Backlog): boolean {
    if (!this.#stuck.delete(backlog)) return false
    if (this.#stuck.size === 0) this.#node.warnings.end('events-unhandled')
    return true
  }
}
