// The ZMTP commands of indirect heartbeats: a node asks another one for its heartbeat list (ROLL on
// the wire), the nodes that it knows to be alive.
// Spec: zmtp.md 9.

import { Reader, Writer } from '../base/bytes.ts'

/**
 * Requests the receiver's heartbeat list (the nodes that it knows to be alive), and adds the sender
 * to that heartbeat list.
 */
export interface HeartbeatListRequest {
  readonly type: 'heartbeat-list-request'
  /** The digest of the last heartbeat list that the receiver sent, or 0. */
  readonly digest: number
}

/** The nodes that have lately asked the sender for its heartbeat list. */
export interface HeartbeatList {
  readonly type: 'heartbeat-list'
  /** Every listed node has asked for the heartbeat list within this time. */
  readonly freshMs: number
  /** The sum of all ids, modulo 2^32. */
  readonly digest: number
  /**
   * The last four bytes of each listed uuid. Empty if the request had the same digest, because the
   * caller already has the list.
   */
  readonly ids: readonly number[]
}

/** The most ids that fit into a command (zmtp.md 3.3). */
export const HEARTBEAT_IDS_MAX = 4_000

/** The data of the command, without its name. */
export function encodeHeartbeatCommand(command: HeartbeatListRequest | HeartbeatList): Uint8Array {
  const writer = new Writer().u32(command.digest)
  if (command.type === 'heartbeat-list-request') return writer.finish()
  writer.u32(command.freshMs)
  for (const id of command.ids) writer.u32(id)
  return writer.finish()
}

/** @returns undefined if the data is too short. */
export function decodeHeartbeatCommand(
  type: 'heartbeat-list-request' | 'heartbeat-list',
  data: Uint8Array,
): HeartbeatListRequest | HeartbeatList | undefined {
  if (data.length < (type === 'heartbeat-list' ? 8 : 4)) return undefined
  const reader = new Reader(data, 'zmtp.md 9.2')
  const digest = reader.u32()
  if (type === 'heartbeat-list-request') return { type, digest }
  const freshMs = reader.u32()
  const length = Math.floor(reader.left / 4)
  return { type, freshMs, digest, ids: Array.from({ length }, () => reader.u32()) }
}
