// Raises the problems of one owner, and emits rate-limited warnings. A sensor may stay broken for a
// year, and peers can cause any number of warnings.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import { noteHandlerFailure } from '../../base/failure-observer.ts'
import type { NodeClock } from '../../base/node-clock.ts'
import { withoutOwnSecrets } from '../../base/secret-redaction.ts'
import { createWarning } from '../../base/warn.ts'
import type { WarningCode } from './codes.ts'
import { logFailure } from './log-failure.ts'
import { type ProblemOptions, Problems } from './problems.ts'
import type { WarningEvent } from './warning-event.ts'

export type { WarningCode }

/** What warnings need of a node. */
export interface WarningNode {
  readonly clock: Pick<NodeClock, 'now' | 'defer'>
  emit(type: 'warning', warning: WarningEvent): boolean
}

/** The rate limit of a warning, and its other options. */
export interface WarningOptions extends Omit<ProblemOptions, 'topic' | 'lastsMs'> {
  /**
   * What it is about, such as a peer or a file. Default: its text, and for a lasting problem its
   * subject.
   */
  readonly topic?: string | undefined
  /** For this time, further warnings with this code and topic are left out. Default: a minute. */
  readonly quietMs?: number | undefined
  /**
   * How many warnings with this code may come in a minute, so that one kind does not hide the
   * others. Default: 64.
   */
  readonly perMinuteMax?: number | undefined
  /** The field `error` of the event. */
  readonly error?: unknown
  /** See `Failure.itemId`. */
  readonly itemId?: string
  /** The field `peerUuid` of the event. */
  readonly peerUuid?: string
}

const MINUTE_MS = 60_000
/** How long a failure reported with warn() stays listed as a problem after its last occurrence. */
export const PASSING_MS = 50_000
const TOPICS_MAX = 256
const TOPIC_LENGTH_MAX = 600

/** The recent warnings of one code. */
interface Recent {
  readonly quietUntil: RecentMap<string, number>
  /** The times of those in the last minute, oldest first. */
  readonly ats: number[]
}

/** The warnings and problems of one part of a node, or of one thing that a library has opened. */
export class Warnings {
  readonly #node: WarningNode
  readonly #problems: Problems | undefined
  readonly #codes = new Map<string, Recent>()
  #isClosed = false

  constructor(node: WarningNode, problems = Problems.of(node)) {
    this.#node = node
    this.#problems = problems
  }

  /** Reports a failure that may recur. Its problem expires when it has not recurred for a while. */
  warn(code: WarningCode, text: string, options: WarningOptions = {}): void {
    const passing = { ...options, topic: `passing ${options.subject}`, lastsMs: PASSING_MS }
    this.note(code, text, passing)
    this.emit(code, text, options)
  }

  /** Reports a lasting fault. Its problem stays until clear() or close(). */
  raise(code: WarningCode, text: string, options: WarningOptions = {}): void {
    this.note(code, text, options)
    this.emit(code, text, options)
  }

  /** Like raise(), but without a warning. */
  note(code: string, text: string, options?: ProblemOptions): void {
    if (!this.#isClosed) this.#problems?.raise(this, code, text, options)
  }

  /** Ends a problem but keeps its rate limit, for faults that come and go. */
  end(code: string, topic?: string): void {
    this.#problems?.clear(this, code, topic)
  }

  /**
   * Ends the problem with this topic, or all with this code, and resets the rate limit, so that the
   * next warning is emitted at once.
   */
  clear(code: string, topic?: string): void {
    this.end(code, topic)
    if (topic === undefined) this.#codes.delete(code)
    else this.#codes.get(code)?.quietUntil.delete(topic.slice(0, TOPIC_LENGTH_MAX))
  }

  /**
   * Ends all problems. Warnings are still emitted afterwards, because work that is still running
   * may fail.
   */
  close(): void {
    this.#isClosed = true
    this.#problems?.clear(this)
  }

  /**
   * Emits a warning without raising a problem. It is deferred, so that a handler that throws cannot
   * interrupt the caller.
   */
  emit(code: WarningCode, text: string, options: WarningOptions = {}): void {
    if ('error' in options) {
      const { error, subject, itemId } = options
      noteHandlerFailure({ error })
      logFailure(this.#node, { code, subject, itemId, text, error })
    }
    if (!this.#admit(code, options.topic ?? text, options)) return
    const error = 'error' in options ? { error: options.error } : undefined
    const peer = options.peerUuid === undefined ? undefined : { peerUuid: options.peerUuid }
    const warning = { ...createWarning(code, withoutOwnSecrets(text)), ...error, ...peer }
    this.#node.clock.defer(() => this.#node.emit('warning', warning))
  }

  #admit(
    code: WarningCode,
    topic: string,
    { quietMs = MINUTE_MS, perMinuteMax = 64 }: WarningOptions,
  ): boolean {
    const now = this.#node.clock.now()
    const recent = this.#codes.get(code) ?? { quietUntil: new RecentMap(TOPICS_MAX), ats: [] }
    const { quietUntil, ats }: Recent = recent
    const key = topic.slice(0, TOPIC_LENGTH_MAX)
    this.#codes.set(code, recent)
    while (now - (ats[0] ?? NEVER) >= MINUTE_MS) ats.shift()
    if (now < (quietUntil.get(key) ?? now) || ats.length >= perMinuteMax) return false
    quietUntil.set(key, now + quietMs)
    ats.push(now)
    return true
  }
}
