// Finds out whether a folder still has a saved version, without any peer. If the power has failed
// during the renames of that version, this finishes them.

import { utf8 } from '../../../../protocol/base/bytes.ts'
import {
  bytesToId,
  decodeManifest,
  type Manifest,
  type OfferValue,
  seriesOf,
} from '../../../../protocol/files/files.ts'
import { forEachAtOnce, type Scope } from '../../kit.ts'
import { IncompleteFetchError } from '../errors.ts'
import { Destination } from '../fetch-destination.ts'
import type { FileStore } from '../file-store.ts'
import { filesOf } from '../hub.ts'
import { WriteRecord } from '../receiving/write-record.ts'
import type { Holding } from '../served-version.ts'
import { allPieces, type SavedVersion } from './kept-file.ts'

/** A kept folder. */
export interface Place {
  readonly store: FileStore
  readonly scope: Scope
  readonly folder: string
  readonly overwrite: boolean
  readonly delete: boolean
}

/** The id under which the write record knows a version. */
export function recordedIdOf({ id, plain }: OfferValue): string {
  return plain?.id ?? id
}

export async function loadRecord({ store, folder }: Place, key: string): Promise<WriteRecord> {
  const record = new WriteRecord(store, folder, seriesOf(key))
  await record.load()
  return record
}

/** Differs after each change of a file or link, so that a start need not read them all. */
export async function fingerprintOf({ store, folder }: Place, manifest: Manifest): Promise<string> {
  const entries = [...manifest.files, ...manifest.links]
  const versions: (string | undefined)[] = []
  await forEachAtOnce(entries.entries(), async ([index, { name }]) => {
    versions[index] = (await store.stat(store.join(folder, name)))?.version
  })
  return bytesToId(store.hash(utf8(versions.join())))
}

/** @returns the version as the node can offer it, or undefined if the folder no longer has it. */
export async function restore(place: Place, saved: SavedVersion): Promise<Holding | undefined> {
  const { key, value, fingerprint } = saved
  const manifest = decodeManifest(saved.manifest)
  // Another fetch may have written a later version since.
  const { latest, complete } = await loadRecord(place, key)
  if ((fingerprint === undefined ? latest : complete)?.id !== recordedIdOf(value)) return undefined

  const destination = destinationOf(place, saved, manifest)
  try {
    const isUnchanged = fingerprint === (await fingerprintOf(place, manifest))
    if (!isUnchanged && !(await verify(destination, fingerprint === undefined))) return undefined
  } finally {
    await destination.close()
  }

  const holding: Holding = {
    key,
    value,
    manifest: saved.manifest,
    held: allPieces(value.pieces),
    async read(piece) {
      const content = await destination.read(piece)
      if (content === undefined) filesOf(place.scope.lyre).remove(holding)
      return content
    },
    release: (content) => place.store.release(content),
  }
  return holding
}

/**
 * Reads all files.
 * @returns whether they are those of the version now.
 */
async function verify(destination: Destination, mayRename: boolean): Promise<boolean> {
  try {
    await destination.check()
  } catch (error) {
    // The user has changed a file.
    if (error instanceof IncompleteFetchError) return false
    throw error
  }
  if (!mayRename) return destination.isInPlace
  if (!destination.isDownloaded) return false

  await destination.begin()
  await destination.end()
  return true
}

function destinationOf(
  place: Place,
  { key, value }: SavedVersion,
  manifest: Manifest,
): Destination {
  const { store, scope, folder, overwrite } = place
  return new Destination(store, {
    folder,
    like: undefined,
    series: seriesOf(key),
    id: recordedIdOf(value),
    at: value.at,
    checkOrder: () => {},
    manifest,
    overwrite,
    delete: place.delete,
    signal: scope.signal,
    retryWhileFull: async (act) => void (await act()),
    schedule: (ms, callback) => scope.lyre.clock.schedule(ms, callback),
    onCheck: () => {},
  })
}
