// The class `Share`, which offers the user's files to a group, and offers a new version whenever
// they change.

import { supersede } from '../../../protocol/files/ancestry.ts'
import {
  isNewer,
  type LeftOutEntry,
  type OfferId,
  type OfferValue,
  TITLE_LENGTH_MAX,
} from '../../../protocol/files/files.ts'
import { PieceSet } from '../../../protocol/files/piece-set.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import {
  checkType,
  isOn,
  type Lyre,
  type OptionNames,
  Scope,
  UsageError,
  type WarningOptions,
} from '../kit.ts'
import { listOf, shortId } from './display-names.ts'
import type { FileStore } from './file-store.ts'
import { type FleetMember, FleetView } from './fleet-view.ts'
import { type FilesHub, filesOf } from './hub.ts'
import { OwnSeries } from './series-id.ts'
import type { Holder, Holding } from './served-version.ts'
import { ShareVersions, type VersionHandlers } from './share-versions.ts'
import { EmptyShareError, type ReadProgress, type Snapshot } from './source-reader.ts'
import { SourceTree } from './source-tree.ts'
import { rivalsOf, VersionOrder } from './version-order.ts'
import { emitOfferWarning, warnOfOffer } from './warnings.ts'

/** How to offer files. */
export interface PublishOptions {
  /**
   * A human-readable title. A node that publishes again under this name replaces what it has
   * offered before. Default: the names of the files and folders.
   */
  readonly name?: string | undefined
  /**
   * Entries that are not offered, as in a .gitignore in each shared folder: `['*.log', '/cache/']`.
   */
  readonly exclude?: readonly string[] | undefined
  /**
   * Also offers a `.env`, a `.git`, an `.npmrc` or a private key that is in a folder. Default:
   * false, which refuses such a folder unless you exclude them.
   */
  readonly allowSecrets?: boolean | undefined
  /**
   * Accepts a folder that has no files yet. The offer then begins when the first file appears.
   * Default: false, because an unmounted disk also looks like an empty folder.
   */
  readonly mayBeEmpty?: boolean | undefined
  /**
   * Offers only the files as they are now, and no later versions. The offer ends with a warning
   * when a peer requests a file that has changed or is gone. Default: false.
   */
  readonly once?: boolean | undefined
  readonly signal?: AbortSignal | undefined
  /** Called while the files are read for the first time, which takes some seconds for each GiB. */
  readonly onProgress?: ((progress: ReadProgress) => void) | undefined
}

/** The names of all options. */
export const PUBLISH_OPTIONS: OptionNames<PublishOptions> = {
  name: true,
  exclude: true,
  allowSecrets: true,
  mayBeEmpty: true,
  once: true,
  signal: true,
  onProgress: true,
}

/** Files that this node offers. */
export class Share {
  readonly group: string
  readonly #scope: Scope
  readonly #disk: FileStore
  readonly #hub: FilesHub
  readonly #fleet: FleetView
  readonly #series: OwnSeries
  readonly #tree: SourceTree
  readonly #versions: ShareVersions
  readonly #options: PublishOptions
  #name = ''
  #holding: Holding | undefined
  #versionOrder: VersionOrder | undefined
  #snapshot: Snapshot | undefined

  /** Use publish(). */
  constructor(
    disk: FileStore,
    lyre: Lyre,
    {
      group,
      paths,
      ...options
    }: PublishOptions & { readonly group: string; readonly paths: readonly string[] },
  ) {
    checkType('name', options.name ?? undefined, 'string')
    if ((options.name?.length ?? 0) > TITLE_LENGTH_MAX) {
      throw new UsageError(`the name of an offer has at most ${TITLE_LENGTH_MAX} characters`)
    }
    if (isOn(options.once) && isOn(options.mayBeEmpty)) {
      throw new UsageError('an offer with `once` cannot wait for files: leave out mayBeEmpty')
    }

    const scope = Scope.overRestarts(lyre)
    scope.own(() => this.#holding && this.#hub.remove(this.#holding))
    this.#scope = scope
    this.#disk = disk
    this.#hub = filesOf(lyre)
    this.group = group

    this.#fleet = new FleetView(this.#hub, () => {
      const holding = this.#holding
      const { id, name, holders } = this
      return holding && id !== undefined
        ? { key: holding.key, id, name, group, holders }
        : undefined
    })
    this.#series = new OwnSeries(scope, disk.hash, {
      holding: () => this.#holding,
      replace: (holding) => this.#replace(holding),
    })

    this.#tree = new SourceTree(disk, paths, options.exclude)
    const handlers: VersionHandlers = {
      onVersion: (snapshot) => this.#offer(snapshot),
      onProblem: (error, warning) => this.#warn(error, warning),
    }
    const allowsSecrets = isOn(options.allowSecrets)
    this.#versions = new ShareVersions(scope, disk, this.#tree, handlers, allowsSecrets)
    this.#options = options
  }

  /**
   * The SHA-256 of the manifest. It changes with any entry's content, date or mode. Undefined
   * before the first file, and after close().
   */
  get id(): OfferId | undefined {
    return this.#value?.id
  }

  /** A human-readable title. */
  get name(): string {
    return this.#value?.name ?? ''
  }

  /** How many files there are. */
  get files(): number {
    return this.#value?.files ?? 0
  }

  /** The size of all files. */
  get bytes(): number {
    return this.#value?.bytes ?? 0
  }

  /**
   * The names of the entries that cannot be offered, such as devices and links that lead outside.
   */
  get leftOut(): readonly string[] {
    return this.omissions.map(({ name }) => name)
  }

  /** The entries of `leftOut`, each with the reason why it cannot be offered. */
  get omissions(): readonly LeftOutEntry[] {
    return this.#snapshot?.leftOut ?? []
  }

  /** The peers that have fetched the files, or are doing so. */
  get holders(): Holder[] {
    if (this.#holding === undefined) return []
    const { key, value } = this.#holding
    return this.#hub.progressOf(key, value.id)
  }

  /**
   * The version and any failure of each machine that has started to fetch a version, including
   * machines that have left.
   */
  get fleet(): FleetMember[] {
    return this.#fleet.list()
  }

  /**
   * A peer with this node's name that has since published other files under the same offer name, so
   * the group sees only its files.
   */
  get rival(): Peer | undefined {
    const newer = this.#newer
    if (newer === undefined || this.#holding === undefined) return undefined
    const holders = this.#hub.holders(this.#holding.key, newer.id)
    return holders.find(({ value }) => value.source)?.peer
  }

  /** Ends the offer. Peers that have all files still serve them. */
  close(): void {
    this.#scope.close()
  }

  /** Calls close() at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close()
  }

  /** Reads all files and offers them. */
  async open(): Promise<void> {
    this.#hub.join(this.group)
    this.#fleet.open(this.#scope)
    try {
      const snapshot = await this.#versions.first(this.#options).catch((error: unknown) => {
        if (!(error instanceof EmptyShareError && isOn(this.#options.mayBeEmpty))) throw error
      })
      this.#name = this.#options.name ?? this.#versions.title
      const refusal = this.#checkRight()
      // Throw only if the node is started. Before that, its device list may be outdated until its
      // first peer updates it.
      if (refusal !== undefined && this.#hub.lyre.state === 'started') throw new UsageError(refusal)

      // If the files come later, so may those that a pattern is meant for.
      for (const warning of this.#tree.patternWarnings(() => isOn(this.#options.mayBeEmpty)))
        emitOfferWarning(this.#scope, `${this.#name}: ${warning}`)
      await this.#series.load(this.#name)
      if (snapshot !== undefined) this.#offer(snapshot)
    } catch (error) {
      this.close()
      throw error
    }

    this.#series.open()
    this.#scope.own(this.#hub.watch((key) => this.#handleHolders(key)))
    this.#scope.own(this.#hub.signatures.rights.watch(() => this.#handleList()))
    if (isOn(this.#options.once)) this.#versions.stop()
    else this.#versions.follow()
  }

  /**
   * @returns why this node may not offer the files. It is listed as a problem until the device list
   *   changes.
   */
  #checkRight(): string | undefined {
    const refusal = this.#hub.signatures.ownRefusal('share', this.#name)
    const text = refusal && `${this.#name} cannot be offered: ${refusal}`
    if (text === undefined) this.#scope.clear('forbidden')
    else this.#scope.note('forbidden', text, { subject: this.#name })
    return text
  }

  /**
   * Handles a change of the device list. Once the list is enforced, the offer moves to another key.
   */
  #handleList(): void {
    const own = this.#holding
    this.#checkRight()
    if (own === undefined || !this.#hub.has(own)) return
    const key = this.#hub.signatures.presentKey(own.key, this.#name)
    if (key !== own.key) this.#replace({ ...own, key })
    this.#supersedePeers()
  }

  /**
   * The offer as this node announces it. Undefined if there is none, or the node has published
   * again under the same name.
   */
  get #value(): OfferValue | undefined {
    return this.#holding && this.#hub.has(this.#holding) ? this.#holding.value : undefined
  }

  /** Whether this node has published again under the same name. */
  get #isReplaced(): boolean {
    const own = this.#holding
    return own !== undefined && !this.#hub.has(own) && this.#hub.isSource(own.key)
  }

  /** A newer version that a peer has. */
  get #newer(): OfferValue | undefined {
    const own = this.#value
    const newest = this.#holding && this.#hub.newest(this.#holding.key)
    if (own === undefined || newest === undefined || newest.id === own.id) return undefined
    return isNewer(newest, own) ? newest : undefined
  }

  #handleHolders(key: string): void {
    if (key !== this.#holding?.key) return
    this.#supersedePeers()
  }

  #offer(snapshot: Snapshot): void {
    if (this.#isReplaced) this.close()
    if (this.#scope.isClosed) return

    const { manifest, version } = snapshot
    const former = this.#snapshot
    const name = this.#name
    const { name: from, clock } = this.#hub.lyre
    // Use the new snapshot even if the id is the same, because a file can change in ways that a
    // manifest does not show.
    this.#snapshot = snapshot
    if (version.id === this.#value?.id) return

    const now = { at: clock.wall(), source: true, held: version.pieces, full: false }
    const key = this.#series.key(this.group, name, version.id)
    const value = { ...version, name, from: from.slice(0, TITLE_LENGTH_MAX), ...now }

    const own = this.#holding?.key === key ? this.#holding.value : undefined
    const { signatures } = this.#hub
    const earlier = [own, this.#hub.own(key)]
      .flatMap((one) => one ?? [])
      .filter(
        ({ signed }) => !signatures.isEnforced || !signed || signatures.mayExceed(name, signed),
      )

    const holding: Holding = {
      key,
      manifest,
      held: PieceSet.full(version.pieces),
      read: (piece) => this.#read(piece),
      release: (content) => this.#disk.release(content),
      value: supersede(value, [
        ...earlier,
        ...(this.#versionOrder?.successor ? rivalsOf(this.#hub, key, false) : []),
      ]),
    }

    this.#versionOrder = new VersionOrder(this.#hub)
    this.#replace(holding)
    this.#supersedePeers()

    if (former !== undefined) this.#warnOfOmissions(former)
    for (const folder of snapshot.emptyFolders) {
      if (former?.emptyFolders.includes(folder)) continue
      this.#warn(
        `${folder} is empty, so peers keep their copies of its files: check that its disk is mounted`,
      )
    }
  }

  #replace(holding: Holding): void {
    const former = this.#holding
    if (former !== undefined && former.key !== holding.key) this.#hub.remove(former)
    this.#hub.add(holding)
    this.#holding = holding
  }

  async #read(piece: number): Promise<Uint8Array | undefined> {
    const content = await this.#snapshot
      ?.read(piece)
      .catch((error) => void this.#warn(error, { topic: 'reading' }))
    if (content === undefined) this.#handleStale()
    return content
  }

  #handleStale(): void {
    if (!isOn(this.#options.once)) this.#versions.handleStale()
    else if (!this.#scope.isClosed) {
      emitOfferWarning(this.#scope, `${this.#name} has changed or is gone, so its offer ends`)
      this.close()
    }
  }

  /**
   * Makes this version supersede the peers' versions, unless a later version has already superseded
   * it.
   */
  #supersedePeers(): void {
    const own = this.#holding
    const versionOrder = this.#versionOrder
    if (own === undefined || versionOrder === undefined || !this.#hub.has(own)) return
    const isKnown = versionOrder.successor !== undefined
    const value = versionOrder.renew(own.value, [own.key])
    if (value !== undefined) this.#replace({ ...own, value })
    const { successor } = versionOrder
    // A rival publisher that is connected needs no warning here, because the command line reports
    // it.
    if (isKnown || successor === undefined || successor.source) return
    const later = `version ${shortId(successor.id)} of ${successor.from}`
    this.#warn(`${later} has replaced these files: change one of them, or share them again`)
  }

  #warnOfOmissions(former: Snapshot): void {
    const known = new Set(former.leftOut.map(({ name }) => name))
    const added = this.omissions.filter(({ name }) => !known.has(name))
    if (added.length > 0) this.#warn(`left out ${listOf(added)}`)
  }

  #warn(error: unknown, options?: WarningOptions): void {
    const text = `${this.#name}: ${error instanceof Error ? error.message : String(error)}`
    warnOfOffer(this.#scope, text, { subject: this.#name, ...options })
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'Share'
  }
}
