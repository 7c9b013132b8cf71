// The objects that all parts of a node share. Interfaces only.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { Host } from '../../host/host.ts'
import type { NodePart } from '../lifecycle/node-part.ts'
import type { SharedTick } from '../lifecycle/shared-tick.ts'
import type { Settings } from '../options/settings.ts'
import type { Problems } from '../reporting/problems.ts'
import type { Membership } from '../security/membership.ts'
import type { StateFolder } from '../state/state-folder.ts'

/** A node, as its parts see it. */
export interface NodeContext {
  readonly host: Host
  readonly settings: Settings
  readonly uuid: Uuid
  readonly name: string
  /** The state folder. Undefined without the option `state`. */
  readonly identity: StateFolder | undefined
  /** The sealed network of this node, if it is in one. */
  readonly membership: Membership
  /** Decides about peers and connections. */
  readonly harmony: Harmony
  /** What is wrong right now. */
  readonly problems: Problems
  readonly tick: SharedTick
  /**
   * Checks whether a reboot would lose the state folder. Undefined if there is nothing to report.
   */
  readonly volatile?: NodePart | undefined
  /** The parts that only a node with a device key has. */
  readonly deviceParts?: readonly NodePart[] | undefined
}
