// Reads a folder once for a deploy, and refuses one that would arrive incomplete.

import { decodeManifest, type Manifest, PIECE_BYTES } from '../../../../protocol/files/files.ts'
import { isData } from '../../../../protocol/files/releases.ts'
import type { VersionFacts } from '../../../../protocol/updates/facts.ts'
import { listOf } from '../../files/display-names.ts'
import { relativeTo } from '../../files/exclude-patterns.ts'
import type { FileStore } from '../../files/file-store.ts'
import { refuseSecrets } from '../../files/secret-entries.ts'
import type { Snapshot, SourceReader } from '../../files/source-reader.ts'
import type { SourceEntry } from '../../files/source-tree.ts'
import { type Listing, SourceTree } from '../../files/source-tree.ts'
import { UsageError } from '../../kit.ts'
import { ignoredFiles } from './ignored-files.ts'
import type { DeployOptions } from './options.ts'
import { withPackages } from './packages.ts'
import { withRunnableScripts } from './scripts.ts'
import { withFacts, withPrivate } from './version-facts.ts'
import { patternWarningsOf, shippingWarnings } from './version-review.ts'

/**
 * How much of the files is cached in memory, so that a rebuild during the rollout does no harm. The
 * rest is reread and verified.
 */
const KEPT_BYTES_MAX = 268_435_456
const JOURNAL = /-(?:wal|shm|journal)$/

/** By the name of a file, the date that it gets in place of its own. */
export type FileDates = ReadonlyMap<string, number | undefined>

/** A consistent snapshot of a folder. */
export interface FolderSnapshot extends Pick<Snapshot, 'manifest' | 'version' | 'read'> {
  readonly name: string
  /** The data paths, in the form that a release uses. */
  readonly data: readonly string[]
  readonly notData: readonly string[]
  readonly facts: VersionFacts
  /** About patterns that may not match what the user meant, and entries that should not travel. */
  readonly warnings: readonly string[]
}

/** What to read. */
export interface SnapshotOptions extends DeployOptions {
  readonly folder: string
  readonly dates?: FileDates | undefined
  /** Whether a secret in the folder is an error. */
  readonly refusesSecrets?: boolean | undefined
}

/**
 * Reads and hashes a folder.
 * @param sourceReader caches hashes, so that a file from an earlier snapshot is not hashed again.
 * @throws UsageError if the folder changes meanwhile, or has entries that cannot be sent; the
 *   signal's reason.
 */
export async function takeSnapshot(
  store: FileStore,
  sourceReader: SourceReader,
  options: SnapshotOptions,
): Promise<FolderSnapshot> {
  const { folder, signal, packages, exclude = [] } = options
  const name = store.nameOf(folder)
  const tree = new SourceTree(store, [folder], exclude)
  const own = await tree.list(signal)
  if (own.get(name)?.kind === 'file') {
    throw new UsageError(`${folder} is a file: deploy the folder that it is in`)
  }

  const packing = { ...options, exclude: tree.portablePatterns() }
  const pack = async (entries: Listing): Promise<Listing> =>
    packages ? await withPackages(store, entries, packing) : entries
  const listing = await pack(own)
  const warnings = [
    ...(await patternWarningsOf(store, tree, own, options)),
    ...shippingWarnings(own),
  ]

  // Without packages, the modes travel as they are, if this computer has any.
  const keepsModes = !packages && store.disk.path.sep === '/'
  const stated = { ignored: await ignoredFiles(store, folder, own), ...options.facts }
  const facts = keepsModes ? stated : withPrivate(store, own, stated)
  const runnable = keepsModes ? listing : await withRunnableScripts(store, listing)
  const whole = withFacts(runnable, name, facts)
  // A machine that has just got this version with its settings has to recognize it by its id.
  const isLikeInstalled = facts.needs !== undefined
  const reading = await sourceReader.read(
    isLikeInstalled ? withInstalledDates([...whole.values()], options.dates) : whole,
    options,
  )

  const refuseChange = (changed: string | undefined): void => {
    if (changed === undefined) return
    throw new UsageError(
      `${changed} has changed while ${folder} was read: wait until it is finished, or exclude it ("exclude" in a project file, otherwise --exclude)`,
    )
  }
  refuseChange(reading.changed[0]?.name)
  if (options.refusesSecrets) refuseSecrets({ entries: [...own.values()], keys: reading.keys })
  const snapshot = sourceReader.describe(reading, isLikeInstalled || undefined)
  refuseIncomplete(folder, decodeManifest(snapshot.manifest))

  const kept: (Uint8Array | undefined)[] = []
  for (
    let bytes = 0;
    kept.length < snapshot.version.pieces && bytes + PIECE_BYTES <= KEPT_BYTES_MAX;
  ) {
    signal?.throwIfAborted()
    const piece = await snapshot.read(kept.length)
    bytes += piece?.length ?? 0
    kept.push(piece)
  }
  refuseChange(firstDifference(listing, await pack(await tree.list(signal))))

  const pathsOf = (typed: readonly string[] = []): Promise<string[]> =>
    Promise.all(typed.map((path) => dataPathOf(store, folder, path)))
  const data = await pathsOf(options.data)
  const notData = await pathsOf(options.notData)
  // Returns a copy, because the caller releases the buffer.
  const read = async (piece: number): Promise<Uint8Array | undefined> =>
    kept[piece]?.slice() ?? (await snapshot.read(piece))

  return {
    name,
    manifest: snapshot.manifest,
    version: snapshot.version,
    read,
    data,
    notData,
    facts,
    warnings,
  }
}

/**
 * @throws UsageError if entries cannot be sent, or a SQLite database still has its journal files.
 */
export function refuseIncomplete(
  folder: string,
  { files, leftOut }: Pick<Manifest, 'files' | 'leftOut'>,
): void {
  if (leftOut.length > 0) {
    throw new UsageError(
      `${folder} has entries that cannot be sent: ${listOf(leftOut)}. Replace them, or exclude them ("exclude" in a project file, otherwise --exclude)`,
    )
  }
  const names = new Set(files.map(({ name }) => name))
  const journal = files.find(
    ({ name }) => JOURNAL.test(name) && names.has(name.replace(JOURNAL, '')),
  )
  if (journal === undefined) return
  const database = journal.name.replace(JOURNAL, '')
  throw new UsageError(
    `the database ${database} is open, or was not closed: end its program, or exclude it with its journal as '${database}*' ("exclude" in a project file, otherwise --exclude)`,
  )
}

function firstDifference(former: Listing, later: Listing): string | undefined {
  const differs = (name: string): boolean => {
    const one = former.get(name)
    const other = later.get(name)
    return one?.kind !== other?.kind || (one?.kind !== 'folder' && one?.version !== other?.version)
  }
  return [...former.keys(), ...later.keys()].find(differs)
}

/**
 * Normalizes a data path: in `app`, `data`, `./data` and `app/data` become `app/data/`. A missing
 * path with a dot counts as a file.
 */
export async function dataPathOf(store: FileStore, folder: string, typed: string): Promise<string> {
  const top = { name: store.nameOf(folder), typed: folder, path: await store.resolve(folder) }
  const portable = typed.replaceAll(store.disk.path.sep, '/')
  const inner = await relativeTo(store, top, portable)
  const steps = (inner ?? portable).split('/').filter((step) => step !== '' && step !== '.')
  const name = [top.name, ...steps].join('/')
  if (!isData([name]) || /[*?,]/.test(typed) || (inner === undefined && portable.startsWith('/'))) {
    throw new UsageError(
      `data has to be one path inside ${folder}, such as data/ or shop.db, and not ${JSON.stringify(typed)} ("data" in a project file, otherwise --data)`,
    )
  }
  const found = await store.stat(store.join(top.path, steps.join('/'))).catch(() => undefined)
  const isFolder = found
    ? found.kind === 'folder'
    : portable.endsWith('/') || !steps.at(-1)?.includes('.')
  return isFolder ? `${name}/` : name
}

/** The dates that entries have after `lyre install` has copied them. */
export function withInstalledDates(entries: readonly SourceEntry[], dates?: FileDates): Listing {
  const dateOf = ({ kind, name, modifiedAt }: SourceEntry): number =>
    kind === 'file' ? (dates?.get(name) ?? Math.floor(modifiedAt / 1_000) * 1_000) : 0
  return new Map(entries.map((entry) => [entry.name, { ...entry, modifiedAt: dateOf(entry) }]))
}
