// Plans what happens to the local entries of the visible release folder in an update. It changes
// nothing.

import { parentOf } from '../../../../protocol/files/file-names.ts'
import type { Manifest } from '../../../../protocol/files/files.ts'
import { PieceTable } from '../../../../protocol/files/piece-table.ts'
import { isEnvFile, isKeptFile } from '../../../../protocol/updates/project-files.ts'
import type { FileStore } from '../../files/file-store.ts'
import { isWithin } from '../../files/receiving/name-checks.ts'
import { type EntryState, fileStateOf } from '../../files/receiving/write-record.ts'
import type { ExcludedPaths } from '../excluded-paths.ts'
import { databaseOf, foldersAbove, orUnreachable } from './fs-helpers.ts'
import { DATA } from './install-root.ts'
import { type NativeBuilds, withBuilds } from './native-builds.ts'
import type { PrivateFiles } from './private-files.ts'
import type { LocalEntry, Ownership, ReleaseFolder } from './release-folder.ts'
import { bareName, DataPaths } from './shared-data.ts'

const HASH_BYTES = 32
const SQLITE_START = 'SQLite format 3\0'

/** The incoming version, and the one that it replaces. */
export interface PlanInput {
  readonly manifest: Manifest
  readonly builds: NativeBuilds
  readonly outgoing: ReleaseFolder
  /** In a rollback, the release folder that the incoming version had before. */
  readonly earlier: ReleaseFolder | undefined
  /** The fact `ignored` of the outgoing version. */
  readonly ignored: ReadonlySet<string>
  /** The data paths in the stored state. */
  readonly data: readonly string[]
  /** The data paths that the incoming release declares. */
  readonly named: readonly string[] | undefined
  /** The paths that the release declares to be no longer data. */
  readonly notData: readonly string[] | undefined
  readonly carried: readonly string[]
  /**
   * Whether all present local entries become carried, which means that they move along to each
   * later version.
   */
  readonly inherits: boolean
  /** Whether the version mirrors a shared folder, and is neither deployed nor installed. */
  readonly isShared: boolean
  readonly excluded: ExcludedPaths
  readonly privateFiles: PrivateFiles
}

/** How the release folder of a version differs from its originals. */
export interface Plan extends Pick<PlanInput, 'earlier' | 'excluded' | 'privateFiles'> {
  /** All entries of the version, except those at excluded paths, and each inherited `.env`. */
  readonly shipped: readonly EntryState[]
  /** The shipped entries that are written into the new release folder. */
  readonly written: readonly EntryState[]
  /**
   * The entries of the outgoing release folder, with the owners and modes that the operator gave
   * them.
   */
  readonly former: ReadonlyMap<string, Ownership>
  /** The local entries of the outgoing release folder, which a rollback to it restores. */
  readonly locals: readonly string[]
  /**
   * Locally changed files and links that the new version does not change, and the machine's own
   * `.env` files that it ships too. They are copied into the new release folder.
   */
  readonly copied: readonly LocalEntry[]
  /**
   * The shipped entries that move along: those at paths that are now excluded, and locally changed
   * databases and folders that the new version does not change, whose copy could be corrupt.
   */
  readonly moved: readonly string[]
  /** The kept files that are copied from `earlier`. */
  readonly restored: readonly string[]
  /** Local entries whose content already equals that in the new version. */
  readonly same: readonly string[]
  /** Local entries that the version would replace. */
  readonly inTheWay: readonly string[]
  /** The data paths of the outgoing release folder. */
  readonly before: DataPaths
  /** The data paths of the new version. */
  readonly data: DataPaths
  /** The data paths of both versions, which apply until the new one has passed its trial. */
  readonly shared: DataPaths
  readonly carried: DataPaths
}

/** Compares the outgoing release folder with its write record, and with the incoming version. */
export async function planReleaseFolder(store: FileStore, input: PlanInput): Promise<Plan> {
  const { manifest, outgoing, earlier, inherits, excluded, privateFiles } = input
  const published = withBuilds(statesOf(store, manifest, outgoing), input.builds.links).filter(
    ({ name, kind }) => !excluded.hasShipped(name, kind === 'folder'),
  )
  const wanted = new Map<string, EntryState>()
  for (const state of published) wanted.set(state.name, state)

  const leftOut = new Set(manifest.leftOut.map(({ name }) => name))
  const named = new DataPaths(input.named)
  const listed = new DataPaths([...input.data, ...named.paths])
  const wasCarried = new DataPaths(input.carried)
  const enters = (name: string): boolean =>
    wanted.get(name)?.kind === 'folder' || listed.isAbove(name)
  const { entries, locals, links } = await outgoing.scan({ enters })

  const shipped = published.map((state) =>
    state.kind === 'link'
      ? state
      : privateFiles.withMode(state, state.kind, entries.get(state.name)),
  )
  const renewed = renewedAmong(shipped, outgoing)

  // Also derive the data paths from the release folder's symlinks, because a damaged state may have
  // lost them.
  const linked = [...links].flatMap(([name, place]) => (place === DATA ? [name] : [])).sort()
  const before = new DataPaths([...linked, ...input.data])
  const known = new DataPaths([...before.paths, ...named.paths])
  const retired = new Set(input.notData?.map(bareName))
  const paths = [...before.paths.filter((path) => !retired.has(bareName(path))), ...named.paths]

  const carried = [...wasCarried.paths]
  const copied: LocalEntry[] = []
  const moved: string[] = []
  const same: string[] = []
  const inTheWay: string[] = []
  for (const local of locals) {
    const { name, isChanged } = local
    const state = wanted.get(name)
    if (known.has(name) || isWithin(name, leftOut)) continue
    // A shipped entry wins over a carried one, which moves to `aside` when the outgoing release
    // folder is cleaned.
    const yields = wasCarried.has(name) && !outgoing.isShipped(name)
    if (state === undefined) {
      if ((await outgoing.isCache(name)) || wanted.has(databaseOf(name) ?? '')) continue
      const above = foldersAbove(name)
      if (above.some((one) => (wanted.get(one)?.kind ?? 'folder') !== 'folder')) {
        if (!yields) inTheWay.push(name)
      } else if (above.length > 0) {
        // The data is behind a symlink in place of a parent folder, so the symlink becomes a data
        // path.
        if (listed.isAbove(name)) paths.push(name)
        else if (inherits || isOwnEnvFile(outgoing, name)) carried.push(name)
      }
    } else if (!renewed.has(name) || winsOver(state, local, input)) {
      if (await canCopy(store, outgoing, local)) copied.push(local)
      else moved.push(name)
    } else if ((await outgoing.inspector.compare(state, {})).verdict === 'blocked') {
      if (!yields) inTheWay.push(name)
    } else if (isChanged) same.push(name)
  }

  const dropped = droppedKeptFiles(input, entries, wanted).filter((name) => !known.has(name))
  const { keptFiles, restored, inherited } = await keepOrRestore(input, dropped, wanted)
  const data = new DataPaths(paths)
  const taken = new Set([...copied.map(({ name }) => name), ...moved])
  const written = shipped.filter(
    ({ name }) =>
      !data.has(name) && !isWithin(name, taken) && !moved.includes(databaseOf(name) ?? ''),
  )

  return {
    shipped: [...shipped, ...inherited],
    written,
    former: entries,
    locals: locals.map(({ name }) => name),
    copied,
    earlier,
    restored,
    moved: [...moved, ...keptFiles, ...newlyExcluded(input, entries)],
    same,
    inTheWay,
    before,
    data,
    shared: new DataPaths([...before.paths, ...paths]),
    carried: new DataPaths([...carried, ...keptFiles]),
    excluded,
    privateFiles,
  }
}

/** The entries that are new or changed in this version, and their parent folders. */
function renewedAmong(shipped: readonly EntryState[], outgoing: ReleaseFolder): Set<string> {
  const renewed = new Set<string>()
  for (const { name, kind, content } of shipped) {
    if (outgoing.record.statesOf(name, kind).some((state) => state.content === content)) continue
    for (const one of [...foldersAbove(name), name]) renewed.add(one)
  }
  return renewed
}

/** Whether a local entry is a `.env` that was written on the machine. */
function isOwnEnvFile(outgoing: ReleaseFolder, name: string): boolean {
  return isEnvFile(name) && !outgoing.isShipped(name)
}

/** Whether a local entry stays in place of a shipped one. Only a `.env` does. */
function winsOver(shipped: EntryState, local: LocalEntry, { isShared }: PlanInput): boolean {
  if (isShared || shipped.kind === 'folder' || local.stats.isDirectory()) return false
  return isEnvFile(local.name)
}

/**
 * What a write record says of these files and their folders. With that, a later update
 * can tell them from files that were written on the machine.
 */
function inheritedStates(
  { record }: ReleaseFolder,
  files: readonly string[],
  wanted: ReadonlyMap<string, EntryState>,
): EntryState[] {
  const folders = [...new Set(files.flatMap(foldersAbove))].filter((name) => !wanted.has(name))
  return [
    ...folders.flatMap((name) => record.statesOf(name, 'folder')),
    ...files.flatMap((name) => record.statesOf(name, 'file')),
  ]
}

/** The kept files that only the outgoing version ships. A clone of the project lacks them. */
function droppedKeptFiles(
  { outgoing, ignored, excluded, isShared }: PlanInput,
  entries: Plan['former'],
  wanted: ReadonlyMap<string, EntryState>,
): string[] {
  if (isShared) return []
  const hasRoom = (name: string): boolean =>
    !wanted.has(name) &&
    foldersAbove(name).every((one) => (wanted.get(one)?.kind ?? 'folder') === 'folder')
  return [...entries.keys()]
    .filter((name) => isKeptFile(name, ignored) && entries.get(name)?.kind === 'file')
    .filter((name) => outgoing.isShipped(name) && !excluded.has(name, false) && hasRoom(name))
}

/**
 * Which dropped files move along. A rollback gives a version those that it had before: each is
 * still in its folder, has moved along since, or returns from the backup folder.
 */
async function keepOrRestore(
  { outgoing, earlier }: PlanInput,
  dropped: readonly string[],
  wanted: ReadonlyMap<string, EntryState>,
): Promise<{ keptFiles: string[]; restored: string[]; inherited: EntryState[] }> {
  const keptFiles: string[] = []
  const restored: string[] = []
  for (const name of dropped) {
    if (earlier === undefined || !(await outgoing.isUnchanged(name))) keptFiles.push(name)
    else if ((await earlier.inspector.stat(name))?.kind === 'file') restored.push(name)
    else if (earlier.isShipped(name)) keptFiles.push(name)
  }

  const inherited = inheritedStates(outgoing, keptFiles.filter(isEnvFile), wanted)
  if (earlier !== undefined) inherited.push(...inheritedStates(earlier, restored, wanted))
  return { keptFiles, restored, inherited }
}

/** The outermost entries that the outgoing version has brought, and that are now the machine's. */
function newlyExcluded({ outgoing, excluded }: PlanInput, entries: Plan['former']): string[] {
  const names: string[] = []
  for (const [name, { kind }] of entries) {
    if (!excluded.hasShipped(name, kind === 'folder') || !outgoing.isShipped(name)) continue
    if (!excluded.has(parentOf(name), true)) names.push(name)
  }
  return names
}

/** The entries of a manifest. Each comes after its folder. */
function statesOf(store: FileStore, manifest: Manifest, { record }: ReleaseFolder): EntryState[] {
  const pieces = new PieceTable(manifest)
  const files = manifest.files.map((file, index): EntryState => {
    const [first, end] = pieces.rangeOf(index)
    const hashes = manifest.hashes.subarray(HASH_BYTES * first, HASH_BYTES * end)
    return fileStateOf(store, file, hashes, record)
  })
  return [
    ...manifest.folders.map((folder): EntryState => ({ ...folder, kind: 'folder' })),
    ...files,
    ...manifest.links.map(
      ({ target, ...link }): EntryState => ({ ...link, kind: 'link', content: target }),
    ),
  ]
}

async function canCopy(
  store: FileStore,
  releaseFolder: ReleaseFolder,
  local: LocalEntry,
): Promise<boolean> {
  const { name, stats, hasSidecars } = local
  if (hasSidecars || !stats.isFile()) return stats.isSymbolicLink()
  const start = await orUnreachable(store.read(releaseFolder.pathOf(name), 0, SQLITE_START.length))
  return start !== undefined && String.fromCharCode(...start) !== SQLITE_START
}
