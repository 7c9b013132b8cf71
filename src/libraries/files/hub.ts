// The per-node hub of `lyre/files`: announces and tracks offers as live values, and routes transfer
// messages over the channel.
// Spec: files.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import {
  decodeFilesMessage,
  FILES_CHANNEL,
  type FilesMessage,
  type FilesProblem,
  groupOfOffer,
  isNewer,
  newestOf,
  OFFERS_SUBSCRIPTION,
  type OfferId,
  type OfferValue,
  offerKey,
  PART_BYTES,
  readOffer,
  readRestoredOffer,
  writeOffer,
} from '../../../protocol/files/files.ts'
import { decodeBundle } from '../../../protocol/files/message-bundles.ts'
import { VersionCatalog } from '../../../protocol/files/version-catalog.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { isMember, pairOf, privateGroup } from '../../../protocol/values/private-groups.ts'
import {
  type Channel,
  knownValues,
  type Lyre,
  onAbort,
  perNode,
  Scope,
  SerialQueue,
  UsageError,
} from '../kit.ts'
import { OfferEndedError } from './errors.ts'
import { MachineRegistry } from './machine-registry.ts'
import { FileMetrics } from './metrics.ts'
import { FileOutbox } from './outbox.ts'
import type { Holder, Holding } from './served-version.ts'
import { type OfferRight, OfferSignatures } from './signatures.ts'
import { Transfer, type TransferOptions, type TransferPeers } from './transfer.ts'
import { Uploads } from './uploads.ts'
import { PeerProblems, warnOfOffer } from './warnings.ts'

/** How many fetched offers a node serves. Each takes one of its live values. */
const FETCHED_MAX = 64
/**
 * The lower limit on served offers in a network with device keys, where a signature doubles the
 * size of each live value.
 */
const SIGNED_FETCHED_MAX = 32
/** How many write records a node keeps in memory, for fetches with the option `memory`. */
const RECORDS_MAX = 256
/**
 * The longest group name that fits, beside the series id, into the 255 bytes of a live value's key.
 */
const GROUP_BYTES_MAX = 255 - offerKey('0'.repeat(32), '').length

/** Returns the FilesHub of a node, and creates it on first use. */
export const filesOf = perNode((lyre) =>
  Scope.overRestarts(lyre).setUp((scope) => new FilesHub(scope)),
)

/** A peer that has a version of an offer, or a part of it. */
export interface HolderRecord {
  readonly peer: Peer
  readonly value: OfferValue
}

/**
 * All offers that one node publishes, fetches or knows of. An offer's `key` is the key of its live
 * value.
 */
export class FilesHub {
  readonly lyre: Lyre
  readonly problems: PeerProblems
  readonly signatures: OfferSignatures
  readonly catalog = new VersionCatalog(() => this.signatures.isEnforced)
  readonly machines = new MachineRegistry()
  /**
   * The write records of fetches with the option `memory`, keyed by the path that each record file
   * would have.
   */
  readonly records = new RecentMap<string, string>(RECORDS_MAX)
  /** How many fetches of each offer in a row a newer version has ended. */
  readonly interruptions = new RecentMap<string, number>(RECORDS_MAX)
  readonly #scope: Scope
  readonly #channel: Channel
  readonly #outbox: FileOutbox
  readonly #metrics: FileMetrics
  readonly #uploads: Uploads
  readonly #holdings = new Map<string, Holding>()
  /** The ancestry and the stage that were last announced for each holding. */
  readonly #announcedFacts = new WeakMap<Holding, string>()
  readonly #holders = new Map<string, Map<Uuid, HolderRecord>>()
  /** The restored offers of peers. Only kept folders and publishers look at them. */
  readonly #restored = new Map<string, Map<Uuid, HolderRecord>>()
  /** The offers that are refused, because their signer lacks a right or is unknown. */
  readonly #refused = new Map<string, Map<Uuid, HolderRecord>>()
  /** Predicates for whether this node installs an offer as an update. */
  readonly #installers = new Set<(group: string, name: string) => boolean>()
  /** The version that each transfer fetches. */
  readonly #transfers = new Map<Transfer, { readonly key: string; readonly version: OfferValue }>()
  readonly #watchers = new Set<(key: string) => void>()
  /** A queue for each offer key, which serializes the fetches of that offer. */
  readonly #fetches = new Map<string, SerialQueue>()
  /** Paths that are being written, and the keys of their offers. */
  readonly #claimed = new Map<string, string>()
  #privateCount = 0

  /** @throws UsageError if the node cannot send pieces. */
  constructor(scope: Scope) {
    const { lyre } = scope
    this.lyre = lyre
    this.#scope = scope
    this.signatures = new OfferSignatures(scope)
    this.problems = new PeerProblems(scope)
    this.#channel = scope.channel(FILES_CHANNEL)
    this.#outbox = new FileOutbox(lyre.clock, this.#channel)
    this.#check()

    this.#metrics = new FileMetrics(lyre, () => this.#holdings.values())
    this.#uploads = new Uploads(
      lyre,
      this.#outbox,
      this.#metrics,
      (uuid, id) => this.#find(uuid, id),
      ({ key, value: { id } }) => this.senders(key, id).map(({ value }) => value),
    )

    scope.on(this.#channel, 'enter', ({ peer }) => this.#updateTransfers(peer.uuid))
    scope.on(this.#channel, 'exit', ({ peer }) => {
      this.#uploads.handleExit(peer.uuid)
      this.#updateTransfers(peer.uuid)
    })
    scope.on(this.#channel, 'message', ({ peer, content }) => this.#read(peer.uuid, content))

    scope.own(lyre.want(OFFERS_SUBSCRIPTION))
    scope.on(lyre, 'value', ({ peer, key, value }) => this.#handleValue(peer, key, value))
    for (const { peer, key, value } of knownValues(lyre)) this.#handleValue(peer, key, value)

    if (!this.signatures.rights.hasDevices) return
    scope.own(this.signatures.rights.watch(() => this.reconsider()))
    // Announce the offers again after a start, because a node cannot sign them before its first
    // start.
    scope.on(lyre, 'start', () => this.reconsider())
  }

  /**
   * Registers which offers need the right `update`. Call reconsider() when that changes.
   * @returns a function that unregisters.
   */
  addInstaller(installs: (group: string, name: string) => boolean): () => void {
    this.#installers.add(installs)
    return () => {
      this.#installers.delete(installs)
      this.#scope.defer(() => this.reconsider())
    }
  }

  /** The permission that the signer of an offer needs in the list of devices. */
  rightFor(key: string, { name, release }: OfferValue): OfferRight {
    const group = groupOfOffer(key) ?? ''
    const isUpdate = release ?? [...this.#installers].some((installs) => installs(group, name))
    return isUpdate ? 'update' : 'share'
  }

  /**
   * Why this node refuses a version, or undefined if it accepts it. It warns as Rights.refusal()
   * does.
   */
  refusal(key: string, value: OfferValue): string | undefined {
    return this.signatures.refusal(key, value, this.rightFor(key, value))
  }

  /** The error for a version that this node no longer accepts. */
  #errorOfRefusal(key: string, value: OfferValue): Error {
    // Treat it as an ended offer, because once the device list is enforced, the publisher offers it
    // again under another key.
    const hasMoved = this.signatures.presentKey(key, value.name) !== key
    if (hasMoved)
      return new OfferEndedError(`${value.name} was offered before lyre devices enforce`)
    return new UsageError(`${this.refusal(key, value)}`)
  }

  /** @throws UsageError or OfferEndedError if the version is refused. */
  checkRight(key: string, value: OfferValue): void {
    if (!this.#isAccepted(key, value)) throw this.#errorOfRefusal(key, value)
  }

  /** Rechecks the rights for all offers, including this node's own. */
  reconsider(): void {
    if (!this.signatures.rights.hasDevices) return
    if (this.signatures.isEnforced) this.signatures.forgetUnsigned()
    const announced = knownValues(this.lyre).filter(({ key }) => groupOfOffer(key) !== undefined)
    for (const { peer, key, value } of announced) this.#record(peer, key, value)
    for (const holding of this.#holdings.values()) this.announce(holding)
    for (const transfer of this.#transfers.keys()) this.#checkVersion(transfer)
    for (const { peer } of announced) this.#updateTransfers(peer.uuid)
    for (const key of new Set([...announced.map(({ key }) => key), ...this.ownKeys()]))
      this.#handleOfferChange(key)
  }

  /** The refused offers of peers under this key. */
  refused(key: string): HolderRecord[] {
    return [...(this.#refused.get(key)?.values() ?? [])]
  }

  /** The keys of all refused offers. */
  refusedKeys(): string[] {
    return [...this.#refused.keys()]
  }

  /**
   * Returns the name of a new private group for this node and a peer.
   * @throws UsageError if the peer is not connected.
   */
  groupWith(peer: Pick<Peer, 'uuid'>): string {
    const to = this.lyre.peers().find(({ uuid }) => uuid === peer?.uuid)?.uuid
    if (to === undefined) {
      throw new UsageError('files are offered to a group by its name, or to a peer that is here')
    }
    return privateGroup({ from: this.lyre.uuid, to }, ++this.#privateCount)
  }

  /**
   * Joins a group, because only its members learn of its offers.
   * @throws UsageError if its name is wrong.
   */
  join(group: string): void {
    if (pairOf(group) !== undefined) return
    checkGroup(group)
    if (!this.lyre.ownGroups().includes(group)) this.lyre.join(group)
  }

  /**
   * Offers a version to its group, even if pieces are missing. It replaces this node's previous
   * offer with the same key.
   * @throws UsageError above 256 live values.
   */
  add(holding: Holding): void {
    const { key } = holding
    this.catalog.learn(key, this.#signedOf(holding))
    this.#set(holding)
    // Move it to the end of the map, because trim() removes the first holdings as the oldest.
    this.#holdings.delete(key)
    this.#holdings.set(key, holding)
  }

  /** Stops serving the oldest fetched offers if there are too many. */
  trim(): void {
    const fetched = [...this.#holdings.values()].filter(
      ({ held, value, isKept }) => held.isComplete && !value.source && !isKept,
    )
    const countMax = this.signatures.rights.hasDevices ? SIGNED_FETCHED_MAX : FETCHED_MAX
    for (const holding of fetched.slice(0, -countMax)) this.remove(holding)
  }

  /** Announces the state of a holding to peers, in its live value. */
  announce(holding: Holding): void {
    if (!this.has(holding)) return
    try {
      this.#set(holding)
    } catch (error) {
      // Ignore it if a longer piece count pushes the live values over their total size limit. Peers
      // keep the last count.
      if (!(error instanceof UsageError)) throw error
    }
  }

  remove(holding: Holding): void {
    if (!this.has(holding)) return
    this.#holdings.delete(holding.key)
    this.lyre.set(holding.key, undefined)
  }

  has(holding: Holding): boolean {
    return this.#holdings.get(holding.key) === holding
  }

  /** This node's own offer under a key, unless that is restored. */
  own(key: string): OfferValue | undefined {
    const holding = this.#holdings.get(key)
    return holding && !holding.value.isRestored ? this.#offerOf(holding) : undefined
  }

  /** Whether this node is the publisher under a key, even if its offer is currently refused. */
  isSource(key: string): boolean {
    return this.#holdings.get(key)?.value.source === true
  }

  /** This node's holding of a version, if it has one. */
  holding(key: string, id: OfferId): Holding | undefined {
    const holding = this.#holdings.get(key)
    return holding?.value.id === id ? holding : undefined
  }

  /** The keys of all offers that this node has pieces of. */
  ownKeys(): string[] {
    return [...this.#holdings.keys()]
  }

  /** Each peer's offer under a key, completed with the metadata in the catalog. */
  versions(key: string): OfferValue[] {
    const announced = [...(this.#holders.get(key)?.values() ?? [])].map(({ value }) => value)
    return this.catalog.versionsIn(key, announced)
  }

  /** Like versions(), for the restored offers that peers have completely. */
  restoredVersions(key: string): OfferValue[] {
    return [...(this.#restored.get(key)?.values() ?? [])]
      .filter(({ value }) => value.held === value.pieces)
      .map(({ value }) => this.catalog.complete(key, value))
  }

  /** Like versions(), but without the releases that this node may not take now. */
  admitted(key: string): OfferValue[] {
    return this.versions(key).filter(
      ({ release, turn }) =>
        (release?.stage ?? 'open') === 'open' ||
        (release?.stage === 'staged' && turn?.includes(this.lyre.uuid)),
    )
  }

  /** The latest version that a peer has, and this node may take. */
  newest(key: string): OfferValue | undefined {
    return newestOf(this.admitted(key))
  }

  /** The latest version that a peer or this node has. */
  latest(key: string): OfferValue | undefined {
    return newestOf([this.newest(key) ?? [], this.own(key) ?? []].flat())
  }

  /** The peers that have all or part of a version. */
  holders(key: string, id: OfferId): HolderRecord[] {
    const all = [...(this.#holders.get(key)?.values() ?? [])]
    return all.filter(({ value }) => value.id === id)
  }

  /** Like holders(), with the peers that have restored the version. All of them send its pieces. */
  senders(key: string, id: OfferId): HolderRecord[] {
    const restored = [...(this.#restored.get(key)?.values() ?? [])]
    return [...this.holders(key, id), ...restored.filter(({ value }) => value.id === id)]
  }

  /** The download progress of each peer that has all or part of a version. */
  progressOf(key: string, id: OfferId): Holder[] {
    return this.holders(key, id).map(({ peer, value: { held, pieces, full } }) => {
      return { peer, progress: pieces === 0 ? 1 : held / pieces, isDiskFull: full, lacks: [] }
    })
  }

  /** The connected peers that publish a version. */
  publishers(key: string, id: OfferId): HolderRecord[] {
    return this.holders(key, id).filter(({ value }) => value.source)
  }

  /** Whether the publisher of a version is connected and still offers it. */
  hasPublisher(key: string, id: OfferId): boolean {
    return this.publishers(key, id).length > 0
  }

  /** The keys of all offers of peers. */
  keys(): string[] {
    return [...this.#holders.keys()]
  }

  /** The keys of the restored offers of peers. */
  restoredKeys(): string[] {
    return [...this.#restored.keys()]
  }

  /**
   * Calls back when the holders of an offer change.
   * @returns a function that unsubscribes.
   */
  watch(callback: (key: string) => void): () => void {
    this.#watchers.add(callback)
    return () => this.#watchers.delete(callback)
  }

  /** Runs the fetches of one key one after the other, because they write the same files. */
  async runExclusively<Result>(key: string, act: () => Promise<Result>): Promise<Result> {
    const jobs = this.#fetches.get(key) ?? new SerialQueue()
    this.#fetches.set(key, jobs)
    try {
      return await jobs.take(act)
    } finally {
      if (jobs.isIdle) this.#fetches.delete(key)
    }
  }

  /**
   * Reserves paths, because two offers must not write the same file.
   * @returns a function that releases them.
   * @throws UsageError if one is taken.
   */
  claim({ paths }: { readonly paths: readonly string[] }, key: string): () => void {
    const taken = paths.find((path) => this.#claimed.has(path))
    if (taken !== undefined) {
      throw new UsageError(
        `two offers have a file for ${taken}: choose one of them (--from), or another folder`,
      )
    }
    for (const path of paths) this.#claimed.set(path, key)
    return () => {
      for (const path of paths) this.#claimed.delete(path)
    }
  }

  /**
   * Fetches pieces.
   * @throws the signal's reason; OfferEndedError.
   */
  async fetch(
    key: string,
    { version, signal }: { readonly version: OfferValue; readonly signal: AbortSignal },
    options: TransferOptions,
  ): Promise<void> {
    signal.throwIfAborted()
    const peers: TransferPeers = {
      send: (uuid, message) => {
        const { id } = message
        if (message.type === 'cancel' && this.#isAwaited(uuid, id, message.piece)) return
        if (message.type === 'request') {
          this.#outbox.bundle(uuid, { type: 'request', id, piece: message.piece })
        } else this.#outbox.send(uuid, message)
      },
      blame: (uuid) => {
        this.#metrics.damagedCount++
        peers.send(uuid, { type: 'problem', id: version.id, problem: 'damaged' })
        const piece = `a piece of ${version.name} from ${this.#nameOf(uuid)}`
        warnOfOffer(this.#scope, `${piece} arrived damaged, and is requested again`)
      },
    }

    const text = `no piece of ${version.name} arrives: start its publisher, or a peer that has it`
    const progress = this.#scope.progress({ code: 'fetch-stuck', subject: version.name, text })
    const transfer = new Transfer(this.lyre, peers, options, progress)
    const unlisten = onAbort(signal, () => transfer.fail(signal.reason))

    this.#transfers.set(transfer, { key, version })
    this.#checkVersion(transfer)
    for (const { peer } of this.senders(key, version.id)) this.#updateHolder(transfer, peer.uuid)

    try {
      await progress.watch(transfer.done)
    } finally {
      progress.close()
      await transfer.settled()
      this.#transfers.delete(transfer)
      unlisten()
    }
  }

  /** Warns that a folder may have files of two versions for a while. */
  warnOfMixedFolder(name: string, reason: string): void {
    const text = `the files of ${name} are replaced one by one, so the folder mixes two versions until the fetch ends: ${reason}`
    this.#scope.emitWarning('folder-mixed', text, { topic: name })
  }

  /** Tells the publisher of a version why this node failed to fetch it. */
  report(key: string, id: OfferId, problem: FilesProblem): void {
    for (const { peer, value } of this.holders(key, id)) {
      if (value.source) this.#outbox.send(peer.uuid, { type: 'problem', id, problem })
    }
  }

  /**
   * Whether any transfer still awaits a piece from a holder. Transfers share one request, so only
   * the last may cancel it.
   */
  #isAwaited(uuid: Uuid, id: OfferId, piece: number): boolean {
    return [...this.#transfers.keys()].some(
      (transfer) => transfer.awaits(uuid, piece) && transfer.id === id,
    )
  }

  #nameOf(uuid: Uuid): string {
    return this.lyre.peer(uuid)?.name ?? uuid
  }

  #handleValue(peer: Peer, key: string, value: unknown): void {
    const machine = this.machines.handleValue(peer, key, value)
    // Any member can claim a failure, so with an enforced device list only the publisher stops a
    // release.
    const stop = this.signatures.isEnforced ? undefined : machine?.value.stop
    if (stop !== undefined) this.catalog.stop(stop)
    if (machine !== undefined) this.#handleOfferChange(machine.offerKey)
    if (groupOfOffer(key) === undefined) return
    this.#record(peer, key, value)
    for (const [transfer, wanted] of this.#transfers) {
      if (wanted.key !== key) continue
      this.#updateHolder(transfer, peer.uuid)
      this.#checkVersion(transfer)
    }
    this.#handleOfferChange(key)
  }

  #record(peer: Peer, key: string, announced: unknown): void {
    const group = groupOfOffer(key) ?? ''
    if (pairOf(group) !== undefined && !isMember(peer, group)) return
    const read = readOffer(announced) ?? readRestoredOffer(announced)
    const value = read && this.signatures.verify(peer, key, read)
    const isAccepted = value !== undefined && this.#isAccepted(key, value)
    if (isAccepted) this.catalog.learn(key, value)
    if (isAccepted && value.signed) this.signatures.forgetUnsigned(value.name)

    const isRestored = value?.isRestored === true
    putRecord(this.#holders, key, peer, isAccepted && !isRestored ? value : undefined)
    putRecord(this.#restored, key, peer, isAccepted && isRestored ? value : undefined)
    putRecord(this.#refused, key, peer, isAccepted || isRestored ? undefined : value)
  }

  #isAccepted(key: string, value: OfferValue): boolean {
    const { signatures } = this
    return !signatures.rights.hasDevices || signatures.allows(key, value, this.rightFor(key, value))
  }

  #signedOf({ key, value }: Holding): OfferValue {
    const signed = value.source ? this.signatures.sign(key, value) : undefined
    return signed === undefined ? value : { ...value, signed }
  }

  /**
   * The offer that this node announces for a holding. Undefined if the version is refused, and so
   * must not be passed on.
   */
  #offerOf(holding: Holding): OfferValue | undefined {
    const value = this.catalog.complete(holding.key, this.#signedOf(holding))
    return this.#isAccepted(holding.key, value) ? value : undefined
  }

  /**
   * Re-announces this node's version if peers have added metadata, so that the metadata outlives
   * them. Then notifies watchers.
   */
  #handleOfferChange(key: string): void {
    const holding = this.#holdings.get(key)
    if (holding !== undefined && this.#factsOf(holding) !== this.#announcedFacts.get(holding))
      this.announce(holding)
    for (const callback of this.#watchers) callback(key)
  }

  #set(holding: Holding): void {
    const { key, held } = holding
    const value = this.#offerOf(holding)
    this.lyre.set(key, value && writeOffer(value, held), { group: groupOfOffer(key) })
    this.#announcedFacts.set(holding, this.#factsOf(holding))
  }

  #factsOf(holding: Holding): string {
    const { at, replaces, release, signed } = this.#offerOf(holding) ?? {}
    return JSON.stringify([at, replaces, release, signed?.signature])
  }

  /**
   * Fails a transfer whose version is refused or superseded, even if a peer still has it: the user
   * wants the latest.
   */
  #checkVersion(transfer: Transfer): void {
    const wanted = this.#transfers.get(transfer)
    if (wanted !== undefined && !this.#isAccepted(wanted.key, wanted.version)) {
      transfer.fail(this.#errorOfRefusal(wanted.key, wanted.version))
      return
    }
    const newest = wanted && this.newest(wanted.key)
    if (newest === undefined || newest.id === wanted?.version.id) return
    if (wanted !== undefined && !isNewer(newest, wanted.version)) return
    transfer.fail(new OfferEndedError(`there is a newer version of ${newest.name}`))
  }

  #updateTransfers(uuid: Uuid): void {
    for (const transfer of this.#transfers.keys()) this.#updateHolder(transfer, uuid)
  }

  /**
   * Updates a transfer's view of a peer. The peer is a holder while it offers the version and is in
   * the channel.
   */
  #updateHolder(transfer: Transfer, uuid: Uuid): void {
    const wanted = this.#transfers.get(transfer)
    const { key = '' } = wanted ?? {}
    const { value } = this.#holders.get(key)?.get(uuid) ?? this.#restored.get(key)?.get(uuid) ?? {}
    const isHere = this.#channel.peers().some((peer) => peer.uuid === uuid)
    const hasIt = isHere && value?.id === transfer.id
    transfer.handleHolder(uuid, hasIt ? value.held : undefined)
  }

  #read(uuid: Uuid, content: readonly Uint8Array[]): void {
    let bundled: readonly FilesMessage[] | undefined
    let messages: readonly FilesMessage[]
    try {
      bundled = decodeBundle(content)
      messages = bundled ?? [decodeFilesMessage(content)]
    } catch (error) {
      if (error instanceof WireError) return
      throw error
    }
    for (const message of messages) this.#handleMessage(uuid, message, bundled !== undefined)
  }

  #handleMessage(uuid: Uuid, message: FilesMessage, isBundled: boolean): void {
    const { id } = message
    if (message.type === 'request') this.#uploads.handleRequest(uuid, message)
    else if (message.type === 'cancel') this.#uploads.handleCancel(uuid, message)
    else if (message.type === 'taken') this.#uploads.handleTaken(uuid)
    else if (message.type === 'problem') {
      const holding = this.#find(uuid, id)
      if (holding !== undefined) this.problems.handleProblem(uuid, holding, message.problem)
    } else if (message.type === 'ask') {
      const bits = this.#find(uuid, id)?.held.bits
      // Copy the bitfield, because it changes as pieces arrive, and the message may wait in a
      // queue.
      if (bits !== undefined) this.#outbox.send(uuid, { type: 'pieces', id, bits: bits.slice() })
    } else {
      if (message.type === 'part') {
        this.#metrics.bytes.in += message.content.length
        const taken = { type: 'taken', id, piece: message.piece } as const
        if (isBundled) this.#outbox.bundle(uuid, taken)
        else this.#outbox.send(uuid, taken)
      }
      for (const transfer of this.#transfers.keys()) {
        if (transfer.id === id) transfer.handleMessage(uuid, message)
      }
    }
  }

  /** The holding with this id, if the peer is in its group and so may fetch it. */
  #find(uuid: Uuid, id: OfferId): Holding | undefined {
    const peer = this.lyre.peer(uuid)
    for (const [key, holding] of this.#holdings) {
      const { value } = holding
      if (value.id !== id || holding.manifest.length === 0) continue
      if (this.signatures.rights.hasDevices && this.#offerOf(holding) === undefined) continue
      if (isMember(peer, groupOfOffer(key) ?? '')) return holding
    }
    return undefined
  }

  /**
   * Checks the node's message size limit with a dummy send of the largest message, which reaches no
   * peer.
   */
  #check(): void {
    const content = new Uint8Array(PART_BYTES)
    const place = { id: '0'.repeat(64), piece: 0, offset: 0, size: 0 }
    try {
      this.#outbox.send(this.lyre.uuid, { type: 'part', ...place, content })
    } catch {
      const needed = PART_BYTES + 1_024
      throw new UsageError(`files need limits.messageBytesMax of at least ${needed} bytes`)
    }
  }
}

/**
 * Sets a peer's record under a key.
 * @param value the peer's offer, or undefined to remove the record.
 */
function putRecord(
  records: Map<string, Map<Uuid, HolderRecord>>,
  key: string,
  peer: Peer,
  value: OfferValue | undefined,
): void {
  const holders = records.get(key) ?? new Map<Uuid, HolderRecord>()
  if (value === undefined) holders.delete(peer.uuid)
  else holders.set(peer.uuid, { peer, value })
  if (holders.size === 0) records.delete(key)
  else records.set(key, holders)
}

/** @throws UsageError if the name does not fit into the key of an offer. */
export function checkGroup(group: string): void {
  if (new TextEncoder().encode(group).length <= GROUP_BYTES_MAX) return
  throw new UsageError(`a group for files has a name of at most ${GROUP_BYTES_MAX} bytes`)
}
