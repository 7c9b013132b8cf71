// Lets release folders share the unchanged files of their packages as hard links. No program can
// write to those, but a person can, so a rollback verifies them.

import { parentOf } from '../../../../protocol/files/file-names.ts'
import { AttributeWriter } from '../../files/receiving/attribute-writer.ts'
import { isWithin } from '../../files/receiving/name-checks.ts'
import { contentOf, type EntryState } from '../../files/receiving/write-record.ts'
import { type Disk, forEachAtOnce, UsageError } from '../../kit.ts'
import { changeFolder, copyFile, copyOwner, hashesOf, isSameFile } from './fs-helpers.ts'
import type { InstallRoot } from './install-root.ts'
import type { Ownership, ReleaseFolder } from './release-folder.ts'

const GROUP_WRITES = 0o020
const OTHERS_WRITE = 0o002

/** The user and the group of the files that the updater creates. */
type Owner = Pick<Ownership, 'uid' | 'gid'>

/** The hard links from a new release folder to the package files of the outgoing one. */
export class PackageLinks {
  readonly #disk: Disk
  readonly #outgoing: ReleaseFolder
  readonly #owner: Owner
  readonly #locals: ReadonlySet<string>
  /** The states that the linked files have in the outgoing release folder, by name. */
  readonly #linked = new Map<string, EntryState>()

  /** @param locals the entries of `outgoing` that are not as Lyre wrote them. */
  constructor(disk: Disk, outgoing: ReleaseFolder, locals: readonly string[], owner: Owner) {
    this.#disk = disk
    this.#outgoing = outgoing
    this.#locals = new Set(locals)
    this.#owner = owner
  }

  /**
   * Links a file, if the outgoing release folder has it with this content and mode.
   * @param former the entry in that folder.
   * @returns false if the file has to be copied.
   */
  async add(wanted: EntryState, mode: number, former: Ownership, path: string): Promise<boolean> {
    const { name, content } = wanted
    if (!isOfPackage(name) || isWithin(name, this.#locals)) return false
    const [state, other] = this.#outgoing.record.statesOf(name, 'file')
    if (state === undefined || other !== undefined || state.content !== content) return false
    if ((former.mode & 0o7777) !== mode || !isProtected(former, this.#owner)) return false

    try {
      await this.#disk.link(this.#outgoing.pathOf(name), path)
    } catch {
      // The disk has no hard links. Any other cause also fails the copy, which reports it.
      return false
    }
    this.#linked.set(name, state)
    return true
  }

  /** The state of an entry in the new release folder. A linked file keeps its earlier date. */
  stateOf(shipped: EntryState): EntryState {
    const { modifiedAt } = this.#linked.get(shipped.name) ?? shipped
    return modifiedAt === shipped.modifiedAt ? shipped : { ...shipped, modifiedAt }
  }
}

/**
 * Gives a release folder a new copy of each file that has changed since another folder shared it.
 * The changed file stays in that other folder, whose cleanup puts it aside.
 * @param originals those of `target`.
 * @throws UsageError if an original has changed too.
 */
export async function undoSharedChanges(
  root: InstallRoot,
  target: ReleaseFolder,
  other: ReleaseFolder,
  originals: string,
): Promise<void> {
  const changed: string[] = []
  await forEachAtOnce(target.record.names().filter(isOfPackage), async (name) => {
    const isShared = await isSameFile(root.disk, target.pathOf(name), other.pathOf(name))
    if (isShared && !(await target.inspector.isOurs(name))) changed.push(name)
  })

  for (const name of changed) await restore(root, target, name, root.store.join(originals, name))
}

/** Whether a file is shared, and so needs no backup while `visible` has its content. */
export async function isSharedWith(
  visible: ReleaseFolder,
  former: ReleaseFolder,
  name: string,
): Promise<boolean> {
  if (!isOfPackage(name) || !(await former.inspector.stat(name))?.isLinked) return false
  return (await former.contentOf(name)) === (await visible.contentOf(name))
}

/** Whether only the user and the group of the updater can write to a file. */
function isProtected({ uid, gid, mode }: Ownership, owner: Owner): boolean {
  const strangers = gid === owner.gid ? OTHERS_WRITE : GROUP_WRITES | OTHERS_WRITE
  return uid === owner.uid && (mode & strangers) === 0
}

function isOfPackage(name: string): boolean {
  return name.includes('/node_modules/')
}

async function restore(
  root: InstallRoot,
  target: ReleaseFolder,
  name: string,
  original: string,
): Promise<void> {
  const { store, disk } = root
  const path = target.pathOf(name)
  const { bytes = 0 } = (await store.stat(original)) ?? {}
  const content = contentOf(store, await hashesOf(store, original, bytes))
  const state = target.record.statesOf(name, 'file').find((one) => one.content === content)
  if (state === undefined) {
    throw new UsageError(`${path} and its original were changed: restore ${original}`)
  }

  const former = await disk.lstat(path)
  const tempPath = `${target.folder}.draft`
  await store.remove(tempPath)
  await copyFile(store, original, tempPath)
  await copyOwner(disk, tempPath, former)
  const attributes = new AttributeWriter(store, root.path, root.seriesPrefix)
  await attributes.set(tempPath, { mode: former.mode & 0o777, modifiedAt: state.modifiedAt })
  await disk.sync(tempPath)

  const folder = target.pathOf(parentOf(name))
  await changeFolder(disk, folder, () => disk.rename(tempPath, path))
  await disk.sync(folder)
}
