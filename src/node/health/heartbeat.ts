// Runs the heartbeat of a node on an installed machine.

import type { NodeClock } from '../../base/node-clock.ts'
import type { Host } from '../../host/host.ts'
import type { NodePart } from '../node-part.ts'
import type { Lifecycle } from '../run/lifecycle.ts'

interface BeatingNode {
  readonly host: Host
  readonly uuid: string
  readonly name: string
  readonly tick: Pick<NodeClock, 'schedule'>
  readonly lifecycle: Lifecycle
}

/** It begins before the node has an address, because a missing interface is no program's fault. */
export function createHeartbeat({ host, uuid, name, tick, lifecycle }: BeatingNode): NodePart {
  let end: (() => void) | undefined
  return {
    prepare(): void {
      end = host.startHeartbeat?.(uuid, name, tick, () => lifecycle.current.stage === 'searching')
    },
    stop: () => end?.(),
  }
}
