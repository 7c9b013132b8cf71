// Creates a sibling, and ties it to its parent. See `Lyre.createSibling()`.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { canonicalEndpoint } from '../../../protocol/base/endpoints.ts'
import { requireInternals } from '../../base/internals.ts'
import type { Host } from '../../host/host.ts'
import type { Linger } from '../ending/stop-deadlines.ts'
import type { LyreOptions } from '../options/options.ts'
import type { SimulationHooks } from '../transport/simulation-hooks.ts'
import {
  type Address,
  hooksOfSibling,
  optionsOfSibling,
  type SiblingNode,
  SiblingNodes,
  type SiblingOptions,
  stableIdOf,
} from './sibling-nodes.ts'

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
  const ofParent = requireInternals(parent)
  const sibling = new NodeClass(
    optionsOfSibling(options, ofParent.settings, ofParent.membership.lendKey(options.via)),
    options.host ?? ofParent.host,
    ofParent.hooks && hooksOfSibling(ofParent.hooks),
    stableIdOf(options),
  )
  const ofSibling = requireInternals(sibling)

  ofParent.siblings ??= new SiblingNodes({
    isStarted: () => ofParent.driver.phase === 'started',
    addresses: () => [parent, ...parent.peers()],
  })

  const node: SiblingNode = {
    uuid: sibling.uuid,
    clock: ofSibling.host.clock,
    isLightweight: options.lightweight === true,
    meet: (uuid, endpoint) => {
      if (ofSibling.driver.phase !== 'started' || sibling.peer(uuid) !== undefined) return
      const canonical = canonicalEndpoint(endpoint)
      if (canonical !== undefined) ofSibling.sender.dial(uuid, canonical)
    },
    stop: (linger) => {
      ofSibling.shutdown.follow(ofParent.shutdown)
      return sibling.stop(linger)
    },
  }

  ofSibling.shutdown.awaitsRequests = options.via === undefined
  ofSibling.family = { siblings: ofParent.siblings, node }
  return sibling
}
