// Classifies traffic for the airtime statistics: by its purpose, and by the node that sent it.

import type { SimulatedNode } from '../history.ts'
import type { Payload } from '../tcp-chunks.ts'

/**
 * The leading bytes of heartbeat frames, without the length: PING, PONG, ROLLCALL and ROLL of ZMTP,
 * and PING and PING-OK of ZRE.
 */
const HEARTBEATS = [
  [0x04, 0x04, 0x50, 0x49, 0x4e, 0x47],
  [0x04, 0x04, 0x50, 0x4f, 0x4e, 0x47],
  [0x04, 0x08, 0x52, 0x4f, 0x4c, 0x4c],
  [0x04, 0x04, 0x52, 0x4f, 0x4c, 0x4c],
  [0x00, 0xaa, 0xa1, 0x06],
  [0x00, 0xaa, 0xa1, 0x07],
]
const HEARTBEAT_TYPES: readonly unknown[] = [
  'ping',
  'pong',
  'ping-ok',
  'heartbeat-list-request',
  'heartbeat-list',
]

/** The name under which the airtime of a node is reported. */
export function airtimeNameOf(node: SimulatedNode): string {
  return node.lyre?.name ?? node.machine
}

/** Whether a datagram begins with `ZRE`. */
export function isBeacon(bytes: Uint8Array): boolean {
  return bytes[0] === 0x5a && bytes[1] === 0x52 && bytes[2] === 0x45
}

/** Whether data of a connection consists of heartbeats only. */
export function isHeartbeat(load: Payload | undefined): boolean {
  if (load === undefined) return false
  if (!(load instanceof Uint8Array)) {
    const { message, control } = load as Record<string, { readonly type: string } | undefined>
    return HEARTBEAT_TYPES.includes((message ?? control)?.type)
  }
  for (let at = 0; at < load.length; at += 2 + (load[at + 1] as number)) {
    const matches = (byte: number, index: number) => load[at + index + Math.sign(index)] === byte
    if (!HEARTBEATS.some((beginning) => beginning.every(matches))) return false
  }
  return true
}
