// Runs the heartbeat of a node on an installed machine.

import type { NodeClock } from '../../base/node-clock.ts'
import type { Host } from '../../host/host.ts'
import type { NodePart } from '../node-part.ts'

interface BeatingNode {
  readonly host: Host
  readonly uuid: string
  readonly name: string
  readonly tick: Pick<NodeClock, 'schedule'>
}

/** It begins before the node has an address, because a missing interface is no program's fault. */
export function createHeartbeat({ host, uuid, name, tick }: BeatingNode): NodePart {
  let end: (() => void) | undefined
  return {
    prepare(): void {
      end = host.startHeartbeat?.(uuid, name, tick)
    },
    stop: () => end?.(),
  }
}
