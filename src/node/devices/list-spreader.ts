// Spreads changes of the list of devices among the peers that are here. New connections compare
// their lists in the handshake.
// Spec: device.md 10.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import type { DeviceList } from '../../../protocol/devices/device-list.ts'
import {
  DEVICES_CHANNEL,
  decodeListNews,
  encodeListNews,
  ListExchange,
  type ListReport,
} from '../../../protocol/devices/list-exchange.ts'
import { ResettableTimer } from '../../base/resettable-timer.ts'
import type { NodePart, PeerChange } from '../node-part.ts'
import type { PublicNode } from '../public-node.ts'
import type { DeviceContext } from './context.ts'
import type { ListSaver } from './list-saver.ts'

/** How many peers are notified of a change each second. Each of them passes it on. */
const PEERS_PER_SECOND = 10
const SECOND_MS = 1_000
const PREVIOUS_HASHES_MAX = 64

/** Keeps the device list of one node in sync with the lists of its peers. */
export class ListSpreader implements NodePart {
  /** The last report of each present peer. */
  readonly reports = new Map<Uuid, ListReport>()
  readonly #lyre: PublicNode
  readonly #context: DeviceContext
  readonly #saver: ListSaver
  readonly #list: DeviceList
  readonly #exchanges = new Map<Uuid, ListExchange>()
  /** The peers to which we have not sent our current hash. */
  readonly #unnotified = new Set<Uuid>()
  /** The peers that want to know when we have saved the list. */
  readonly #askers = new Set<Uuid>()
  /**
   * The earlier hashes of our list. A peer that reports one of them has no entries that we lack.
   */
  readonly #previousHashes = new RecentMap<string, true>(PREVIOUS_HASHES_MAX)
  readonly #listeners = new Set<() => void>()
  readonly #timer: ResettableTimer
  /** How many more peers may be notified before `#secondEndsAt`. */
  #allowance = 0
  #secondEndsAt = Number.NEGATIVE_INFINITY
  #isOpen = false

  constructor(lyre: PublicNode, context: DeviceContext, saver: ListSaver) {
    this.#lyre = lyre
    this.#context = context
    this.#saver = saver
    this.#list = context.gate.device.list
    this.#timer = new ResettableTimer(lyre.clock, () => this.#notifySome())
  }

  prepare(): void {
    this.#previousHashes.set(this.#list.hash, true)
    if (this.#isOpen) return
    this.#isOpen = true
    this.#context.openChannel(DEVICES_CHANNEL).on('message', ({ peer, content: [message] }) => {
      if (message !== undefined && this.#takesPart(peer.uuid))
        this.#handleMessage(peer.uuid, message)
    })
  }

  stop(): void {
    this.#timer.clear()
  }

  handlePeer({ type, peer: { uuid } }: PeerChange): void {
    if (type === 'exit') {
      for (const book of [this.reports, this.#exchanges, this.#unnotified, this.#askers])
        book.delete(uuid)
    } else if (type === 'enter' && this.#takesPart(uuid)) {
      if (this.#context.harmony.claimOf(uuid)?.toldHash === this.#list.hash) return
      this.#unnotified.add(uuid)
      this.#timer.within(0)
    }
  }

  handleChange(): void {
    this.#previousHashes.set(this.#list.hash, true)
    const peers = this.#lyre.peers().filter(({ uuid }) => this.#takesPart(uuid))
    // Shuffle, because if all nodes notified the same peers first, the others would have to wait.
    const drawn = peers.map(({ uuid }) => ({ uuid, place: this.#lyre.random() }))
    for (const { uuid } of drawn.sort((one, other) => one.place - other.place))
      this.#unnotified.add(uuid)
    this.#notifySome()
  }

  handleSaved(): void {
    for (const uuid of [...this.#askers]) this.#answer(uuid)
    this.#context.notify()
  }

  /** Sends our hash to a peer now, and asks for its own once it has saved its list. */
  ask(uuid: Uuid): void {
    if (!this.#takesPart(uuid)) return
    this.#sendHash(uuid)
    this.#send(uuid, encodeListNews({ type: 'ask' }))
  }

  /**
   * Calls back after each report.
   * @returns a function that ends this.
   */
  watch(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  #takesPart(uuid: Uuid): boolean {
    return this.#context.harmony.claimOf(uuid) !== undefined
  }

  #notifySome(): void {
    const now = this.#lyre.clock.now()
    if (now >= this.#secondEndsAt) {
      this.#allowance = PEERS_PER_SECOND
      this.#secondEndsAt = now + SECOND_MS
    }
    for (const uuid of [...this.#unnotified].slice(0, this.#allowance)) {
      this.#allowance--
      this.#sendHash(uuid)
    }
    if (this.#unnotified.size > 0) this.#timer.within(this.#secondEndsAt - now)
  }

  /**
   * Sends our hash to a peer that asked for it, but only once its entries are pulled and the
   * attempt to save them is over.
   */
  #answer(uuid: Uuid): void {
    if (this.#exchanges.get(uuid)?.isPulling || !this.#saver.isSettled) return
    this.#askers.delete(uuid)
    this.#sendHash(uuid)
  }

  #sendHash(uuid: Uuid): void {
    this.#unnotified.delete(uuid)
    const { hash } = this.#list
    const { isSaved, isSettled: isFinal } = this.#saver
    this.#send(uuid, encodeListNews({ type: 'hash', hash, isSaved, isFinal }))
  }

  #handleMessage(uuid: Uuid, message: Uint8Array): void {
    const exchange =
      this.#exchanges.get(uuid) ??
      new ListExchange(this.#list, this.#context.gate.device.networkSignatures)
    this.#exchanges.set(uuid, exchange)
    try {
      const news = decodeListNews(message)
      if (news === undefined) exchange.handleMessage(message)
      else if (news.type === 'ask') this.#askers.add(uuid)
      else {
        if (!this.#previousHashes.has(news.hash) && news.hash !== this.#list.hash) exchange.pull()
        this.reports.set(uuid, news)
        for (const listener of [...this.#listeners]) listener()
      }
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      this.#exchanges.delete(uuid)
      this.#context.harmony.count(`refused: ${error.rule}`)
    }
    for (let next = exchange.pollMessage(); next; next = exchange.pollMessage())
      this.#send(uuid, next)
    if (this.#askers.has(uuid)) this.#answer(uuid)
  }

  #send(uuid: Uuid, message: Uint8Array): void {
    if (this.#lyre.peer(uuid) !== undefined) this.#context.send(uuid, DEVICES_CHANNEL, message)
  }
}
