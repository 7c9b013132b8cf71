// Finds out whether a node of a linked site is here already, because sites share a network.
// Spec: sites.md.

import type { Uuid } from '../../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../../protocol/base/recent-map.ts'
import type { Peer } from '../../../../protocol/peers/peer/peer-record.ts'
import { BRIDGED_HEADER } from '../../../../protocol/zre/zre.ts'
import { type Lyre, Rights } from '../../kit.ts'
import type { Session } from '../session.ts'
import { roleOf } from '../standby.ts'

const RECENT_MAX = 1_024

/** Whether a peer has this name, ignoring the prefix that the network's device list adds. */
export function hasName(lyre: Lyre, peer: Peer, name: string): boolean {
  return peer.name === Rights.of(lyre).nameOf(peer, name)
}

/** The sites whose bridges have a proxy with this name in the local network. */
export function sitesShowing(lyre: Lyre, name: string): string[] {
  return lyre.peers().flatMap((peer) => {
    const site = peer.headers[BRIDGED_HEADER]
    if (site === undefined || !hasName(lyre, peer, name)) return []
    // Any member can set the header, so trust it only if the peer's machine has the right to bridge
    // that site.
    const device = peer.device && { id: peer.device.id, via: undefined }
    return Rights.of(lyre).allows({ device }, 'lead', roleOf(site)) ? [site] : []
  })
}

/** The local network, and the other linked sites, as one linked site sees them. */
export class LocalDuplicates {
  readonly #session: Session
  readonly #listeners: ((peer: Peer) => void)[] = []
  /** The peers that have most recently entered or exited. */
  readonly #recent = new RecentMap<Uuid, true>(RECENT_MAX)
  /**
   * For each remote node, and each group that it shouts to: the name of the one proxy that forwards
   * those shouts.
   */
  readonly #speakers = new Map<Uuid, Map<string, string>>()

  constructor(session: Session) {
    this.#session = session
    const { lyre, scope } = session
    const notify = ({ peer }: { readonly peer: Peer }) => {
      if (peer.headers[BRIDGED_HEADER] === session.settings.site) return
      this.#recent.set(peer.uuid, true)
      for (const listener of this.#listeners) listener(peer)
    }
    scope.on(lyre, 'enter', notify)
    scope.on(lyre, 'exit', notify)
  }

  /** Calls back when a peer enters or exits, except a proxy of this site. */
  onChange(listener: (peer: Peer) => void): void {
    this.#listeners.push(listener)
  }

  /** Whether this node is in the local network. */
  isLocal(uuid: Uuid): boolean {
    const { lyre } = this.#session
    return uuid === lyre.uuid || lyre.peer(uuid) !== undefined
  }

  /** Whether this node was in the local network a short time ago. */
  wasLocal(uuid: Uuid): boolean {
    return this.#recent.has(uuid)
  }

  /**
   * Whether another site's bridge already has a proxy with this name here, and takes precedence
   * because its site name sorts first.
   */
  isProxied(name: string): boolean {
    const { lyre, settings } = this.#session
    return sitesShowing(lyre, name).some((site) => site < settings.site)
  }

  /**
   * Whether the proxy `name` forwards this shout. Only one proxy may, because two linked sites on
   * one network both export it.
   */
  speaksFor(name: string, uuid: Uuid, group: string): boolean {
    const speakers = this.#speakers.get(uuid) ?? new Map<string, string>()
    if (!speakers.has(group)) this.#speakers.set(uuid, speakers.set(group, name))
    return speakers.get(group) === name
  }

  /**
   * Called when the proxy `name` stops representing the node `uuid`, so that another proxy can
   * forward that node's shouts.
   */
  handleGone(name: string, uuid: Uuid): void {
    const speakers = this.#speakers.get(uuid)
    for (const [group, speaker] of speakers ?? []) if (speaker === name) speakers?.delete(group)
    if (speakers?.size === 0) this.#speakers.delete(uuid)
  }
}
