// Creates a sibling, and ties it to its parent. See `Lyre.createSibling()`.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { canonicalEndpoint } from '../../../protocol/base/endpoints.ts'
import { requireInternals } from '../../base/internals.ts'
import type { Host } from '../../host/host.ts'
import type { Shutdown } from '../ending/shutdown.ts'
import type { Linger } from '../ending/stop-deadlines.ts'
import type { LyreOptions } from '../options/options.ts'
import type { Settings } from '../options/settings.ts'
import type { Membership } from '../security/membership.ts'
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

/** The node internals that createSibling() needs. */
export interface WithFamily {
  readonly host: Host
  readonly settings: Settings
  readonly hooks: SimulationHooks | undefined
  readonly membership: Membership
  readonly shutdown: Shutdown
  readonly driver: { readonly phase: string }
  readonly sender: { dial(uuid: Uuid, endpoint: string): void }
  /** The siblings that this node has created. */
  siblings: SiblingNodes | undefined
  /** Set if this node is a sibling: the siblings of its parent, and its own entry among them. */
  family: { readonly siblings: SiblingNodes; readonly node: SiblingNode } | undefined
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
  const ofParent = requireInternals<WithFamily>(parent)
  const sibling = new NodeClass(
    optionsOfSibling(options, ofParent.settings, ofParent.membership.lendKey(options.via)),
    options.host ?? ofParent.host,
    ofParent.hooks && hooksOfSibling(ofParent.hooks),
    stableIdOf(options),
  )
  const ofSibling = requireInternals<WithFamily>(sibling)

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
