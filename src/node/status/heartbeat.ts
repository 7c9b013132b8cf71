// Runs the heartbeat of a node on an installed machine.

import type { NodeContext } from '../context.ts'
import type { NodePart } from '../lifecycle/node-part.ts'

/** It begins before the node has an address, because a missing interface is no program's fault. */
export function createHeartbeat({ host, uuid, name, tick }: NodeContext): NodePart {
  let end: (() => void) | undefined
  return {
    prepare(): void {
      end = host.startHeartbeat?.(uuid, name, tick)
    },
    stop: () => end?.(),
  }
}
