// Creates a sibling, and ties it to its parent. See `Lyre.createSibling()`.

import type { Uuid } from '../../protocol/base/bytes.ts'
import { canonicalEndpoint } from '../../protocol/base/endpoints.ts'
import type { Host } from '../host/host.ts'
import { INTERNALS } from './node-internals.ts'
import type { LyreOptions } from './options/options.ts'
import type { Linger } from './run/run.ts'
import {
  type Address,
  hooksOfSibling,
  optionsOfSibling,
  type SiblingNode,
  SiblingNodes,
  type SiblingOptions,
  stableIdOf,
} from './siblings/sibling-nodes.ts'
import type { SimulationHooks } from './transport/simulation-hooks.ts'

/** The public side of a parent or a sibling. */
interface Relative extends Address {
  peers(): Address[]
  peer(uuid: Uuid): unknown
  stop(linger: Linger): Promise<void>
}

/** @throws UsageError if an option is wrong. */
export function createSibling<Node extends Relative>(
  parent: Node,
  options: SiblingOptions,
  NodeClass: new (
    options: LyreOptions,
    host: Host,
    hooks?: SimulationHooks,
    stableId?: string,
  ) => Node,
): Node {
  const ofParent = INTERNALS.require(parent)
  const sibling = new NodeClass(
    optionsOfSibling(
      options,
      ofParent.core.settings,
      ofParent.core.membership.lendKey(options.via),
    ),
    options.host ?? ofParent.core.host,
    ofParent.core.hooks && hooksOfSibling(ofParent.core.hooks),
    stableIdOf(options),
  )
  const ofSibling = INTERNALS.require(sibling)

  ofParent.siblings ??= new SiblingNodes({
    isStarted: () => ofParent.core.lifecycle.current.isOnline,
    addresses: () => [parent, ...parent.peers()],
  })

  const node: SiblingNode = {
    uuid: sibling.uuid,
    clock: ofSibling.core.host.clock,
    isLightweight: options.lightweight === true,
    meet: (uuid, endpoint) => {
      if (!ofSibling.core.lifecycle.current.isOnline || sibling.peer(uuid) !== undefined) return
      const canonical = canonicalEndpoint(endpoint)
      if (canonical !== undefined) ofSibling.core.sender.dial(uuid, canonical)
    },
    stop: (linger) => {
      if (ofParent.core.lifecycle.latest.isSignalled) ofSibling.core.lifecycle.noteSignal()
      return sibling.stop(linger)
    },
  }

  ofSibling.awaitsRequests = options.via === undefined
  ofSibling.family = { siblings: ofParent.siblings, node }
  return sibling
}
