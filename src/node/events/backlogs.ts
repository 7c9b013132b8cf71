// The messages that a node has received and its program has not handled yet. If there are too many,
// the node tells their senders. It keeps reading, because the program may await the answer to a
// call.
// Spec: links.md 8.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Warnings } from '../warnings/warnings.ts'
import type { Backlog, BacklogWatcher } from './backlog.ts'
import { Circles, type CirclesNode } from './circles.ts'

const STUCK_MS = 30_000

const STUCK =
  'this program has handled none of its waiting messages for 30 s, so their senders no longer wait for it: give each wait in its listeners and in its loops over events() a time limit'

interface BacklogsNode extends CirclesNode {
  readonly warnings: Warnings
}

/** The readers of one node that are behind. */
export class Backlogs implements BacklogWatcher {
  readonly circles: Circles
  readonly #node: BacklogsNode
  /** Those that slow their senders, each with the time of its last sign of work. */
  readonly #behind = new Map<Backlog, number>()
  /** Those that handle nothing, and so no longer slow anybody. */
  readonly #stuck = new Set<Backlog>()

  constructor(node: BacklogsNode) {
    this.#node = node
    this.circles = new Circles(node)
  }

  isExcused(backlog: Backlog, sender: Uuid, excusedBytes: number): boolean {
    if (this.#stuck.size > 0 && this.#stuck.has(backlog)) return false
    return this.#node.slowPrograms().isExcused(sender, excusedBytes)
  }

  handleMessage(backlog: Backlog, sender: Uuid, isLong: boolean): void {
    if (!this.#behind.has(backlog)) {
      if (!isLong || this.#stuck.has(backlog)) return
      this.#hold(backlog)
    }
    const node = this.#node
    // A write can cause events, which must not overtake this message on its way to the listeners.
    if (node.slowPrograms().reportBehind(sender, node.commandTime()))
      node.clock.defer(() => node.write())
  }

  handleProgress(backlog: Backlog): void {
    if (this.#endStuck(backlog)) this.#hold(backlog)
    else if (this.#behind.has(backlog)) {
      this.#behind.set(backlog, this.#node.clock.now())
      this.circles.handleProgress(backlog)
    }
  }

  handleCaughtUp(backlog: Backlog): void {
    this.#endStuck(backlog)
    this.#release(backlog)
  }

  /** Call it whenever the node checks its timeouts. */
  poll(): void {
    for (const [backlog, workedAt] of this.#behind) {
      const now = this.#node.clock.now()
      // In a pipeline, a reader stands still for as long as the next program needs to catch up.
      if (this.circles.hasLongWait(now)) this.#behind.set(backlog, now)
      else if (now - workedAt >= STUCK_MS) {
        this.#stuck.add(backlog)
        this.#release(backlog)
        this.#node.warnings.raise('events-unhandled', STUCK, { severity: 'warning' })
      }
    }
  }

  #hold(backlog: Backlog): void {
    this.#behind.set(backlog, this.#node.clock.now())
    this.circles.addReader(backlog)
  }

  #release(backlog: Backlog): void {
    if (!this.#behind.delete(backlog)) return
    if (this.#behind.size === 0) this.#node.slowPrograms().reportCaughtUp(this.#node.commandTime())
    this.circles.removeReader(backlog)
    this.#node.write()
  }

  /** @returns whether the reader was stuck. */
  #endStuck(backlog: Backlog): boolean {
    if (!this.#stuck.delete(backlog)) return false
    if (this.#stuck.size === 0) this.#node.warnings.end('events-unhandled')
    return true
  }
}
