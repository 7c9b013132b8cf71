// What the Operate view and its server exchange.

import type { Description } from '../../protocol/descriptions/descriptions.ts'
import type { RoleStatus } from '../../src/libraries/leaders/types.ts'
import type { PeerMap } from '../../src/libraries/maps/types.ts'

/** The path of downloads, relative to the page. A download ticket is appended to it. */
export const DOWNLOAD_PATH = 'lyre/download/'

/** What an export has found, as sentences. */
export interface Findings {
  /** Its gaps and warnings. */
  readonly notes: readonly string[]
  /** What it has of each writer. */
  readonly coverage: readonly string[]
}

/** The reply to `{ downloadEnd: TICKET }`. The notes of a failed download say why. */
export interface DownloadEnd extends Findings {
  readonly isWhole: boolean
}

/** A node that serves a service. */
export interface ServiceNode {
  readonly uuid: string
  readonly name: string
  /** Empty if the node does not list them. */
  readonly methods: readonly string[]
}

/** A service with all its nodes. */
export interface ServiceRow {
  readonly name: string
  readonly nodes: readonly ServiceNode[]
}

/**
 * A node's progress with the latest version of an offer. `full`: the node is waiting for free disk
 * space.
 */
export type MemberState = 'failed' | 'full' | 'behind' | 'fetching' | 'trying' | 'done'

/** The latest version of an offer. */
export interface OfferRow {
  readonly id: string
  readonly group: string
  readonly name: string
  readonly from: string
  readonly files: number
  readonly bytes: number
  /** Whether all its files can be downloaded as one archive. */
  readonly fitsArchive: boolean
  /** How many members have each state. The worst state comes first. */
  readonly counts: readonly (readonly [MemberState, number])[]
}

/** A node that has begun to fetch an offer. */
export interface MemberRow {
  readonly name: string
  readonly state: MemberState
  /** From 0 to 100. */
  readonly percent: number
  /** Why it failed. */
  readonly reason: string | undefined
}

/** What one node holds of a feed. */
export interface FeedRow {
  readonly name: string
  readonly uuid: string
  readonly node: string
  readonly roles: readonly string[]
  readonly entries: number
  readonly bytes: number
  readonly bytesMax: number
  readonly readers: readonly {
    readonly name: string
    readonly backlog: number
    readonly isPresent: boolean
  }[]
}

/** The methods and settings that some nodes describe. Their schemas are unchecked. */
export interface DescriptionRow extends Omit<Description, 'values'> {
  /** The uuids of the nodes. */
  readonly nodes: readonly string[]
}

/** A key of a map, or a pattern. */
export interface SettingKey {
  readonly map: string
  readonly key: string
}

export interface SettingRight extends SettingKey {
  /** Whether a tab may write it. */
  readonly isAllowed: boolean
}

/**
 * The data of the Operate view. The reply to `{ overview: true }` has only changed fields. A string
 * says why a list is unavailable.
 */
export interface Overview {
  readonly services: readonly ServiceRow[] | string
  readonly offers: readonly OfferRow[] | string
  readonly roles: readonly RoleStatus[] | string
  readonly feeds: readonly FeedRow[] | string
  readonly maps: readonly PeerMap[]
  readonly descriptions: readonly DescriptionRow[]
  /** The declared keys, each once and without patterns. */
  readonly settings: readonly SettingRight[]
  /** The keys and patterns that have a secret, also those of programs that are gone. */
  readonly secrets: readonly SettingRight[]
  /** The methods that a tab may not call, as `SERVICE.METHOD`. */
  readonly forbidden: readonly string[]
  /** By uuid: why validators of a node give no form or control, and what to do. */
  readonly formless: Readonly<Record<string, readonly string[]>>
  /** Whether the server has just begun to look, so that an empty list means nothing yet. */
  readonly isEarly: boolean
}

/**
 * Identifies a version of an offer. If `name` and `from` are given, it also matches a later version
 * that has replaced this one.
 */
export interface OfferKey {
  readonly id: string
  readonly group: string
  readonly name?: string
  readonly from?: string
}

/** The reply to `{ offerFiles: OfferKey, search }`. */
export interface OfferFiles {
  /** The first files whose names contain the search. */
  readonly files: readonly { readonly name: string; readonly bytes: number }[]
  /** How many names contain it. */
  readonly count: number
}

/** The reply to `{ offerMembers: OfferKey }` has the members with the worst states first. */
export type OfferMembers = readonly MemberRow[]

/** The value of the command `invoke`. Its reply is a CallReply. */
export interface Invocation {
  /**
   * The tab chooses it. `{ nextOf: id }` asks for the next value of a stream, and
   * `{ cancelCall: id }` ends the call.
   */
  readonly id: number
  readonly service: string
  readonly method: string
  /** A uuid. Default: the least busy node. */
  readonly node?: string | undefined
  /** As they were typed: JSON, or else a text. */
  readonly args: readonly string[]
  /** Whether to call also if an argument looks like a mistake. */
  readonly isConfirmed?: boolean | undefined
  /** The server's `clock.uptime()` after which the method must not start. Default: no limit. */
  readonly startBy?: number | undefined
}

/** The code of a call that has never left the server, because its node was not there. */
export const UNSENT = 'unsent'
/** The code of a call that may have been sent, and has got no answer. */
export const UNANSWERED = 'unanswered'

/** A result for a user. */
export interface ShownValue {
  readonly text: string
  /** What the text leaves out. */
  readonly note?: string | undefined
}

/**
 * The next step of a call. After a `value`, the stream has more. `doubts` are warnings about the
 * arguments: nothing was called.
 */
export type CallReply =
  | { readonly step: 'doubts'; readonly doubts: readonly string[] }
  | { readonly step: 'result'; readonly value: ShownValue | null }
  | { readonly step: 'value'; readonly value: ShownValue }
  | { readonly step: 'end' }
