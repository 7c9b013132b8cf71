/**
 * A network adapter for the Repo of Automerge.
 *
 * The head of each message is JSON: an `arrive` with the id of the sender's repo, which comes
 * first, or a message of a repo. The body is the `data` of that message.
 * @module lyre/automerge
 */

import type {
  Message,
  NetworkAdapterEvents,
  NetworkAdapterInterface,
  PeerId,
  PeerMetadata,
} from '@automerge/automerge-repo'
import { EventEmitter } from 'eventemitter3'
import type { Uuid } from '../../../protocol/base/bytes.ts'
import { jsonExcess, measureJson } from '../../../protocol/base/json-size.ts'
import { isNonArrayObject } from '../../../protocol/base/plain-data.ts'
import type { Synced } from '../../../protocol/peers/sync/member-sync.ts'
import { type Lyre, pause, ResettableTimer, text } from '../kit.ts'
import { SEARCH_MS, Searches, warnOfSilent } from './automerge-searches.ts'
import { DocumentChannel } from './document-channel.ts'
import { costOfCbor } from './memory-cost.ts'

/** The fields of a message head. They come from a peer, and are not validated yet. */
interface Head {
  readonly type?: unknown
  readonly senderId?: unknown
  readonly targetId?: unknown
  readonly peerMetadata?: unknown
  readonly add?: unknown
  readonly remove?: unknown
  readonly newHeads?: unknown
  readonly documentId?: unknown
  readonly sessionId?: unknown
}

const TYPES_WITH_DATA: readonly unknown[] = ['sync', 'request', 'ephemeral']
/** A head contains ids and hashes. This is enough for a thousand of them. */
const HEAD_BYTES_MAX = 65_536
/** A Repo collects changes for 100 ms before it sends them. */
const QUIET_MS = 120
/**
 * The most rounds of QUIET_MS that stop() waits for the repo to finish sending. Syncing a new
 * document takes three messages.
 */
const ROUNDS_MAX = 4

/**
 * Connects a Repo with those of other nodes:
 * `new Repo({ network: [new LyreNetworkAdapter(lyre, 'notes')] })`. It is ready when the first one
 * is there, or when all nodes have answered and 3 seconds have passed. If the repos that are here
 * lack a document, `find()` waits as long for another one.
 */
export class LyreNetworkAdapter
  extends EventEmitter<NetworkAdapterEvents>
  implements NetworkAdapterInterface
{
  peerId?: PeerId
  peerMetadata?: PeerMetadata
  readonly #lyre: Lyre
  readonly #name: string
  #channel: DocumentChannel | undefined
  readonly #repos = new Map<Uuid, PeerId>()
  readonly #uuids = new Map<PeerId, Uuid>()
  /**
   * The `arrive` messages received before the Repo called connect(). Their senders send nothing
   * else until they get our `arrive`.
   */
  readonly #early = new Map<Uuid, Head>()
  readonly #searches: Searches
  /** How many messages about changes the repo has sent. */
  #syncCount = 0
  #isConnected = false
  #isReady = false
  #becomeReady: () => void = () => {}
  readonly #ready = new Promise<void>((resolve) => {
    this.#becomeReady = () => {
      if (this.#isReady) return
      this.#isReady = true
      resolve()
      // A Repo of version 1 waits for this event instead of whenReady().
      EventEmitter.prototype.emit.call(this, 'ready', { network: this })
    }
  })
  readonly #readyTimer: ResettableTimer
  /** The running wait for all peers' repos to arrive. Concurrent searches share it. */
  #meeting: Promise<Synced | undefined> | undefined
  /** The wait for all peers' repos that connect() started. */
  #firstMeeting: Promise<Synced | undefined> | undefined

  /**
   * @param name only repos with the same name connect. They share all documents, unless a
   *   `shareConfig` of the Repo says otherwise.
   * @throws UsageError if this node has another adapter of that name, or if the name is too long.
   */
  constructor(lyre: Lyre, name: string) {
    super()
    this.#lyre = lyre
    this.#name = name
    this.#readyTimer = new ResettableTimer(lyre.clock, () => void this.#giveUp())
    this.#searches = new Searches(
      lyre,
      () => this.#meet(),
      (message) => this.emit('message', message),
    )
    // Open the channel here and not in connect(), because a Repo ignores errors thrown by
    // connect().
    this.#channel = this.#open()
  }

  isReady(): boolean {
    return this.#isReady
  }

  whenReady(): Promise<void> {
    return this.#ready
  }

  /** The Repo calls this. */
  connect(peerId: PeerId, peerMetadata?: PeerMetadata): void {
    if (this.#isConnected) return
    this.peerId = peerId
    if (peerMetadata !== undefined) this.peerMetadata = peerMetadata
    this.#channel ??= this.#open()
    this.#isConnected = true
    this.#readyTimer.within(SEARCH_MS)
    this.#firstMeeting = this.#meet()
    for (const uuid of this.#channel.peers()) this.#greet(uuid)
    for (const [uuid, head] of this.#early) this.#arrive(uuid, head)
    this.#early.clear()
  }

  /** The Repo calls this. */
  send(message: Message): void {
    const { data, ...head } = message
    const uuid = this.#uuids.get(head.targetId)
    if (uuid === undefined || this.#channel === undefined) return
    // Ephemeral messages, such as cursors, may be lost. Changes of documents may not.
    if (head.type === 'ephemeral' && data !== undefined) {
      this.#channel.sendUnlessBusy(uuid, JSON.stringify(head), data)
    } else {
      if (head.type === 'sync') this.#syncCount++
      this.#searches.handleSent(message)
      this.#channel.send(uuid, JSON.stringify(head), data, head.type === 'sync')
    }
  }

  /** The Repo calls this. Peers still get what it has sent, and the node goes on. */
  disconnect(): void {
    this.#readyTimer.clear()
    this.#becomeReady()
    this.#channel?.close()
    this.#channel = undefined
    this.#isConnected = false
  }

  #open(): DocumentChannel {
    return new DocumentChannel(this.#lyre, `automerge/${this.#name}`, {
      enter: (uuid) => {
        if (this.#isConnected) this.#greet(uuid)
      },
      exit: (uuid) => this.#exit(uuid),
      message: (uuid, head, body) => this.#read(uuid, head, body),
      stopping: (signal) => this.#waitForRepo(signal),
      // A Repo shows its documents only to peers, so each one counts.
      hasContent: () => this.#isConnected,
    })
  }

  /** Resolves when all repos have arrived, or at once if the node is stopped. */
  #meet(): Promise<Synced | undefined> {
    this.#meeting ??= Promise.resolve(this.#channel?.awaitPeers()).finally(() => {
      this.#meeting = undefined
    })
    return this.#meeting
  }

  /**
   * Becomes ready without any peer repo, once all nodes have answered. The Repo may then report
   * documents as unavailable.
   */
  async #giveUp(): Promise<void> {
    const synced = await ((await this.#firstMeeting) ?? this.#meet())
    if (!this.#isReady) warnOfSilent(this.#lyre, synced)
    this.#becomeReady()
  }

  /**
   * Waits until the repo stops sending changes. A Repo has no API that tells whether changes are
   * pending.
   */
  async #waitForRepo(signal: AbortSignal): Promise<void> {
    for (let round = 0; round < ROUNDS_MAX && this.#repos.size > 0 && !signal.aborted; round++) {
      const count = this.#syncCount
      await pause(this.#lyre.clock, QUIET_MS, signal)
      await this.#channel?.sent()
      if (this.#syncCount === count) return
    }
  }

  #greet(uuid: Uuid): void {
    const { peerId: senderId, peerMetadata = {} } = this
    this.#channel?.send(uuid, JSON.stringify({ type: 'arrive', senderId, peerMetadata }))
  }

  #exit(uuid: Uuid): void {
    this.#early.delete(uuid)
    const peerId = this.#repos.get(uuid)
    if (peerId === undefined) return
    this.#repos.delete(uuid)
    this.#uuids.delete(peerId)
    this.#searches.handleExit(peerId)
    if (this.#repos.size === 0) this.#searches.clear()
    this.emit('peer-disconnected', { peerId })
  }

  #read(uuid: Uuid, head: Uint8Array, data: Uint8Array): void {
    const message = readHead(head)
    if (message === undefined) return
    const known = this.#repos.get(uuid)
    if (message.type === 'arrive') {
      if (!this.#isConnected) this.#early.set(uuid, message)
      else if (known === undefined) this.#arrive(uuid, message)
    } else if (known !== undefined && message.targetId === this.peerId) {
      // Only ephemeral messages may name another sender, because repos relay those.
      if (message.type !== 'ephemeral' && message.senderId !== known) return
      if (data.length === 0 && TYPES_WITH_DATA.includes(message.type)) return
      if (message.type === 'ephemeral' && !this.#channel?.admits(uuid, costOfCbor(data))) return
      this.#searches.handleReceived({ ...message, ...(data.length > 0 && { data }) } as Message)
    }
  }

  #arrive(uuid: Uuid, { senderId, peerMetadata }: Head): void {
    if (!isId(senderId) || senderId === this.peerId || !isNonArrayObject(peerMetadata)) return
    if ('storageId' in peerMetadata && !isId(peerMetadata.storageId)) return
    const peerId = senderId as PeerId
    // A program that restarts after a crash may reuse its repo id before its old node has exited,
    // so drop the old node.
    const former = this.#uuids.get(peerId)
    if (former !== undefined) this.#exit(former)
    this.#repos.set(uuid, peerId)
    this.#uuids.set(peerId, uuid)
    this.emit('peer-candidate', { peerId, peerMetadata })
    this.#readyTimer.clear()
    this.#becomeReady()
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'LyreNetworkAdapter'
  }
}

/** @returns undefined if it is no message that a repo can read. */
function readHead(head: Uint8Array): Head | undefined {
  if (jsonExcess(measureJson(head), HEAD_BYTES_MAX) !== undefined) return undefined
  let message: unknown
  try {
    message = JSON.parse(text(head))
  } catch {
    return undefined
  }
  if (!isNonArrayObject(message) || 'data' in message) return undefined
  const { type, senderId, documentId, sessionId, add = [], remove = [], newHeads }: Head = message
  // A Repo validates none of these fields, and a wrong one would crash the process.
  if (!isId(senderId) || (type === 'ephemeral' && !isId(sessionId))) return undefined
  if (documentId !== undefined && !isId(documentId)) return undefined
  if (type === 'remote-subscription-change') {
    return isTexts(add) && isTexts(remove) ? message : undefined
  }
  if (type === 'remote-heads-changed') {
    const isRight = (value: unknown) =>
      isNonArrayObject(value) && 'heads' in value && isTexts(value.heads)
    return isNonArrayObject(newHeads) && Object.values(newHeads).every(isRight)
      ? message
      : undefined
  }
  return message
}

/** A Repo uses ids as keys of plain objects, so names such as `__proto__` are refused. */
function isId(value: unknown): value is string {
  return typeof value === 'string' && !(value in Object.prototype)
}

function isTexts(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string')
}
