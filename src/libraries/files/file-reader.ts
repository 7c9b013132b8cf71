// Streams one file of an offer from peers, piece by piece, without writing to the disk.

import { isEqual } from '../../../protocol/base/bytes.ts'
import { isNewer, type Manifest, type OfferValue } from '../../../protocol/files/files.ts'
import { PieceSet } from '../../../protocol/files/piece-set.ts'
import { PieceTable } from '../../../protocol/files/piece-table.ts'
import { Scope, UsageError } from '../kit.ts'
import { OfferEndedError } from './errors.ts'
import type { FileStore } from './file-store.ts'
import type { FilesHub } from './hub.ts'

/**
 * Pieces are fetched in batches of this size, because they arrive in any order. A reader buffers
 * the current batch and the next.
 */
const BATCH_PIECES = 4

/** The offer whose files are read. */
export interface ReadSubject {
  readonly hub: FilesHub
  readonly hash: FileStore['hash']
  readonly key: string
  /** Gets the manifest of a version. */
  load(version: OfferValue, signal: AbortSignal): Promise<Manifest>
}

interface Version {
  readonly value: OfferValue
  index?: { readonly pieces: PieceTable; readonly files: ReadonlyMap<string, number> }
}

/** The range of a version's pieces that holds one file. */
interface FilePlace {
  readonly pieces: PieceTable
  readonly first: number
  readonly count: number
}

/** Consecutive pieces of a file. `from` is the index of the first one within the file. */
interface Batch {
  readonly name: string
  readonly place: FilePlace
  readonly from: number
  readonly contents: (Uint8Array | undefined)[]
}

/**
 * Reads the files of one version. Holders drop a version when the next one appears, so each piece
 * comes from the latest version and is verified against the hash in the requested one. The node
 * does not become a holder, so publishers do not count it.
 */
export class FileReader {
  readonly #subject: ReadSubject
  readonly #own: Version
  #latest: Version

  constructor(subject: ReadSubject, value: OfferValue) {
    this.#subject = subject
    this.#own = { value }
    this.#latest = this.#own
  }

  /**
   * Fetches a file's pieces from index `from`.
   * @returns [] at its end.
   * @throws UsageError; OfferEndedError; the signal's reason.
   */
  async readBatch(name: string, from: number, signal: AbortSignal): Promise<Uint8Array[]> {
    const place = await this.#find(this.#own, name, signal)
    if (place === undefined) throw new UsageError(`${this.#own.value.name} has no file ${name}`)
    const length = Math.max(0, Math.min(BATCH_PIECES, place.count - from))
    const batch: Batch = { name, place, from, contents: Array.from({ length }) }
    while (batch.contents.includes(undefined)) {
      const version = this.#findLatest()
      try {
        await this.#fill(batch, version, signal)
      } catch (error) {
        if (!(error instanceof OfferEndedError) || version === this.#findLatest()) throw error
      }
    }
    return batch.contents as Uint8Array[]
  }

  #findLatest(): Version {
    const value = this.#subject.hub.latest(this.#subject.key)
    const known = this.#latest.value
    if (value && value.id !== known.id && isNewer(value, known)) this.#latest = { value }
    return this.#latest
  }

  async #find(version: Version, name: string, signal: AbortSignal): Promise<FilePlace | undefined> {
    if (version.index === undefined) {
      const manifest = await this.#whileHeld(version, signal, (ending) =>
        this.#subject.load(version.value, ending),
      )
      version.index ??= {
        pieces: new PieceTable(manifest),
        files: new Map(manifest.files.map((entry, file) => [entry.name, file])),
      }
    }
    const { pieces, files } = version.index
    const file = files.get(name)
    if (file === undefined) return undefined
    const [first, end] = pieces.rangeOf(file)
    return { pieces, first, count: end - first }
  }

  /**
   * Fetches the missing pieces of a batch from one version. On failure, the pieces that have
   * arrived stay in the batch.
   */
  async #fill(batch: Batch, version: Version, signal: AbortSignal): Promise<void> {
    const { hub, hash, key } = this.#subject
    const { name, place: own, from, contents } = batch
    const changed = (): Error => new OfferEndedError(`${name} has changed`)

    const place = await this.#find(version, name, signal)
    if (place === undefined || place.count < from + contents.length) throw changed()

    const { pieces } = place
    const first = place.first + from
    const write = async (piece: number, bytes: Uint8Array): Promise<void> => {
      const ownPiece = own.first + from + piece - first
      // Cut the piece to its original length, in case the file has grown. slice() also copies it,
      // as the transfer reuses its buffer.
      const content = bytes.slice(0, own.pieces.bytesOf(ownPiece))
      const ownHash = own.pieces.hashOf(ownPiece)
      const isSame = isEqual(pieces.hashOf(piece), ownHash) || isEqual(hash(content), ownHash)
      if (!isSame) throw changed()
      contents[piece - first] = content
    }

    const holding = hub.holding(key, version.value.id)
    await Promise.all(
      contents.map(async (content, index) => {
        if (content !== undefined || !holding?.held.has(first + index)) return
        const bytes = await holding.read(first + index)
        if (bytes !== undefined) await write(first + index, bytes)
        else if (holding.value.source) throw changed()
      }),
    )
    if (!contents.includes(undefined)) return

    const held = new PieceSet(pieces.count)
    for (let piece = 0; piece < pieces.count; piece++) {
      if (piece < first || piece >= first + contents.length || contents[piece - first]) {
        held.add(piece)
      }
    }
    const options = { id: version.value.id, isManifest: false, pieces, held, hash, write }
    await this.#whileHeld(version, signal, (ending) =>
      hub.fetch(key, { version: version.value, signal: ending }, options),
    )
  }

  /** Gives `act` a signal that also aborts when no node has the version any more. */
  async #whileHeld<Result>(
    { value: { id, name } }: Version,
    signal: AbortSignal,
    act: (ending: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    const { hub, key } = this.#subject
    signal.throwIfAborted()
    const scope = Scope.overRestarts(hub.lyre, signal)
    const check = (changed: string): void => {
      if (changed !== key || hub.holding(key, id) || hub.holders(key, id).length > 0) return
      scope.end(new OfferEndedError(`no peer has this version of ${name} any more`))
    }
    scope.own(hub.watch(check))
    check(key)
    return await scope.run(() => act(scope.signal))
  }
}
