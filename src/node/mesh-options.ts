// Translates the settings of a node for its mesh.

import { ZMTP_LIMITS } from '../../protocol/zmtp/zmtp.ts'
import type { MeshOptions } from '../transport/mesh-handlers.ts'
import type { NodeContext } from './context.ts'
import type { NodeParts } from './parts.ts'

/** Bytes that may wait in the operating system for one peer: enough to keep a fast network busy. */
const BACKLOG_BYTES_MAX = 1_048_576

/** The options of the mesh. `parts` count and report its messages. */
export function meshOptionsOf(
  { uuid, settings, membership }: NodeContext,
  parts: NodeParts,
): MeshOptions {
  const { limits } = settings
  const { messageBytesMax, messageFramesMax, arrivalsMax, queueBytesMax, unreadBytesMax } = limits
  return {
    uuid,
    membership,
    zmtp: { ...ZMTP_LIMITS, messageBytesMax, messageFramesMax },
    handshakesMax: arrivalsMax,
    backlogBytesMax: Math.min(BACKLOG_BYTES_MAX, queueBytesMax / 4),
    unreadBytesMax,
    keptBytesMax: queueBytesMax / 4,
    traffic: parts.meter.traffic,
    tap: parts.wire?.tap,
  }
}
