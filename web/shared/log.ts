// What the Log view asks its server with the command `readLog`, and what it gets.

import type { LogLevel } from '../../protocol/log/log.ts'

/** The most severe comes first. */
export const LEVELS: readonly LogLevel[] = ['error', 'warning', 'info', 'debug']
export const SEARCH_LENGTH_MAX = 200
/** The most rows in one reply. */
export const PAGE_ROWS_MAX = 200

/** The choices of a user. */
export interface LogFilter {
  /** This level and more severe ones. */
  readonly level: LogLevel
  /**
   * Only rows of the node with this name. It is a name instead of a uuid, so that the filter
   * survives a restart of the node.
   */
  readonly node?: string | undefined
  /** A row has to contain all of these words. */
  readonly search: string
}

/** The place of a row in the log. */
export interface LogPlace {
  /** In milliseconds, by the clock of `LogPage.now`. */
  readonly at: number
  /** A sequence number, in the order in which rows arrived. */
  readonly id: number
}

/** Asks for the latest rows that pass a filter. */
export interface LogQuery extends LogFilter {
  /** Only rows that arrived after the reply with this `lastId`. */
  readonly afterId?: number | undefined
  /** Only rows that stand before this place. */
  readonly before?: LogPlace | undefined
}

/** A record, a gap or a restart. All of its texts come from a peer. */
export interface LogRow extends LogPlace {
  readonly node: string
  readonly address: string
  /** A restart is shown with every level. */
  readonly level: LogLevel | 'restart'
  /** The event of a record, or `gap` or `restart`. */
  readonly event: string
  readonly text: string
  /** An object as JSON, or empty. */
  readonly fields: string
  /** How far the clock of the node was behind, in whole seconds. */
  readonly behindSeconds: number
}

/** The result of a search in the server's log history. */
export interface LogExcerpt {
  /** The oldest comes first. */
  readonly rows: readonly LogRow[]
  /** Whether earlier rows also fit the query. */
  readonly hasEarlier: boolean
  /** The history has dropped rows of the chosen nodes and levels, up to this time. */
  readonly cutAt: number | undefined
  /** The names of all nodes that have rows. */
  readonly nodes: readonly string[]
  /** The rows of the chosen nodes for each level, without regard to the search. */
  readonly counts: Readonly<Record<LogRow['level'], number>>
}

/** The reply to a query. */
export interface LogPage extends LogExcerpt {
  /**
   * Identifies the server's history. It changes when the server starts a new one or drops a level,
   * which invalidates earlier replies.
   */
  readonly history: string
  readonly lastId: number
  /** The time of day at the server, without the jumps of its clock. */
  readonly now: number
  /** How many nodes log. */
  readonly nodeCount: number
  /** Whether the first records may still be on their way. */
  readonly isEarly: boolean
}

/** Sorts rows by time, the oldest first. */
export function byPlace(one: LogPlace, other: LogPlace): number {
  return one.at - other.at || one.id - other.id
}

/** The words of a search. */
export function wordsOf(search: string): string[] {
  return search.split(/\s+/).filter((word) => word !== '')
}

/** Finds each of these texts, in upper or lower case. */
export function patternOf(texts: readonly string[]): RegExp {
  const escaped = texts.map((text) => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'))
  return new RegExp(`(${escaped.join('|')})`, 'i')
}
