// The hidden file in which a kept folder remembers its last offer of one name. It is one line of
// JSON, `{"version":1}` with the fields of `Head`, and then the manifest as peers send it.

import { concatenate, fromUtf8, utf8 } from '../../../../protocol/base/bytes.ts'
import {
  bytesToId,
  groupOfOffer,
  type OfferValue,
  readRestoredOffer,
  writeOffer,
} from '../../../../protocol/files/files.ts'
import { PieceSet } from '../../../../protocol/files/piece-set.ts'
import { closeAfter, isMissing, UsageError } from '../../kit.ts'
import type { FileStore } from '../file-store.ts'
import { seriesPrefixOf } from '../receiving/write-record.ts'
import { seriesFor } from '../series-id.ts'

const VERSION = 1
const NAME = /^\.lyre-[\da-f]{8}\.kept$/
const LINE_FEED = 0x0a

/** A version of which the folder has all pieces. */
export interface SavedVersion {
  /** The key of the offer's live value. */
  readonly key: string
  /** The restored offer, with the signature of its publisher. */
  readonly value: OfferValue
  readonly manifest: Uint8Array
  /** A hash of how the entries were when all had their final names. Undefined before that. */
  readonly fingerprint: string | undefined
}

interface Head {
  readonly version?: unknown
  readonly key?: unknown
  /** The live value of the restored offer. */
  readonly offer?: unknown
  readonly fingerprint?: unknown
}

/** The paths of all such files in a folder. */
export async function listKeptFiles(store: FileStore, folder: string): Promise<string[]> {
  const names = await store.list(folder).catch((error: unknown) => {
    if (!isMissing(error)) throw error
    return []
  })
  return names.filter((name) => NAME.test(name)).map((name) => store.join(folder, name))
}

/**
 * @returns undefined if the file is damaged. The next fetch then writes it again.
 * @throws UsageError if a later Lyre has written it.
 */
export async function loadKeptFile(
  store: FileStore,
  path: string,
): Promise<SavedVersion | undefined> {
  const bytes = await store.disk.readFile(path)
  const end = bytes.indexOf(LINE_FEED)
  const { version, key, offer, fingerprint } = parseHead(bytes.subarray(0, end))
  if (Number(version) > VERSION) {
    throw new UsageError(`a later version of Lyre has written ${path}: update Lyre`)
  }

  const value = readRestoredOffer(offer)
  const manifest = bytes.subarray(end + 1)
  if (typeof key !== 'string' || groupOfOffer(key) === undefined) return undefined
  if (value?.id !== bytesToId(store.hash(manifest))) return undefined
  return {
    key,
    value,
    manifest,
    fingerprint: typeof fingerprint === 'string' ? fingerprint : undefined,
  }
}

/** Replaces the file of the offer's name, and resolves when that is on the disk. */
export async function saveKeptFile(
  store: FileStore,
  folder: string,
  { key, value, manifest, fingerprint }: SavedVersion,
): Promise<void> {
  const path = store.join(folder, `.lyre-${seriesPrefixOf(seriesFor(store.hash, value.name))}.kept`)
  const tempPath = `${path}.new`
  const offer = writeOffer(value, allPieces(value.pieces))
  const head = utf8(`${JSON.stringify({ version: VERSION, key, offer, fingerprint })}\n`)

  // Only the owner may read it, because it has the names and hashes of private files.
  const opening = store.disk.open(tempPath, 'w', { mode: 0o600, followLink: false })
  await closeAfter(opening, async (file) => {
    await file.write(concatenate([head, manifest]))
    await file.sync()
  })
  await store.rename(tempPath, path)
  await store.syncFolder(folder)
}

export function allPieces(count: number): PieceSet {
  const pieces = new PieceSet(count)
  for (let piece = 0; piece < count; piece++) pieces.add(piece)
  return pieces
}

function parseHead(line: Uint8Array): Head {
  try {
    return Object(JSON.parse(fromUtf8(line)))
  } catch {
    return {}
  }
}
