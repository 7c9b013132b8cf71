// The warnings and counters of one feed.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import type { WarningEvent } from '../../base/events.ts'
import type { Lyre } from '../../node/lyre.ts'
import type { MetricSource } from '../../observation/library-metrics.ts'
import type { FeedStatus } from './types.ts'

/** A warning about one topic is not repeated within this time. */
const QUIET_MS = 60_000
const TOPICS_MAX = 64

type Code = Extract<WarningEvent['code'], `feed-${string}`>

/** What a feed tells its node. */
export class Reports {
  readonly entries = { appended: 0, read: 0, kept: 0, expired: 0, missed: 0 }
  readonly feed: string
  readonly #lyre: Lyre
  readonly #warnedAt = new RecentMap<string, number>(TOPICS_MAX)
  #refusedCount = 0

  constructor(lyre: Lyre, feed: string) {
    this.#lyre = lyre
    this.feed = feed
  }

  /** A handler that throws must not break off the work of the feed, so the warning comes in a turn of its own. */
  warn(code: Code, text: string, topic = ''): void {
    const { clock } = this.#lyre
    const key = `${code} ${topic}`
    if (clock.now() < (this.#warnedAt.get(key) ?? -QUIET_MS) + QUIET_MS) return
    this.#warnedAt.set(key, clock.now())
    clock.defer(() => this.#lyre.emit('warning', { type: 'warning', code, text, causes: [] }))
  }

  /** The disk has refused something for which no caller waits. */
  handleFailure(action: string, error: unknown): void {
    const text = `the feed ${this.feed} cannot ${action}, and will try again: ${(error as Error).message}`
    this.warn('feed-unwritten', text, action)
  }

  /** A peer has sent something unreadable, or too much. */
  refuse(peer: string, reason: string): void {
    this.#refusedCount++
    this.warn('feed-refused', `the feed ${this.feed} ignores a message of ${peer}: ${reason}`)
  }

  samples({ bytes, readers }: FeedStatus): ReturnType<MetricSource> {
    const { feed } = this
    const backlogs = new Map(readers.map(({ name, backlog }) => [name, backlog]))
    return {
      lyre_feed_entries_total: Object.entries(this.entries).map(([outcome, value]) => ({
        labels: { feed, outcome },
        value,
      })),
      lyre_feed_bytes: [{ labels: { feed }, value: bytes }],
      lyre_feed_backlog_entries: [...backlogs].map(([reader, value]) => ({
        labels: { feed, reader },
        value,
      })),
      lyre_feed_refused_total: [{ labels: { feed }, value: this.#refusedCount }],
    }
  }
}
