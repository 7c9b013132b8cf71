// Turns the problems of a node into events, metrics and status messages, and saves those about lost
// data in the state folder.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { NodeStatus } from '../../../protocol/status/status.ts'
import type { Stamp } from '../../base/node-clock.ts'
import { msSince, type NodeClock, stampOf } from '../../base/node-clock.ts'
import { LYRE_VERSION } from '../../base/version.ts'
import type { MetricSource } from '../metrics/library-metrics.ts'
import type { NodePart } from '../node-part.ts'
import type { Loss, ProblemEvent, Problems } from '../warnings/problems.ts'

/** Limits the writes, so that a flood of losses does not wear out the SD card. */
const SAVE_INTERVAL_MS = 60_000
/**
 * Only peers that have been present this long are counted, which leaves out short-lived ones such
 * as `lyre` commands.
 */
const SETTLED_MS = 10_000

/** The problems about lost data. The stamp is the instant at which their `ageMs` was measured. */
export interface SavedLosses extends Stamp {
  readonly losses: readonly Loss[]
}

/** What the status needs of its node. */
interface StatusNode {
  readonly harmony: Harmony
  readonly problems: Problems
  /** The state folder, if the node has one. */
  readonly identity:
    | { readonly losses: SavedLosses | undefined; saveLosses(saved: SavedLosses): void }
    | undefined
}

/** The callbacks of the status. */
export interface StatusHandlers {
  readonly rearmTimer: () => void
  /** Problems have begun, changed or ended, or the version has changed. */
  readonly changed: (events: readonly ProblemEvent[]) => void
}

/** Follows the problems of one node. */
export class Status implements NodePart {
  readonly #node: StatusNode
  readonly #clock: NodeClock
  readonly #handlers: StatusHandlers
  #startedAt = 0
  #version: string | null = null
  #isDeferred = false
  #changeAt = NEVER
  #hasRestored = false
  /** Whether this node holds the state folder. */
  #isPrepared = false
  #saveAt = NEVER
  #savedAt = -NEVER

  constructor(node: StatusNode, clock: NodeClock, handlers: StatusHandlers) {
    this.#node = node
    this.#clock = clock
    this.#handlers = handlers
    node.problems.onChange = () => this.#handleChange()
  }

  /** The status that this node sends to a peer. */
  of(asker: Uuid): NodeStatus {
    const { problems, harmony } = this.#node
    const now = this.#clock.now()
    return {
      uptimeMs: Math.round(now - this.#startedAt),
      version: problems.version,
      peerCount: harmony.settledPeers(SETTLED_MS, now).filter((uuid) => uuid !== asker).length,
      wallMs: this.#clock.wall(),
      lyreVersion: LYRE_VERSION,
      problems: problems.list(),
      omittedCount: 0,
    }
  }

  readonly samples: MetricSource = () => {
    const samples = new Map<string, { labels: Record<string, string>; value: number }>()
    for (const { code, subject, severity } of this.#node.problems.list()) {
      const key = `${severity} ${code} ${subject}`
      const value = (samples.get(key)?.value ?? 0) + 1
      samples.set(key, { labels: { code, subject, severity }, value })
    }
    return { lyre_problems: [...samples.values()] }
  }

  prepare(): void {
    this.#isPrepared = true
    if (this.#hasRestored) return
    this.#hasRestored = true
    const { identity, problems } = this.#node
    const saved = identity?.losses
    if (saved === undefined) return
    const ms = msSince(saved, this.#clock)
    for (const loss of saved.losses) problems.restore({ ...loss, ageMs: loss.ageMs + ms })
    this.#saveAt = this.#clock.now() + SAVE_INTERVAL_MS
  }

  start(): void {
    this.#startedAt = this.#clock.now()
  }

  stop(): void {
    const losses = this.#node.problems.losses()
    if (this.#isPrepared && (losses.length > 0 || this.#saveAt !== NEVER)) this.#save(losses)
    this.#isPrepared = false
  }

  pollTimeout(): number {
    return Math.min(this.#changeAt, this.#saveAt)
  }

  report(now: number): void {
    if (now >= this.#changeAt) this.#flush()
    if (now >= this.#saveAt) this.#save(this.#node.problems.losses())
  }

  /**
   * Handlers are deferred, so that one that throws cannot interrupt the code that raised the
   * problem.
   */
  #handleChange(): void {
    if (this.#isDeferred) return
    this.#isDeferred = true
    this.#clock.defer(() => {
      this.#isDeferred = false
      this.#flush()
      this.#handlers.rearmTimer()
    })
  }

  #flush(): void {
    const { problems } = this.#node
    const events = problems.takeEvents()
    this.#changeAt = problems.pollTimeout()
    if (events.some(({ problem }) => problem.count !== null)) {
      // What an operator has acknowledged must not return after a power cut.
      const pauseMs = problems.losses().length === 0 ? 0 : SAVE_INTERVAL_MS
      this.#saveAt = Math.min(this.#saveAt, Math.max(this.#clock.now(), this.#savedAt + pauseMs))
    }
    const hasChanged = events.length > 0 || problems.version !== this.#version
    this.#version = problems.version
    if (hasChanged) this.#handlers.changed(events)
  }

  #save(losses: readonly Loss[]): void {
    const clock = this.#clock
    this.#saveAt = NEVER
    this.#savedAt = clock.now()
    this.#node.identity?.saveLosses({ ...stampOf(clock), losses })
  }
}
