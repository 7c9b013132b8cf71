// Manages the application's data. It exists once, in the folder `data` of the install root, and
// each release folder has symlinks to it. SQLite resolves symlinks first, so the sidecar files of a
// database are beside the real file.

import { parentOf } from '../../../../protocol/files/file-names.ts'
import type { FileEntry, Manifest } from '../../../../protocol/files/files.ts'
import { AttributeWriter } from '../../files/receiving/attribute-writer.ts'
import { isWithin } from '../../files/receiving/name-checks.ts'
import type { DiskStats } from '../../kit.ts'
import { type Backups, REASONS } from './backups.ts'
import type { Move, Mover } from './file-mover.ts'
import {
  changeFolder,
  copyFile,
  copyOwner,
  copyRights,
  databaseOf,
  foldersAbove,
  ifAllowed,
  leadsTo,
  makeFoldersAbove,
  orAbsent,
  orUnreachable,
  SIDECAR_SUFFIXES,
  targetAt,
  USUAL_MODES,
} from './fs-helpers.ts'
import { CURRENT, DATA, type InstallRoot, linkTo } from './install-root.ts'
import type { ReleaseFolder } from './release-folder.ts'

/**
 * The name of a temporary hard link to a saved file. The link is then renamed into the folder
 * `data`.
 */
const TEMP_SAVE = 'save.draft'

/** Initial data: a shipped file at a data path, and the path of its temporary copy. */
interface InitialFile {
  readonly file: FileEntry
  readonly tempPath: string
}

/** A data path without `/` at its end. */
export function bareName(path: string): string {
  return path.replace(/\/$/, '')
}

/** A set of data paths. A folder may end with `/`. */
export class DataPaths {
  /** The paths, without those that lie inside another one or are its SQLite sidecar files. */
  readonly paths: readonly string[]
  /** `paths` without their trailing `/`. */
  readonly names: ReadonlySet<string>
  /** All parent folders of the paths. */
  readonly above: ReadonlySet<string>

  constructor(paths: readonly string[] = []) {
    const all = new Map(paths.map((path) => [bareName(path), path]))
    const isIncluded = (name: string): boolean =>
      foldersAbove(name).some((folder) => all.has(folder)) || all.has(databaseOf(name) ?? '')
    const names = [...all.keys()].filter((name) => !isIncluded(name))
    this.paths = names.map((name) => all.get(name) ?? name)
    this.names = new Set(names)
    this.above = new Set(names.flatMap(foldersAbove))
  }

  has(name: string): boolean {
    return isWithin(name, this.names) || this.names.has(databaseOf(name) ?? '')
  }

  isAbove(name: string): boolean {
    return this.above.has(name)
  }
}

/** The folder `data` of an install root. Each method can be called again after a crash. */
export class SharedData {
  readonly #root: InstallRoot
  readonly #mover: Mover
  readonly #backups: Backups
  readonly #data: DataPaths
  readonly #folder: string
  /**
   * Stamps of the files gathered from an outgoing release folder. If its program saves one again,
   * it is overwritten without a backup.
   */
  readonly #lateSaves = new Map<string, string>()

  constructor(root: InstallRoot, mover: Mover, backups: Backups, data: DataPaths) {
    this.#root = root
    this.#mover = mover
    this.#backups = backups
    this.#data = data
    this.#folder = root.at(DATA)
  }

  /**
   * Moves the entries that a release folder has at the data paths into the shared folder `data`.
   * @param isInUse false for an outgoing or former release folder, which has newer data only where
   *   its program has replaced a symlink by a file.
   * @returns whether anything was moved.
   */
  async gather(releaseFolder: ReleaseFolder, isInUse: boolean): Promise<boolean> {
    const { store, disk } = this.#root
    const moves: Move[] = []
    const merged: string[] = []

    const plan = async (name: string): Promise<void> => {
      const from = releaseFolder.pathOf(name)
      const to = this.#pathOf(name)
      const stats = await orAbsent(disk.lstat(from))
      if (stats === undefined || (await releaseFolder.placeOf(name, stats)) !== undefined) return
      if (await leadsTo(disk, to, from)) return

      const isMerged = stats.isDirectory() && (await store.stat(to))?.kind === 'folder'
      // Merge the folder entry by entry, because some of its entries became data paths before the
      // folder did.
      if (isMerged && !releaseFolder.wasLinked(name)) {
        const inside = await disk.readdir(from)
        for (const one of inside) {
          if (!inside.includes(databaseOf(one) ?? '')) await plan(`${name}/${one}`)
        }
        merged.push(name)
      } else {
        // If the disk refuses the hard link, fall back to two renames, which report their own
        // errors.
        const isReplaced = await this.#replaceFile(name, from, isInUse).catch(() => false)
        if (!isReplaced) await this.#backups.clear(this.#folder, name, REASONS.earlier, from)
        if (!isInUse) this.#lateSaves.set(name, stampOf(stats))
        const link = linkTo(DATA, name)
        const linkBack = linkTo(releaseFolder.name, name)
        moves.push({ from, to, link, linkBack, needsLink: true })
      }
    }

    for (const name of this.#data.names) {
      if (
        !(isInUse || releaseFolder.wasLinked(name)) ||
        (await releaseFolder.inspector.stat(name)) === undefined
      )
        continue
      if (await this.#makeFoldersAbove(name, releaseFolder)) await plan(name)
    }

    for (const error of (await this.#mover.moveAll(moves)).values()) throw error
    for (const name of merged) await this.#replaceByLink(releaseFolder, name)
    return moves.length > 0
  }

  /**
   * Backs up the data files whose links are gone from the visible release folder, because its
   * program has deleted them.
   */
  async dropDeleted(releaseFolder: ReleaseFolder): Promise<void> {
    const { store } = this.#root
    for (const name of this.#data.names) {
      if (
        !releaseFolder.wasLinked(name) ||
        !(await releaseFolder.inspector.isFolder(parentOf(name)))
      )
        continue
      if ((await store.stat(releaseFolder.pathOf(name))) !== undefined) continue
      if ((await store.stat(this.#pathOf(name)))?.kind !== 'file') continue
      await this.#backups.clear(this.#folder, name, REASONS.deleted)
    }
  }

  /**
   * Moves a former data path to `aside`, except the parts that are still data, and removes its link
   * from the visible release folder.
   */
  async retire(name: string, visible: ReleaseFolder): Promise<void> {
    const { store, disk } = this.#root
    if (this.#data.has(name)) return
    const own = visible.pathOf(name)
    if ((await targetAt(disk, own)) === linkTo(DATA, name)) {
      await changeFolder(disk, disk.path.dirname(own), () => disk.unlink(own))
      await disk.sync(disk.path.dirname(own))
    }
    if (this.#data.isAbove(name) && (await store.stat(this.#pathOf(name)))?.kind === 'folder') {
      for (const one of await disk.readdir(this.#pathOf(name))) {
        await this.retire(`${name}/${one}`, visible)
      }
    } else await this.#backups.clear(this.#folder, name, REASONS.retired)
  }

  /**
   * Adds symlinks in the folder `data` to the visible version's neighboring entries, so that
   * relative links in the data resolve.
   */
  async addLinksToCurrent(
    visible: ReleaseFolder,
    isWanted: (name: string) => boolean,
  ): Promise<void> {
    const { store, disk } = this.#root
    await this.removeLinksToCurrent((name) => !isWanted(name))
    for (const folder of this.#data.above) {
      if ((await store.stat(this.#pathOf(folder)))?.kind !== 'folder') continue
      for (const one of (await orAbsent(disk.readdir(visible.pathOf(folder)))) ?? []) {
        const name = `${folder}/${one}`
        if (!isWanted(name) || this.#data.has(name) || this.#data.isAbove(name)) continue
        if ((await store.stat(this.#pathOf(name))) !== undefined) continue
        await disk.symlink(linkTo(CURRENT, name), this.#pathOf(name))
      }
    }
  }

  /** Removes the symlinks from addLinksToCurrent() for which `isRemoved` returns true. */
  async removeLinksToCurrent(isRemoved: (name: string) => boolean): Promise<void> {
    const { disk } = this.#root
    for (const folder of this.#data.above) {
      const path = this.#pathOf(folder)
      let isChanged = false
      for (const one of (await orAbsent(disk.readdir(path))) ?? []) {
        const name = `${folder}/${one}`
        const target = isRemoved(name) && (await targetAt(disk, this.#pathOf(name)))
        if (target !== linkTo(CURRENT, name)) continue
        await disk.unlink(this.#pathOf(name))
        isChanged = true
      }
      if (isChanged) await disk.sync(path)
    }
  }

  /** Copies the files for addInitialData() in advance, so that it needs no disk space. */
  async prepareInitialData(
    outgoing: ReleaseFolder,
    originals: string,
    manifest: Manifest,
  ): Promise<void> {
    const { store, disk, seriesPrefix } = this.#root
    const attributes = new AttributeWriter(store, this.#root.path, seriesPrefix)
    const tempFiles: string[] = []
    for (const [name, initialFiles] of this.#initialFilesOf(manifest)) {
      if (await orUnreachable(disk.stat(outgoing.pathOf(name)))) continue
      if (!outgoing.wasLinked(name) && (await store.stat(this.#pathOf(name)))) continue
      for (const { file, tempPath } of initialFiles) {
        await store.remove(tempPath)
        await copyFile(store, store.join(originals, file.name), tempPath)
        await attributes.set(tempPath, { mode: USUAL_MODES.file, ...file })
        tempFiles.push(tempPath)
      }
    }
    await store.syncAll(tempFiles)
  }

  /**
   * Adds the entries that a version ships at data paths, and that are absent here. Call
   * prepareInitialData() first.
   */
  async addInitialData(releaseFolder: ReleaseFolder, manifest: Manifest): Promise<void> {
    const { store, disk } = this.#root
    const { dirname } = disk.path
    const isFree = async (name: string): Promise<boolean> =>
      this.#data.has(name) &&
      (await this.#makeFoldersAbove(name, releaseFolder)) &&
      (await store.stat(this.#pathOf(name))) === undefined

    const changed = new Set<string>()
    for (const { name, mode = USUAL_MODES.folder } of manifest.folders) {
      if (await isFree(name)) await this.#makeFolder(name, mode)
    }

    for (const [name, initialFiles] of this.#initialFilesOf(manifest)) {
      const copied: InitialFile[] = []
      for (const initial of initialFiles)
        if (await store.stat(initial.tempPath)) copied.push(initial)
      if (copied.length === 0 || !(await isFree(name))) continue

      // Back up old sidecar files only on the first attempt. If temporary files are gone, an
      // interrupted call has already moved ours here.
      if (copied.length === initialFiles.length)
        await this.#backups.clear(this.#folder, name, REASONS.earlier)
      for (const { file, tempPath } of copied) {
        const path = this.#pathOf(file.name)
        await copyOwner(disk, tempPath, await disk.lstat(dirname(path)))
        // Check again, because the running program may have created the file meanwhile.
        if ((await store.stat(path)) === undefined) await disk.rename(tempPath, path)
        changed.add(dirname(path))
      }
    }

    for (const { name, target } of manifest.links) {
      if (!(await isFree(name))) continue
      await disk.symlink(target, this.#pathOf(name))
      changed.add(dirname(this.#pathOf(name)))
    }

    await store.syncAll([...changed])
  }

  /**
   * Creates the symlinks from a release folder to the data. The data's parent folders get the
   * rights of their counterparts in the release folder.
   */
  async link(releaseFolder: ReleaseFolder): Promise<void> {
    const { store, disk } = this.#root
    const changed = new Set<string>()
    const above = new Set<string>()
    let isRecorded = true

    for (const path of this.#data.paths) {
      const name = bareName(path)
      const own = releaseFolder.pathOf(name)
      const target = linkTo(DATA, name)
      const folders = foldersAbove(name)
      if (!(await releaseFolder.inspector.isFolder(folders[0] ?? ''))) continue
      if (!(await makeFoldersAbove(disk, releaseFolder.folder, name, this.#folder))) continue
      if (!(await this.#makeFoldersAbove(name, releaseFolder))) continue

      for (const folder of folders) above.add(folder)
      if (path !== name && (await store.stat(this.#pathOf(name))) === undefined) {
        await this.#makeFolder(name)
      }
      const parent = disk.path.dirname(own)
      if ((await store.stat(own)) === undefined) {
        await changeFolder(disk, parent, () => disk.symlink(target, own))
      }

      changed.add(parent)
      isRecorded &&= releaseFolder.wasLinked(name)
      releaseFolder.record.expect({ name, kind: 'link', content: target })
    }

    for (const folder of above) {
      const stats = await disk.lstat(releaseFolder.pathOf(folder))
      await ifAllowed(this.#takeRights(folder, stats))
      changed.add(this.#pathOf(folder))
    }

    await store.syncAll([...changed])
    if (!isRecorded) await releaseFolder.record.save()
  }

  /**
   * The files of a version at data paths, by name. Each database is grouped with its sidecar files,
   * and comes after them.
   */
  #initialFilesOf({ files }: Manifest): Map<string, InitialFile[]> {
    const all = new Map<string, InitialFile>()
    for (const [index, file] of files.entries()) {
      if (this.#data.has(file.name))
        all.set(file.name, { file, tempPath: this.#root.at(`${index}.seed`) })
    }
    const names = [...all.keys()].filter((name) => !all.has(databaseOf(name) ?? ''))
    return new Map(
      names.map((name) => [
        name,
        [...SIDECAR_SUFFIXES, ''].flatMap((ending) => all.get(name + ending) ?? []),
      ]),
    )
  }

  /**
   * Replaces a regular file atomically, so that a program that starts meanwhile finds it.
   * @returns false for other entries.
   */
  async #replaceFile(name: string, from: string, isInUse: boolean): Promise<boolean> {
    const { store, disk } = this.#root
    const to = this.#pathOf(name)
    const tempPath = this.#root.at(TEMP_SAVE)
    const earlier = await disk.lstat(to)
    const later = await disk.lstat(from)
    if (!earlier.isFile() || !later.isFile() || earlier.ino === later.ino) return false
    for (const ending of SIDECAR_SUFFIXES) {
      if ((await store.stat(to + ending)) ?? (await store.stat(from + ending))) return false
    }
    await store.remove(tempPath)
    await disk.link(from, tempPath)
    if (isInUse || this.#lateSaves.get(name) !== stampOf(earlier)) {
      await this.#backups.keep(this.#folder, name, REASONS.earlier)
    }
    await disk.rename(tempPath, to)
    return true
  }

  /** Replaces a folder by one symlink to the data, after all its entries have moved there. */
  async #replaceByLink(releaseFolder: ReleaseFolder, name: string): Promise<void> {
    const { disk } = this.#root
    const path = releaseFolder.pathOf(name)
    await this.#takeRights(name, await disk.lstat(path))
    for (const one of await disk.readdir(path)) {
      const inner = `${name}/${one}`
      if (await releaseFolder.placeOf(inner, await disk.lstat(releaseFolder.pathOf(inner)))) {
        await changeFolder(disk, path, () => disk.unlink(releaseFolder.pathOf(inner)))
      } else await this.#backups.clear(releaseFolder.folder, inner, REASONS.earlier)
    }
    await changeFolder(disk, disk.path.dirname(path), async () => {
      await disk.rmdir(path)
      await disk.symlink(linkTo(DATA, name), path)
    })
    await disk.sync(disk.path.dirname(path))
  }

  /**
   * Gives a folder of the data the owner and mode of `model`, unless that owner is root, who can
   * write anyway. Then it belongs to its present user, or else to that of its parent, because a
   * running program has to create files in it.
   */
  async #takeRights(name: string, model: DiskStats): Promise<void> {
    const { disk } = this.#root
    const path = this.#pathOf(name)
    const ownerOf = async (folder: string): Promise<number> => (await disk.lstat(folder)).uid
    const uid = model.uid || (await ownerOf(path)) || (await ownerOf(disk.path.dirname(path)))
    await copyRights(disk, path, { ...model, uid })
  }

  /**
   * Creates a data folder with the same owner as its parent folder, since that user would otherwise
   * have created it.
   */
  async #makeFolder(name: string, mode?: number): Promise<void> {
    const { disk } = this.#root
    const path = this.#pathOf(name)
    const parent = await disk.lstat(disk.path.dirname(path))
    await disk.mkdir(path)
    await copyRights(disk, path, { ...parent, mode: mode ?? parent.mode })
    await disk.sync(path)
    await disk.sync(disk.path.dirname(path))
  }

  async #makeFoldersAbove(name: string, releaseFolder: ReleaseFolder): Promise<boolean> {
    const { store, disk, path } = this.#root
    if ((await store.stat(this.#folder))?.mode !== USUAL_MODES.folder) {
      await disk.mkdir(this.#folder, { recursive: true })
      await disk.chmod(this.#folder, USUAL_MODES.folder)
      await store.syncAll([this.#folder, path])
    }
    return await makeFoldersAbove(disk, this.#folder, name, releaseFolder.folder)
  }

  #pathOf(name: string): string {
    return this.#root.at(DATA, name)
  }
}

function stampOf({ ino, size, mtimeMs }: DiskStats): string {
  return `${ino} ${size} ${mtimeMs}`
}
