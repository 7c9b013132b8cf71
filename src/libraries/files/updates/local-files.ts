// Files that no fetch has written, such as the data of an application. They move to the version that becomes visible, because a
// rename keeps their owners and what is open. A link at the former place forwards a program that still runs there.

import { type Disk, type DiskStats, isMissing } from '../../kit.ts'
import type { Survey } from '../target/survey.ts'

/** The name of the link to the visible version, which lies beside the folders of all versions. */
export const CURRENT = 'current'
const OWNER_WRITES = 0o200

/** The folder of a version. */
export interface VersionFolder {
  readonly folder: string
  readonly survey: Survey
}

/** Resolves to undefined if there is nothing at the path of a call. */
export async function orAbsent<Result>(call: Promise<Result>): Promise<Result | undefined> {
  try {
    return await call
  } catch (error) {
    if (isMissing(error)) return undefined
    throw error
  }
}

/** The local files of one version, on their way to another one. */
export class LocalFiles {
  readonly #disk: Disk
  readonly #from: VersionFolder
  readonly #to: VersionFolder
  readonly #names: string[] = []

  constructor(disk: Disk, from: VersionFolder, to: VersionFolder) {
    this.#disk = disk
    this.#from = from
    this.#to = to
  }

  /** Removes the links that forward from a version to the visible one. */
  static async removeForwards(disk: Disk, folder: string): Promise<void> {
    await walk(disk, folder, '', async (name, stats) => {
      const path = disk.path.join(folder, name)
      if (await isForward(disk, folder, name, stats)) {
        await changeFolder(disk, disk.path.dirname(path), () => disk.unlink(path))
      }
      return stats.isDirectory()
    })
  }

  /** Looks for them, which takes much longer than to move them. @param leftOut names that count as local, with all below them. */
  async find(leftOut: ReadonlySet<string>): Promise<void> {
    const disk = this.#disk
    const { folder, survey } = this.#from
    const kept = new Set(leftOut)
    await walk(disk, folder, '', async (name, stats) => {
      if (name.startsWith('.lyre-') || (await isForward(disk, folder, name, stats))) return false
      if (kept.has(name.slice(0, Math.max(0, name.lastIndexOf('/'))))) kept.add(name)
      const isLocal = async () => kept.has(name) || !(await survey.isOurs(name))
      const there = await orAbsent(disk.lstat(disk.path.join(this.#to.folder, name)))
      if (there === undefined) {
        if (!(await isLocal())) return stats.isDirectory()
        this.#names.push(name)
      } else if (stats.isDirectory() || there.isDirectory()) {
        return stats.isDirectory() && there.isDirectory()
      } else if (stats.mtimeMs > there.mtimeMs && !(await this.#to.survey.isOurs(name))) {
        // Programs of both versions have written it, and the later one counts.
        if (await isLocal()) this.#names.push(name)
      }
      return false
    })
  }

  /** Moves what find() has found. Resolves when that would survive a power cut. */
  async move(): Promise<void> {
    const disk = this.#disk
    const { join, dirname } = disk.path
    const changed = new Set<string>()
    for (const name of this.#names) {
      if (!(await this.#makeFoldersOf(name, changed))) continue
      const [from, to] = [join(this.#from.folder, name), join(this.#to.folder, name)]
      await changeFolder(disk, dirname(from), async () => {
        await changeFolder(disk, dirname(to), () => orAbsent(disk.rename(from, to)))
        // Nothing is lost without it, and a full disk must not hold up a return.
        await disk.symlink(forwardOf(name), from).catch(() => undefined)
      })
      changed.add(dirname(from)).add(dirname(to))
    }
    for (const folder of changed) await orAbsent(disk.sync(folder))
  }

  /** @returns false if the other version has a file or link in place of a folder. A link could lead anywhere. */
  async #makeFoldersOf(name: string, changed: Set<string>): Promise<boolean> {
    const disk = this.#disk
    const { join, dirname } = disk.path
    for (let end = name.indexOf('/'); end > 0; end = name.indexOf('/', end + 1)) {
      const path = join(this.#to.folder, name.slice(0, end))
      const there = await orAbsent(disk.lstat(path))
      if (there?.isDirectory() === false) return false
      if (there !== undefined) continue
      const { mode } = await disk.lstat(join(this.#from.folder, name.slice(0, end)))
      await changeFolder(disk, dirname(path), () => disk.mkdir(path))
      await disk.chmod(path, (mode & 0o777) | 0o700)
      changed.add(dirname(path))
    }
    return true
  }
}

/** Visits the entries below a folder. `visit` returns whether to look into one. */
async function walk(
  disk: Disk,
  root: string,
  prefix: string,
  visit: (name: string, stats: DiskStats) => Promise<boolean>,
): Promise<void> {
  const { join } = disk.path
  const names = ((await orAbsent(disk.readdir(join(root, prefix)))) ?? []).map(
    (one) => prefix + one,
  )
  for (const name of names) {
    const stats = await orAbsent(disk.lstat(join(root, name)))
    if (stats !== undefined && (await visit(name, stats))) await walk(disk, root, `${name}/`, visit)
  }
}

/** Changes a folder, which keeps the mode and the date of its version. Only its owner can set them. */
async function changeFolder(disk: Disk, folder: string, act: () => Promise<unknown>) {
  const { mode, mtimeMs } = await disk.lstat(folder)
  const isLocked = (mode & OWNER_WRITES) === 0
  if (isLocked) await disk.chmod(folder, (mode & 0o7777) | OWNER_WRITES)
  try {
    await act()
  } finally {
    if (isLocked) await disk.chmod(folder, mode & 0o7777)
    await disk.utimes(folder, mtimeMs / 1_000, mtimeMs / 1_000).catch(() => undefined)
  }
}

function forwardOf(name: string): string {
  return `${'../'.repeat(name.split('/').length)}${CURRENT}/${name}`
}

async function isForward(disk: Disk, root: string, name: string, stats: DiskStats) {
  if (!stats.isSymbolicLink()) return false
  return (await orAbsent(disk.readlink(disk.path.join(root, name)))) === forwardOf(name)
}
