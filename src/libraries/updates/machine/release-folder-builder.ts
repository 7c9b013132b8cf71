// Builds the release folder of a version: a copy of its originals, without hard links to them, plus
// the operator's changes. It may share packages with the outgoing release folder.

import { parentOf } from '../../../../protocol/files/file-names.ts'
import { AttributeWriter } from '../../files/receiving/attribute-writer.ts'
import { isWithin } from '../../files/receiving/name-checks.ts'
import type { EntryState } from '../../files/receiving/write-record.ts'
import { forEachAtOnce } from '../../kit.ts'
import { type Backups, REASONS } from './backups.ts'
import {
  changeFolder,
  copyFile,
  copyOwner,
  databaseOf,
  foldersAbove,
  makeFoldersAbove,
  OWNER,
  removeAll,
  USUAL_MODES,
} from './fs-helpers.ts'
import type { InstallRoot } from './install-root.ts'
import { type Ownership, ReleaseFolder } from './release-folder.ts'
import { PackageLinks } from './shared-packages.ts'
import type { Plan } from './update-plan.ts'

const OWNER_READS = 0o400
/** Setuid, setgid and the sticky bit. */
const SPECIAL = 0o7000

/** The inputs for building a release folder. */
export interface BuildInput {
  readonly plan: Plan
  readonly originals: string
  readonly outgoing: ReleaseFolder
  /** The entries that the publisher could not offer. The switch moves them here from `outgoing`. */
  readonly leftOut: ReadonlySet<string>
  readonly sharePackages?: boolean | undefined
}

/**
 * Writes a release folder at a new path, and resolves when it would survive a power cut.
 * @returns the content hashes of the local entries that it copied from the outgoing release folder.
 */
export async function buildReleaseFolder(
  root: InstallRoot,
  folder: string,
  { plan, originals, outgoing, leftOut, sharePackages }: BuildInput,
): Promise<Map<string, unknown>> {
  const { store, disk, seriesPrefix } = root
  // Create the folder owner-only, so that other users cannot get in while its entries change
  // owners.
  await disk.mkdir(folder, OWNER)
  const releaseFolder = await ReleaseFolder.of(store, folder, seriesPrefix)
  const attributes = new AttributeWriter(store, folder, seriesPrefix)
  const own = await disk.lstat(folder)
  const links = new PackageLinks(disk, outgoing, plan.locals, own)

  const unsynced: string[] = []
  /**
   * Final modes, by path, that are applied last because they would keep the owner from writing or
   * syncing the entry.
   */
  const lateModes = new Map<string, number>()
  const finish = async (
    state: EntryState,
    former: Omit<Ownership, 'kind'> | undefined,
    mode: number,
  ) => {
    const path = releaseFolder.pathOf(state.name)
    const needed = state.kind === 'folder' ? OWNER : OWNER_READS
    if (former !== undefined && (former.uid !== own.uid || former.gid !== own.gid)) {
      await copyOwner(disk, path, former)
    }
    await attributes.set(path, { mode: mode | needed, modifiedAt: state.modifiedAt })
    if ((mode & needed) !== needed) lateModes.set(path, mode)
    unsynced.push(state.name)
  }

  const write = async (state: EntryState): Promise<void> => {
    const { name, kind, content = '' } = state
    const path = releaseFolder.pathOf(name)
    const original = store.join(originals, name)
    if (kind === 'link') {
      await disk.symlink(content, path)
      return await attributes.dateLink(path, state.modifiedAt)
    }

    const ownership = plan.former.get(name)
    const former = ownership?.kind === kind ? ownership : undefined
    const finalMode = modeOf(state, former, outgoing)
    if (sharePackages && former && (await links.add(state, finalMode, former, path)))
      return void unsynced.push(name)

    const { mode = OWNER } = state
    const readable = kind === 'folder' ? 0o500 : OWNER_READS
    if ((mode & readable) !== readable) await disk.chmod(original, mode | readable)
    await (kind === 'folder' ? disk.mkdir(path) : copyFile(store, original, path))
    await finish(state, former, finalMode)
  }

  const folders = plan.written.filter(({ kind }) => kind === 'folder')
  for (const state of folders) await write(state)
  await forEachAtOnce(plan.written.slice(folders.length), write)

  const copy = async (source: ReleaseFolder, name: string): Promise<void> => {
    const from = source.pathOf(name)
    const to = releaseFolder.pathOf(name)
    const former = await disk.lstat(from)
    if (!former.isFile()) return await disk.symlink(await disk.readlink(from), to)
    await copyFile(store, from, to)
    const modifiedAt = Math.floor(former.mtimeMs)
    await finish({ name, kind: 'file', modifiedAt }, former, former.mode & 0o7777)
  }

  const copies = new Map<string, unknown>()
  for (const { name } of plan.copied) {
    await copy(outgoing, name)
    copies.set(name, await releaseFolder.contentOf(name))
  }
  if (plan.earlier !== undefined) {
    for (const name of plan.restored) {
      await makeFoldersAbove(disk, folder, name, plan.earlier.folder)
      await copy(plan.earlier, name)
    }
  }

  await forEachAtOnce(folders, ({ name, modifiedAt }) =>
    attributes.set(releaseFolder.pathOf(name), { modifiedAt }),
  )
  await saveRecord(releaseFolder, { plan, outgoing, leftOut }, links)
  await plan.privateFiles.protect(disk, releaseFolder, plan.shipped)
  await ReleaseFolder.writeCopies(store, folder, copies)

  for (const [path, mode] of [...lateModes].reverse()) {
    if (mode & OWNER_READS) await attributes.set(path, { mode })
  }
  await attributes.set(folder, { mode: USUAL_MODES.folder })
  await store.syncAll([folder, ...unsynced.map((name) => releaseFolder.pathOf(name))])
  for (const [path, mode] of [...lateModes].reverse()) {
    if (!(mode & OWNER_READS)) await attributes.set(path, { mode })
  }
  return copies
}

/**
 * Restores the shipped entries that are missing from the release folder `outgoing`. The plan must
 * be for that release folder's own version.
 * @param announce called before the first entry is restored.
 */
export async function restoreReleaseFolder(
  root: InstallRoot,
  backups: Backups,
  input: BuildInput,
  announce: () => Promise<void>,
): Promise<void> {
  const { store, disk } = root
  const { plan, outgoing } = input
  // SQLite deletes its sidecar files itself, so they must not be restored beside an existing
  // database.
  const missing = plan.written
    .map(({ name }) => name)
    .filter((name) => !plan.former.has(name) && !plan.former.has(databaseOf(name) ?? ''))
  const outermost = missing.filter(
    (name) => parentOf(name) === '' || plan.former.get(parentOf(name))?.kind === 'folder',
  )
  if (outermost.length === 0) return

  await announce()
  const needed = new Set(missing.flatMap((name) => [...foldersAbove(name), name]))
  const written = plan.written.filter(({ name }) => needed.has(name))
  const tempPath = `${outgoing.folder}.draft`

  try {
    await removeAll(disk, tempPath)
    await buildReleaseFolder(root, tempPath, { ...input, plan: { ...plan, written, copied: [] } })
    for (const name of outermost) await backups.clear(outgoing.folder, name, REASONS.inTheWay)
    for (const name of outermost) {
      const from = store.join(tempPath, name)
      const to = outgoing.pathOf(name)
      await changeFolder(disk, disk.path.dirname(from), () =>
        changeFolder(disk, disk.path.dirname(to), () => disk.rename(from, to)),
      )
    }
    await store.syncAll([...new Set(outermost.map((name) => outgoing.pathOf(parentOf(name))))])
  } finally {
    await root.bestEffort.attempt(`remove ${tempPath}`, removeAll(disk, tempPath))
  }
}

/**
 * The mode for a new entry: the one that the operator gave the entry it replaces, or else the
 * publisher's last one.
 */
function modeOf(
  state: EntryState,
  former: Ownership | undefined,
  { record }: ReleaseFolder,
): number {
  const { name, kind, content } = state
  const published = state.mode ?? record.modeOf(name, kind) ?? USUAL_MODES[kind]
  if (former === undefined) return published
  const states = record.statesOf(name, kind)
  const mode = former.mode & 0o777
  const isOurs =
    states.some((one) => one.mode === mode) ||
    (!record.hasModeOf(name, kind) && mode === USUAL_MODES[kind])
  // Changed content must not inherit the setuid and setgid bits of the old file.
  const isSame = kind === 'folder' || states.some((one) => one.content === content)
  return (isOurs ? published : mode) | (isSame ? former.mode & SPECIAL : 0)
}

/** Saves the write record of a new release folder. */
async function saveRecord(
  releaseFolder: ReleaseFolder,
  { plan, outgoing, leftOut }: Omit<BuildInput, 'originals'>,
  links: PackageLinks,
): Promise<void> {
  for (const shipped of plan.shipped) {
    const state = links.stateOf(shipped)
    const mode = state.mode ?? outgoing.record.modeOf(state.name, state.kind)
    releaseFolder.record.settle(mode === state.mode ? state : { ...state, mode })
  }
  for (const name of outgoing.record.names()) {
    if (isWithin(name, leftOut)) releaseFolder.record.adopt(outgoing.record, name)
  }
  await releaseFolder.record.save()
}
