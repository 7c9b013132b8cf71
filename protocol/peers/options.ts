// Options of the peer machine.

import type { Uuid } from '../base/bytes.ts'
import type { Claim, Identity } from '../devices/device.ts'
import type { Headers } from '../zre/zre.ts'
import type { OutboxLimits, OverflowPolicy } from './delivery/mailbox-limiter.ts'

export type { OverflowPolicy } from './delivery/mailbox-limiter.ts'

/** Limits for everything that a stranger or a slow peer could make grow (harmony.md 7). */
export interface HarmonyLimits extends OutboxLimits {
  /** The largest message that this node can receive. Default: any. */
  readonly messageBytesMax?: number
  /** The most frames of such a message. Default: any. */
  readonly messageFramesMax?: number
  /** Limits the unfinished shouts in pieces of all peers together. Default: any. */
  readonly unreadBytesMax?: number
  /** Known peers, entered or not. */
  readonly peersMax: number
  /** Groups of one peer. */
  readonly peerGroupsMax: number
  /** Groups of all entered peers together. Each group counts once for each peer in it. */
  readonly peerGroupsTotalMax: number
  /**
   * Dials in progress to peers that have not sent a HELLO. All other peers have a separate limit of
   * the same size.
   */
  readonly dialsMax: number
  /** Accepted connections that have not sent a HELLO. */
  readonly arrivalsMax: number
}

/** The default limits. */
export const HARMONY_LIMITS: HarmonyLimits = {
  peersMax: 1_024,
  peerGroupsMax: 1_024,
  peerGroupsTotalMax: 131_072,
  dialsMax: 32,
  arrivalsMax: 1_024,
  queueBytesMax: 33_554_432,
  queueMessagesMax: 131_072,
  queueTotalBytesMax: 268_435_456,
}

/** Options of a Harmony. Durations are in milliseconds, evasive < silent < expired. */
export interface HarmonyOptions {
  readonly uuid: Uuid
  readonly name: string
  readonly headers: Headers
  readonly evasiveTimeoutMs: number
  readonly silentTimeoutMs: number
  readonly expiredTimeoutMs: number
  readonly limits: HarmonyLimits
  /** For each group, which shouts to leave out when the queue of a member is half full. */
  readonly overflow: ReadonlyMap<string, OverflowPolicy>
  /**
   * For a node with a device key: identifies a peer from the key that it has proved and the name in
   * its HELLO. Call reconsider() when the results change.
   * @returns undefined if the peer is refused.
   */
  readonly identify?: ((claim: Claim | undefined, name: string) => Identity | undefined) | undefined
}
