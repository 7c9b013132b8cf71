// The replication state machine of a map. It pushes writes, runs Merkle syncs with peers, and
// confirms what is on its disk.
// Spec: maps.md 4 to 6.

import type { Uuid } from '../base/bytes.ts'
import { RecentMap } from '../base/recent-map.ts'
import { NEVER } from '../base/time.ts'
import type { Frames } from '../zre/zre.ts'
import { AntiEntropy, ROUND_MIN_MS } from './anti-entropy.ts'
import { ConflictFetch, losersOf } from './conflict-fetch.ts'
import { type Entry, type Packed, sizeOf } from './entry.ts'
import type { EntryTable } from './entry-table.ts'
import {
  type Answer,
  decodeMapMessage,
  encodeMapMessage,
  type MapMessage,
  type Objection,
  type Proposal,
  type Tag,
  tagOf,
} from './maps.ts'
import { answerOf, MerkleSync, piecesOf } from './merkle-sync.ts'
import { EMPTY } from './merkle-tree.ts'
import { PATIENCE_MS, PeerSyncState, type Reported } from './peer-sync-state.ts'

const STRANDED_ROOTS_MAX = 64
/**
 * Request numbers start at a random value below this, so that a late answer from before a reopening
 * matches no request.
 */
const NUMBER_BASE_MAX = 2 ** 52

export interface ReplicaOptions {
  /** Whether the node keeps the map on its disk. */
  readonly isHolder: boolean
  /** How long to look for a holder whose map is open. Undefined: until handleSearched(). */
  readonly findMs: number | undefined
  /** How many peers have the map open. Some of them may not have entered its channel yet. */
  readonly peerCount: () => number
  /** Why this node's validator rejects a proposed value. Undefined if it accepts the value. */
  readonly objectTo: (proposal: Proposal) => string | undefined
  /** From 0 to below 1. */
  readonly random: () => number
}

/** A message to send. A PUSH may be dropped for a slow peer, if handleDrain() is called later. */
export interface Outgoing {
  readonly to: readonly Uuid[]
  readonly frame: Uint8Array
  readonly isPush: boolean
}

/** The Merkle sync in progress. Only one runs at a time. */
interface SyncInProgress {
  readonly peer: PeerSyncState
  readonly merkleSync: MerkleSync
  readonly reported: Reported
  /**
   * For a sync of stranded (unauthorized) entries: their root hash, and whether they are for a
   * review.
   */
  readonly strandedRoot: Packed | undefined
  readonly isReview: boolean
  readonly beganAt: number
  movedAt: number
}

/** One node's replica of a map. All times are on the map's clock. */
export class Replica {
  readonly #table: EntryTable
  readonly #options: ReplicaOptions
  readonly #peers = new Map<Uuid, PeerSyncState>()
  /** The queue of peers to sync with, because they may have new entries. */
  readonly #wanted = new Set<PeerSyncState>()
  readonly #antiEntropy: AntiEntropy
  readonly #numberBase: number
  /** The roots of stranded entries whose counters this node has. */
  readonly #strandedRoots = new RecentMap<Packed, true>(STRANDED_ROOTS_MAX)
  #outgoing: Outgoing[] = []
  #sync: SyncInProgress | undefined
  #number: number
  #now: number
  /** The deadline of `findMs`. NEVER once it has passed. */
  #foundAt: number
  /**
   * Until this deadline, opening waits for a STATE from each peer that has the map open. NEVER once
   * it has passed.
   */
  #heardAt: number
  #isSearching: boolean
  #isOpen = false
  #isCaughtUp = false
  #progressCount = 0
  #savedCount = -1
  /** The bytes of the values when an entry was last refused for a limit. */
  #fullBytes: number | undefined

  constructor(table: EntryTable, options: ReplicaOptions, now: number) {
    this.#table = table
    this.#options = options
    this.#antiEntropy = new AntiEntropy(options.random)
    this.#numberBase = Math.floor(options.random() * NUMBER_BASE_MAX)
    this.#number = this.#numberBase
    this.#now = now
    this.#isSearching = options.findMs === undefined
    this.#foundAt = now + (options.findMs ?? NEVER)
    this.#heardAt = this.#foundAt + PATIENCE_MS
  }

  /** Whether it has caught up with a holder whose map is open, or has found none in time. */
  get isOpen(): boolean {
    return this.#isOpen
  }

  /** Whether it has caught up with a holder at least once. */
  get isCaughtUp(): boolean {
    return this.#isCaughtUp
  }

  /** How many answers have advanced a Merkle sync. */
  get progressCount(): number {
    return this.#progressCount
  }

  /** Whether a peer may have entries that this node lacks. */
  get isBehind(): boolean {
    return this.#sync !== undefined || this.#wanted.size > 0
  }

  /**
   * Whether this node is diskless and has entries that no connected holder has, for example after a
   * holder was restored.
   */
  get isAhead(): boolean {
    if (this.#options.isHolder || this.isBehind) return false
    const holders = this.holders()
    return (
      holders.length > 0 &&
      holders.every(({ reported }) => reported.root !== this.#table.allowed.root)
    )
  }

  /** Whether a limit keeps entries of peers out. */
  get isFull(): boolean {
    return this.#fullBytes !== undefined
  }

  /** Whether a holder has reported the same entries as this node has. */
  get isMirrored(): boolean {
    return this.holders().some(({ reported }) => reported.root === this.#table.allowed.root)
  }

  /** The peers that keep the map on their disks. */
  holders(): Readonly<PeerSyncState>[] {
    return [...this.#peers.values()].filter(({ isHolder }) => isHolder)
  }

  handleEnter(uuid: Uuid): void {
    if (this.#peers.has(uuid)) return
    const peer = new PeerSyncState(uuid)
    this.#peers.set(uuid, peer)
    this.#sendState(peer)
  }

  handleExit(uuid: Uuid, now: number): void {
    const peer = this.#peers.get(uuid)
    if (peer === undefined) return
    this.#now = now
    this.#peers.delete(uuid)
    this.#wanted.delete(peer)
    this.#antiEntropy.forget(peer)
    if (this.#sync?.peer === peer) this.#sync = undefined
    this.#advance()
  }

  /** @throws WireError if the message is unreadable, or does not fit its request. */
  handleMessage(uuid: Uuid, frames: Frames, now: number): void {
    const peer = this.#peers.get(uuid)
    const message = peer && decodeMapMessage(this.#table.hash, frames, now)
    if (peer === undefined || message === undefined) return
    this.#now = now
    this.#handle(peer, message)
    this.#advance()
  }

  /** The node has met all nodes that have the map open, or has given up on them. */
  handleSearched(now: number): void {
    this.#now = now
    this.#isSearching = false
    this.#heardAt = now + PATIENCE_MS
    this.#advance()
  }

  /** Whether this node has caught up with a peer, or need not because the peer has no disk. */
  hasHeard(uuid: Uuid): boolean {
    const peer = this.#peers.get(uuid)
    return peer !== undefined && (peer.isHolder === false || peer.isCaughtUp)
  }

  /** The disk has the table as it was at this `changeCount`. */
  handleSaved(changeCount: number): void {
    this.#savedCount = changeCount
    for (const peer of this.#peers.values()) this.#confirmSaved(peer)
  }

  /** The backpressure from a peer has ended. It gets a STATE, because it may have missed a PUSH. */
  handleDrain(uuid: Uuid): void {
    const peer = this.#peers.get(uuid)
    if (peer !== undefined) this.#sendState(peer)
  }

  /** The rights have changed. */
  handleRights(now: number): void {
    this.#now = now
    this.#table.reconsider()
    this.#retryRefused()
    this.#sendStateSoon()
    this.#advance()
  }

  handleTimeout(now: number): void {
    this.#now = now
    if (this.#table.handleTimeout(now)) this.#sendStateSoon()
    if (now >= this.#foundAt) this.#foundAt = NEVER
    if (now >= this.#heardAt) this.#heardAt = NEVER
    const sync = this.#sync
    if (sync !== undefined && now >= this.#deadlineOf(sync)) {
      const { peer } = sync
      peer.giveUp(now - sync.movedAt)
      this.#sync = undefined
      this.#wanted.delete(peer)
      this.#wanted.add(peer)
    }
    this.#advance()
  }

  /** Applies and sends the writes of this node. A holder has saved them before. */
  publish(entries: readonly Entry[], now: number): void {
    this.#now = now
    for (const entry of entries) this.#table.commit(entry, now)
    const to = [...this.#peers.keys()]
    const kept = entries.filter((entry) => this.#table.get(entry.key) === entry)
    for (const piece of to.length === 0 ? [] : piecesOf(kept, sizeOf)) {
      this.#send(to, { type: 'push', peers: to.map(tagOf), entries: piece })
    }
    this.#sendStateSoon()
  }

  /**
   * Asks a holder to confirm that it has saved this node's entries.
   * @param number must exceed all numbers used before the last change.
   */
  ask(uuid: Uuid, number: number): void {
    const peer = this.#peers.get(uuid)
    if (peer === undefined) return
    peer.askedNumber = number
    const { root } = this.#table.allowed
    this.#send([uuid], { type: 'confirm', number: this.#numberBase + number, root })
  }

  /**
   * Asks holders whether their validators accept these values. Each answer sets that holder's
   * `verdict`.
   */
  propose(to: readonly Uuid[], proposals: readonly Proposal[]): void {
    const number = ++this.#number
    for (const uuid of to) this.#peers.get(uuid)?.awaitVerdict(number)
    this.#send(to, { type: 'check', number, proposals })
  }

  /** Also fetches the stranded entries of all holders. */
  review(now: number): void {
    this.#now = now
    for (const peer of this.#peers.values()) {
      if (!peer.isHolder) continue
      peer.isUnderReview = true
      this.#wanted.add(peer)
    }
    this.#advance()
  }

  /** Asks the holders for the conflicts that they keep. A later call ends the earlier fetches. */
  fetchConflicts(): Map<Uuid, ConflictFetch> {
    const fetches = new Map<Uuid, ConflictFetch>()
    for (const peer of this.#peers.values()) {
      if (!peer.keepsLosers) continue
      peer.conflictFetch = new ConflictFetch(this.#table, ++this.#number)
      fetches.set(peer.uuid, peer.conflictFetch)
      this.#requestConflicts(peer)
    }
    return fetches
  }

  /** What has to be sent since the last call. */
  takeOutgoing(): Outgoing[] {
    const outgoing = this.#outgoing
    this.#outgoing = []
    return outgoing
  }

  pollTimeout(): number {
    const at = this.#sync === undefined ? NEVER : this.#deadlineOf(this.#sync)
    return Math.min(at, this.#roundAt(), this.#foundAt, this.#heardAt, this.#table.pollTimeout())
  }

  #handle(peer: PeerSyncState, message: MapMessage): void {
    const { reported } = peer
    switch (message.type) {
      case 'state':
        peer.isHolder = message.isHolder
        peer.isOpen = message.isOpen
        peer.keepsLosers = message.keepsLosers === true
        // Skip a peer that is still catching up: it sends another STATE when it is done, and little
        // differs by then.
        if (!message.isHolder || (this.#isOpen && !message.isOpen)) return
        peer.strandedRoot = message.stranded
        peer.awaitsReply ||= !message.isReply
        this.#want(peer, { ...reported, root: message.root })
        if (this.#lacksCounters(peer)) this.#wanted.add(peer)
        break

      case 'push':
        this.#receive(peer, message.entries, message.peers)
        break

      case 'confirm':
        if (!this.#options.isHolder) return
        this.#want(peer, { ...reported, root: message.root, asked: message.number })
        break

      case 'confirmed': {
        const answered = message.number - this.#numberBase
        if (answered > 0 && answered <= peer.askedNumber)
          this.#want(peer, { ...reported, root: message.root, answered })
        break
      }

      case 'check': {
        const objection = this.#firstObjection(message.proposals)
        const { number } = message
        this.#send([peer.uuid], { type: 'checked', number, ...(objection && { objection }) })
        break
      }

      case 'checked':
        peer.handleVerdict(message.number, message.objection)
        break

      case 'conflicts':
        this.#send([peer.uuid], losersOf(this.#table, message))
        break

      case 'losers':
        if (peer.conflictFetch?.handleAnswer(message)) this.#requestConflicts(peer)
        break

      case 'compare':
      case 'get': {
        const tree = message.isStranded ? this.#table.stranded : this.#table.allowed
        const peers = () => [...this.#peers.keys()].map(tagOf)
        this.#send([peer.uuid], answerOf(tree, message, peers))
        // Send our root hash soon: if one open holder lacks entries, others may too.
        if (peer.isHolder && peer.isOpen && message.type === 'get') this.#sendStateSoon()
        break
      }

      default:
        this.#handleAnswer(peer, message)
    }
  }

  #requestConflicts(peer: PeerSyncState): void {
    const request = peer.conflictFetch?.request
    if (request === undefined) peer.conflictFetch = undefined
    else this.#send([peer.uuid], request)
  }

  #firstObjection(proposals: readonly Proposal[]): Objection | undefined {
    for (const proposal of proposals) {
      const reason = this.#options.objectTo(proposal)
      if (reason !== undefined) return { key: proposal.key, reason }
    }
    return undefined
  }

  #handleAnswer(peer: PeerSyncState, answer: Answer): void {
    const sync = this.#sync
    if (sync?.peer !== peer || !sync.merkleSync.handleAnswer(answer)) return
    sync.movedAt = this.#now
    this.#progressCount++
    const entries = answer.type === 'entries' ? answer.entries : []
    if (sync.merkleSync.isStranded) for (const entry of entries) this.#table.noteFloor(entry)
    if (!sync.merkleSync.isStranded || sync.isReview)
      this.#receive(peer, entries, sync.merkleSync.peers, sync.isReview)
    this.#request(sync)
  }

  /**
   * Merges a peer's entries.
   * @param reached the sender's own peers. Our other peers may learn of the entries only from this
   *   node.
   */
  #receive(
    peer: PeerSyncState,
    entries: readonly Entry[],
    reached: readonly Tag[],
    isReview = false,
  ): void {
    let isChanged = false
    for (const entry of entries) {
      const result = this.#table.receive(entry, this.#now, isReview)
      if (result === 'new') isChanged = true
      else if (result !== 'known' && !isReview) peer.isRefused = true
      if (result === 'full') this.#fullBytes = this.#table.valueBytes
    }
    if (!isChanged) return
    const tags = new Set(reached)
    for (const other of this.#peers.values()) {
      if (other !== peer && !tags.has(tagOf(other.uuid))) other.isMissed = true
    }
    this.#sendStateSoon()
  }

  #want(peer: PeerSyncState, reported: Reported): void {
    peer.reported = reported
    if (!this.#settleIfKnown(peer)) this.#wanted.add(peer)
  }

  /** Skips the Merkle sync if the peer's root hash shows that it has nothing new. */
  #settleIfKnown(peer: PeerSyncState): boolean {
    const { root } = peer.reported
    if (root === EMPTY || root === this.#table.allowed.root) peer.isRefused = false
    else if (root !== peer.pulledRoot) return false
    this.#settle(peer, peer.reported)
    return true
  }

  /**
   * Whether we lack the counters of a peer's stranded entries. Stays false until the peer's next
   * STATE, even if our own entries change.
   */
  #lacksCounters(peer: PeerSyncState): boolean {
    const root = peer.strandedRoot
    if (root === undefined) return false
    if (root !== this.#table.stranded.root && !this.#strandedRoots.has(root)) return true
    peer.strandedRoot = undefined
    return false
  }

  #settle(peer: PeerSyncState, { root, asked, answered }: Reported): void {
    peer.pulledRoot = root
    peer.isCaughtUp = true
    peer.isSilent = false
    peer.confirmed = Math.max(peer.confirmed, answered)
    if (peer.isHolder) this.#isCaughtUp = true
    if (peer.reported.asked === asked) peer.reported = { ...peer.reported, asked: 0 }
    if (asked > 0 && !peer.isRefused) {
      peer.queueConfirmation({ number: asked, changeCount: this.#table.changeCount })
      this.#confirmSaved(peer)
    }
    // Reply with our root, because the peer may lack entries too. Never reply to a reply: a refused
    // entry would make that loop forever.
    const isDue = peer.awaitsReply && this.#isOpen && root !== this.#table.allowed.root
    peer.awaitsReply = false
    if (isDue && this.#options.isHolder) this.#sendState(peer, true)
  }

  #confirmSaved(peer: PeerSyncState): void {
    const number = peer.takeConfirmable(this.#savedCount)
    if (number === 0) return
    this.#send([peer.uuid], { type: 'confirmed', number, root: this.#table.allowed.root })
  }

  /** Does what is due. */
  #advance(): void {
    if (
      this.#fullBytes !== undefined &&
      this.#table.valueBytes < this.#fullBytes &&
      !this.isBehind
    ) {
      this.#fullBytes = undefined
      this.#retryRefused()
    }

    if (this.#now >= this.#roundAt()) {
      for (const peer of this.#antiEntropy.take([...this.#peers.values()], this.#now))
        this.#sendState(peer)
    }

    for (const peer of this.#wanted) {
      if (this.#sync !== undefined) break
      const isKnown = this.#settleIfKnown(peer)
      this.#wanted.delete(peer)
      if (!isKnown || peer.isUnderReview || this.#lacksCounters(peer)) this.#begin(peer, isKnown)
    }

    if (this.#isOpen || !this.#canOpen()) return
    this.#isOpen = true
    this.#foundAt = NEVER
    this.#heardAt = NEVER
    if (this.#options.isHolder) for (const peer of this.#peers.values()) this.#sendState(peer)
    this.#sendStateSoon()
  }

  #canOpen(): boolean {
    if (this.#isSearching) return false
    const holders = this.holders()
    const isDone = (one: PeerSyncState): boolean => one.isCaughtUp && !this.#lacksCounters(one)
    if (!holders.every((one) => isDone(one) || one.isSilent)) return false
    const heard = [...this.#peers.values()].filter(({ isHolder }) => isHolder !== undefined)
    if (heard.length < this.#options.peerCount() && this.#heardAt !== NEVER) return false
    if (this.#foundAt === NEVER) return true
    return holders.some((one) => one.isOpen && one.pulledRoot === one.reported.root)
  }

  #begin(peer: PeerSyncState, isStranded: boolean): void {
    const merkleSync = new MerkleSync(
      isStranded ? this.#table.stranded : this.#table.allowed,
      isStranded,
    )
    if (!isStranded) {
      peer.isRefused = false
      peer.pulledRoot = undefined
    }
    const { reported, strandedRoot } = peer
    const isReview = isStranded && peer.isUnderReview
    this.#sync = {
      peer,
      merkleSync,
      reported,
      strandedRoot,
      isReview,
      beganAt: this.#now,
      movedAt: this.#now,
    }
    this.#request(this.#sync)
  }

  #request({ peer, merkleSync, reported, strandedRoot, isReview }: SyncInProgress): void {
    const request = merkleSync.next(++this.#number)
    if (request !== undefined) {
      this.#send([peer.uuid], request)
      return
    }
    this.#sync = undefined
    peer.resetPatience()
    if (isReview) peer.isUnderReview = false
    if (!merkleSync.isStranded) this.#settle(peer, reported)
    else if (strandedRoot !== undefined) this.#strandedRoots.set(strandedRoot, true)
    if (peer.isUnderReview || this.#lacksCounters(peer)) this.#wanted.add(peer)
  }

  /** A slow peer must not keep the others waiting. */
  #deadlineOf({ peer, beganAt, movedAt }: SyncInProgress): number {
    const isAwaited = this.#wanted.size > Number(this.#wanted.has(peer))
    return (isAwaited ? beganAt : movedAt) + peer.patienceMs
  }

  #retryRefused(): void {
    for (const peer of this.#peers.values()) {
      peer.pulledRoot = undefined
      if (!peer.isRefused || !peer.isHolder) continue
      // Force a sync with a dummy root hash, because the peer's real one is unknown after a refused
      // PUSH.
      peer.reported = { ...peer.reported, root: '' }
      this.#wanted.add(peer)
    }
  }

  #sendStateSoon(): void {
    if (this.#options.isHolder && this.#isOpen) this.#antiEntropy.hurry(this.#now)
  }

  /**
   * Delays the next anti-entropy round while a sync is advancing, because the root hash is about to
   * change.
   */
  #roundAt(): number {
    return Math.max(this.#antiEntropy.dueAt, (this.#sync?.movedAt ?? -NEVER) + ROUND_MIN_MS)
  }

  #sendState(peer: PeerSyncState, isReply = false): void {
    const { root } = this.#table.allowed
    const isOpen = this.#isOpen
    const { isHolder } = this.#options
    const stranded = isHolder ? this.#table.stranded.root : EMPTY
    peer.isMissed = false
    this.#send([peer.uuid], {
      type: 'state',
      isHolder,
      isOpen,
      isReply,
      keepsLosers: isHolder,
      root,
      ...(stranded !== EMPTY && { stranded }),
    })
  }

  #send(to: readonly Uuid[], message: MapMessage): void {
    const frame = encodeMapMessage(message, this.#now)
    this.#outgoing.push({ to, frame, isPush: message.type === 'push' })
  }
}
