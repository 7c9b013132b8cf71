// The objects that all parts of a node share. They need no other part, so they are created first.

import { v4 } from 'uuid'
import { bytesToUuid, type Uuid } from '../../../protocol/base/bytes.ts'
import { Harmony } from '../../../protocol/peers/harmony.ts'
import { CREDENTIALS, Credentials } from '../../base/credentials.ts'
import { Waiters } from '../../base/waiters.ts'
import type { Host } from '../../host/host.ts'
import { USAGE_WARNINGS, UsageWarnings } from '../advice/usage-warnings.ts'
import { type DeviceGate, membershipOf } from '../devices/device-gate.ts'
import { RIGHTS, Rights } from '../devices/rights.ts'
import { LIBRARY_LISTENERS, LibraryListeners } from '../events/library-listeners.ts'
import { VolatileFolders } from '../health/volatile-folders.ts'
import { SharedTick } from '../loops/shared-tick.ts'
import { WorkContext } from '../loops/work-context.ts'
import type { Settings } from '../options/settings.ts'
import type { PublicNode } from '../public-node.ts'
import { Lifecycle } from '../run/lifecycle.ts'
import type { Membership } from '../security/membership.ts'
import { StateFolder } from '../state/state-folder.ts'
import type { SimulationHooks } from '../transport/simulation-hooks.ts'
import { PROBLEMS, Problems } from '../warnings/problems.ts'

/** A node, as its parts see it. */
export class NodeContext {
  readonly host: Host
  readonly hooks: SimulationHooks | undefined
  readonly settings: Settings
  readonly uuid: Uuid
  /** The option `name`, or its default. */
  readonly givenName: string
  /** The name that peers see when the node is created. The list of devices may have changed it. */
  readonly name: string
  /** The state folder. Undefined without the option `state`. */
  readonly identity: StateFolder | undefined
  /**
   * Checks whether a reboot would lose the state folder. Undefined if there is nothing to report.
   */
  readonly volatile: VolatileFolders | undefined
  /** The sealed network of this node, if it is in one. */
  readonly membership: Membership<DeviceGate>
  readonly rights: Rights
  /** Decides about peers and connections. */
  readonly harmony: Harmony
  /** What is wrong right now. */
  readonly problems: Problems
  readonly usageWarnings: UsageWarnings
  readonly listeners: LibraryListeners
  readonly tick: SharedTick
  readonly waiters: Waiters
  readonly work: WorkContext
  readonly lifecycle: Lifecycle
  /** Tells a simulation that a promise may have been settled. */
  readonly notify = (): void => this.hooks?.handleWake()

  /**
   * @param lyre is still under construction: only its clock is usable.
   * @param openValues is called when a library listens to values.
   * @throws UsageError if a key or the state folder cannot be used.
   */
  constructor(
    lyre: PublicNode,
    settings: Settings,
    host: Host,
    hooks: SimulationHooks | undefined,
    openValues: () => void,
  ) {
    const surface = (error: unknown): void => host.surface(error)
    const credentials = new Credentials(settings.log.readable)
    this.host = host
    this.hooks = hooks
    this.settings = settings
    this.tick = new SharedTick(lyre.clock)
    this.waiters = new Waiters(host.clock, this.notify)
    this.work = new WorkContext(host)
    this.lifecycle = new Lifecycle(host.clock, this.waiters)
    this.problems = new Problems(() => host.clock.now(), credentials)
    this.usageWarnings = new UsageWarnings(lyre, !settings.isInternal, surface)
    this.listeners = new LibraryListeners({
      added: (type) => type === 'value' && openValues(),
      surface,
    })
    CREDENTIALS.set(lyre, credentials)
    PROBLEMS.set(lyre, this.problems)
    USAGE_WARNINGS.set(lyre, this.usageWarnings)
    LIBRARY_LISTENERS.set(lyre, this.listeners)

    const drawUuid = (): Uuid => bytesToUuid(v4({ random: host.random(16) }, new Uint8Array(16)))
    const drawn = drawUuid()
    const { state: path, keepUuid, remember } = settings
    if (path !== undefined) {
      const fresh = { id: drawUuid(), uuid: drawn }
      const isSealed = settings.networkKey !== undefined
      this.identity = new StateFolder(host.storage, { path, remember, keepUuid, isSealed, fresh })
    }

    this.membership = membershipOf(host, settings, this.identity)
    const { gate } = this.membership
    const plainUuid = keepUuid ? (this.identity?.uuid ?? drawn) : drawn
    const uuid = gate?.takeSalt(plainUuid) ?? plainUuid
    const name = settings.name ?? uuid.slice(0, 6)
    this.uuid = uuid
    this.givenName = name
    this.name = gate?.ownName(name) ?? name
    this.harmony = new Harmony({ ...settings, uuid, name, identify: gate?.identify })
    this.rights = new Rights(lyre, gate, this.notify)
    RIGHTS.set(lyre, this.rights)
    this.volatile = this.identity && VolatileFolders.of(lyre, this)
  }
}
