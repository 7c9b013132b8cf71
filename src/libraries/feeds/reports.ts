// The warnings and counters of one feed.

import type { MetricSource, Scope } from '../kit.ts'
import type { FeedStatus } from './types.ts'

/** What a feed tells its node. */
export class Reports {
  readonly entries = { appended: 0, read: 0, kept: 0, expired: 0, missed: 0 }
  readonly feed: string
  readonly #scope: Scope
  #refusedCount = 0

  constructor(scope: Scope, feed: string) {
    this.#scope = scope
    this.feed = feed
  }

  /** The disk has refused something for which no caller waits. */
  handleFailure(action: string, error: unknown): void {
    const text = `the feed ${this.feed} cannot ${action}, and will try again: ${(error as Error).message}`
    this.#scope.warn('feed-unwritten', text, { topic: action })
  }

  /** A peer has sent something unreadable, or too much. */
  refuse(peer: string, reason: string): void {
    this.#refusedCount++
    const text = `the feed ${this.feed} ignores a message of ${peer}: ${reason}`
    this.#scope.warn('feed-refused', text, { topic: '' })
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
