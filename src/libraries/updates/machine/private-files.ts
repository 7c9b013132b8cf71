// Keeps the private entries of a version from all users except the owner and the programs' group.
// Spec: facts.md.

import type { Manifest } from '../../../../protocol/files/files.ts'
import { innerName } from '../../../../protocol/updates/project-files.ts'
import { isWithin } from '../../files/receiving/name-checks.ts'
import type { Disk } from '../../kit.ts'
import { copyOwner, USUAL_MODES } from './fs-helpers.ts'
import type { Ownership, ReleaseFolder } from './release-folder.ts'

const OTHERS_READ = 0o004
const OTHERS = 0o007

/** An entry of a version, with its published mode. */
interface Entry {
  readonly name: string
  readonly mode?: number | undefined
}

/** The private entries of one version on this machine. */
export class PrivateFiles {
  readonly #names: ReadonlySet<string>
  readonly #gid: number | undefined

  /**
   * @param names the fact `private` of the version.
   * @param gid the group of the programs. Without it nothing is private, because the programs
   * could not read it either.
   */
  constructor(names: readonly string[] | undefined, gid: number | undefined) {
    this.#names = new Set(names)
    this.#gid = gid
  }

  /**
   * Gives an entry the mode that it gets on this machine.
   * @param former the entry that it replaces. If that is private, so is this one, because the facts
   *   that an earlier release has stored, and those from a clone of the project, lack it.
   */
  withMode<Some extends Entry>(entry: Some, kind: 'file' | 'folder', former?: Ownership): Some {
    if (this.#gid === undefined) return entry
    const { name, mode = USUAL_MODES[kind] } = entry
    const wasPrivate = former?.gid === this.#gid && isClosed(former.mode)
    if (!wasPrivate && !isClosed(mode) && !isWithin(innerName(name), this.#names)) return entry
    return { ...entry, mode: (mode & 0o700) | ((mode & 0o500) >> 3) }
  }

  /** The manifest with the modes of withMode() for its files. */
  withModes(manifest: Manifest): Manifest {
    return { ...manifest, files: manifest.files.map((file) => this.withMode(file, 'file')) }
  }

  /**
   * Hands the private entries in a release folder to the programs' group, and closes them to other
   * users, whatever owner and mode they have inherited.
   * @param entries results of withMode().
   */
  async protect(disk: Disk, folder: ReleaseFolder, entries: readonly Entry[]): Promise<void> {
    const gid = this.#gid
    if (gid === undefined) return
    for (const { name, mode } of entries) {
      if (mode === undefined || !isClosed(mode)) continue
      const kind = (await folder.inspector.stat(name))?.kind
      if (kind !== 'file' && kind !== 'folder') continue

      const path = folder.pathOf(name)
      const stats = await disk.lstat(path)
      if (stats.gid === gid && isClosed(stats.mode)) continue
      await copyOwner(disk, path, { uid: stats.uid, gid })
      await disk.chmod(path, (stats.mode & 0o7777 & ~OTHERS) | (mode & 0o050))
      await disk.sync(path)
    }
  }
}

function isClosed(mode: number): boolean {
  return (mode & OTHERS_READ) === 0
}
