// One linked site: which of its nodes appear here.
// Spec: sites.md.

import { decodeShout, type NodeInfo } from '../../../../protocol/mqtt/payloads.ts'
import { SiteRoster } from '../../../../protocol/mqtt/sites.ts'
import { ANY, parseTopic, topicOf } from '../../../../protocol/mqtt/topics.ts'
import type { Peer } from '../../../../protocol/peers/peer/peer-record.ts'
import type { Message, Session } from '../session.ts'
import { SiteCheck } from './digest-check.ts'
import { LinkStatus } from './link-status.ts'
import { hasName, type LocalDuplicates } from './local-duplicates.ts'
import type { Proxies } from './proxies.ts'
import type { RemoteCalls } from './remote-calls.ts'
import { RemoteNode } from './remote-node.ts'
import { HeldShouts, type Shout } from './shout-buffer.ts'

/** What all linked sites of a session use. */
export interface SharedBySites {
  readonly proxies: Proxies
  readonly calls: RemoteCalls
  readonly localDuplicates: LocalDuplicates
}

/**
 * The most by which this bridge may lag behind another bridge on the same network in seeing a node
 * enter or exit.
 */
const DOUBT_MS = 5_000

/** A site that this bridge links, for one session. */
export class LinkedSite {
  readonly #session: Session
  readonly #site: string
  readonly #shared: SharedBySites
  readonly #roster = new SiteRoster()
  readonly #present = new Map<string, RemoteNode>()
  /** The nodes that are in the local network, or have a proxy of another site there. */
  readonly #local = new Set<string>()
  /**
   * The nodes whose proxies are delayed because they may turn out to be local, each with the
   * function that cancels its timer.
   */
  readonly #doubtful = new Map<string, () => void>()
  /**
   * The buffered shouts of the nodes in `#doubtful`, by proxy name. Held back because local nodes
   * may have received them directly.
   */
  readonly #undecided: HeldShouts
  readonly #status: LinkStatus
  readonly #check: SiteCheck

  constructor(session: Session, site: string, shared: SharedBySites) {
    this.#session = session
    this.#site = site
    this.#shared = shared
    this.#undecided = new HeldShouts(session, (name) => this.#dropUndecided(name), 2 * DOUBT_MS)
    session.scope.own(() => {
      for (const name of this.#undecided.names()) this.#undecided.take(name)
    })
    const follow = (kind: 'info' | 'status') =>
      session.follow(topicOf({ kind, site, node: ANY }), (message) => this.#readNode(message))
    this.#check = new SiteCheck(session, site, {
      roster: this.#roster,
      rosterFollowings: [follow('info'), follow('status')],
      valuesOf: (node) => this.#present.get(node)?.values,
    })
    this.#status = new LinkStatus(session, site, {
      handleChange: () => this.#reviewAll(),
      handleDigest: (digest, isStored) => this.#check.compare(digest, isStored),
    })
  }

  start(): void {
    const session = this.#session
    const site = this.#site
    for (const group of session.settings.groups) {
      const filter = topicOf({ kind: 'shout', site, node: ANY, group })
      session.subscribe(filter, { retained: false }, (message) => this.#readShout(message))
    }
    this.#shared.proxies.onCapacity(() => this.#reviewAbsent())
    this.#shared.localDuplicates.onChange((peer) => this.#handlePeer(peer))
  }

  #reviewAll(): void {
    for (const node of this.#roster.names()) this.#classify(node)
    for (const node of this.#roster.names()) this.#review(node)
  }

  #readNode(message: Message): void {
    const topic = parseTopic(message.topic)
    if (topic?.kind !== 'status' && topic?.kind !== 'info') return
    const { node, kind } = topic
    const roster = this.#roster
    if (
      !(kind === 'info' ? roster.handleInfo(node, message) : roster.handleStatus(node, message))
    ) {
      const text = `some nodes of the site ${this.#site} do not appear, because the broker keeps too many: remove former ones with --forget`
      this.#session.warn('mqtt-limit', text)
    }
    this.#review(node)
  }

  #readShout(message: Message): void {
    const topic = parseTopic(message.topic)
    if (topic?.kind !== 'shout') return
    const { node, group } = topic
    if (!this.#local.has(node)) this.#pass(node, { group, content: decodeShout(message) })
  }

  #pass(node: string, shout: Shout): void {
    const { proxies, localDuplicates } = this.#shared
    const name = this.#nameOf(node)
    const uuid = this.#present.get(node)?.origin.uuid
    if (this.#doubtful.has(node)) this.#undecided.add(name, shout)
    else if (uuid === undefined || localDuplicates.speaksFor(name, uuid, shout.group)) {
      proxies.shout(name, shout)
    }
  }

  #dropUndecided(name: string): void {
    const { length } = this.#undecided.take(name)
    if (length === 0) return
    const text = `shouts of ${name} were dropped (${length}), because it left within ${DOUBT_MS / 1_000} s and its site shares nodes with this network, so they may have arrived directly: let it stay longer`
    this.#session.warn('mqtt-dropped', text, `shouts of ${name}`)
  }

  #handlePeer(peer: Peer): void {
    for (const node of this.#roster.names()) {
      const isNamesake = hasName(this.#session.lyre, peer, this.#nameOf(node))
      if (this.#roster.infoOf(node)?.uuid === peer.uuid || isNamesake) this.#review(node)
    }
  }

  #reviewAbsent(): void {
    for (const node of this.#roster.names()) {
      if (this.#roster.isOnline(node) && this.#present.get(node)?.proxy.isLeaving !== false) {
        this.#review(node)
      }
    }
  }

  /** Notes whether a node is local. */
  #classify(node: string): void {
    const { localDuplicates } = this.#shared
    const uuid = this.#roster.infoOf(node)?.uuid
    if (uuid && (localDuplicates.isLocal(uuid) || localDuplicates.isProxied(this.#nameOf(node)))) {
      this.#local.add(node)
    } else this.#local.delete(node)
  }

  /** Starts, updates or stops the proxy of a node to match the node's current state. */
  #review(node: string, { isCertain = false } = {}): void {
    const hasNeighbours = this.#local.size > 0
    this.#classify(node)
    const isLocal = this.#local.has(node)
    const isWanted = this.#status.isOnline && this.#roster.isOnline(node) && !isLocal
    const info = isWanted ? this.#roster.infoOf(node) : undefined
    if (isLocal) this.#shared.proxies.takeShouts(this.#nameOf(node))

    const remote = this.#present.get(node)
    // If the node is offline, delete its `keepMs` values: its own site publishes `offline` only
    // after dropping them (mqtt.md 2.6).
    if (!this.#roster.isOnline(node)) remote?.proxy.takeBackKept()
    if (remote && (remote.origin.uuid !== info?.uuid || remote.proxy.isLeaving))
      this.#remove(remote)

    if (info === undefined || isCertain) {
      this.#doubtful.get(node)?.()
      this.#doubtful.delete(node)
    }
    if (info === undefined) this.#handleUnwanted(node)
    if (info === undefined || this.#doubtful.has(node)) return

    if (this.#present.has(node)) this.#present.get(node)?.update(info)
    else if (hasNeighbours && !isCertain) this.#doubt(node)
    else {
      this.#add(node, info)
      for (const shout of this.#undecided.take(this.#nameOf(node))) this.#pass(node, shout)
    }
  }

  #handleUnwanted(node: string): void {
    const uuid = this.#roster.infoOf(node)?.uuid
    const wasHeard = this.#local.has(node) || (uuid && this.#shared.localDuplicates.wasLocal(uuid))
    if (wasHeard) this.#undecided.take(this.#nameOf(node))
    else this.#dropUndecided(this.#nameOf(node))
  }

  #doubt(node: string): void {
    const decide = () => this.#review(node, { isCertain: true })
    this.#doubtful.set(node, this.#session.scope.after(DOUBT_MS, decide))
    for (const shout of this.#shared.proxies.takeShouts(this.#nameOf(node))) this.#pass(node, shout)
  }

  #add(node: string, info: NodeInfo): void {
    const { proxies, calls } = this.#shared
    const proxy = proxies.create(this.#nameOf(node))
    if (proxy === undefined) return
    const status = this.#status
    const origin = {
      site: this.#site,
      node,
      uuid: info.uuid,
      time: () => status.time(),
      canAnswer: () => status.hasProperties,
    }
    const remote = new RemoteNode(this.#session, proxy, calls, origin)
    this.#present.set(node, remote)
    remote.update(info)
    proxy.start()
  }

  #remove(remote: RemoteNode): void {
    const { node, uuid } = remote.origin
    this.#present.delete(node)
    this.#shared.localDuplicates.handleGone(this.#nameOf(node), uuid)
    remote.leave()
  }

  #nameOf(node: string): string {
    return `${this.#site}/${node}`
  }
}
