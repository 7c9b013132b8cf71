// Moves entries that a program may be using. A move keeps owners and open files, and leaves a
// symlink at the old path. A file is hard-linked before its old path is replaced, so a SQLite
// database has its sidecar files at both paths.

import type { FileStore } from '../../files/file-store.ts'
import { codeOf, forEachAtOnce } from '../../kit.ts'
import { changeFolder, isSameFile, orAbsent, SIDECAR_SUFFIXES } from './fs-helpers.ts'
import { TEMP_LINK } from './install-root.ts'
import { leadsInto, listPrograms } from './process-list.ts'

/**
 * Errors that mean a move can never succeed, because the entry belongs to another user or is a
 * mount point.
 */
const REFUSALS: readonly unknown[] = ['EACCES', 'EPERM', 'EBUSY', 'EXDEV']

/**
 * How long SQLite sidecar files must persist to count as steady: they then belong to a long-lived
 * connection, or to none.
 */
const STEADY_MS = 500
const ROUNDS_MAX = 3

/**
 * One entry to move. The parent folder of `to` must exist, and `to` must be free except for
 * leftovers of an interrupted move.
 */
export interface Move {
  readonly from: string
  readonly to: string
  /** The target of the symlink that is left at `from`. */
  readonly link: string
  /**
   * Whether the move fails if the symlink at `from` cannot be created. If false, the move also
   * works on a full disk.
   */
  readonly needsLink?: boolean
  /** If the system refuses the move, the entry stays, and `to` becomes a link with this target. */
  readonly linkBack?: string | undefined
}

/** Moves entries on one disk. */
export class Mover {
  readonly #store: FileStore
  readonly #pause: (ms: number) => Promise<void>

  constructor(store: FileStore, pause: (ms: number) => Promise<void>) {
    this.#store = store
    this.#pause = pause
  }

  /**
   * Resolves when the moves would survive a power cut.
   * @returns the errors of those that have failed.
   */
  async moveAll(moves: readonly Move[]): Promise<Map<Move, unknown>> {
    const store = this.#store
    const { dirname } = store.disk.path
    const errors = new Map<Move, unknown>()
    if (moves.length === 0) return errors
    const steps = moves.map((move) => new Moving(store, move, this.#pause))
    const targets = [...new Set(moves.map(({ to }) => dirname(to)))]
    // Ignore a refused hard link, as on a full disk or for another user's file, because end() then
    // falls back to a rename.
    for (const step of steps) await step.begin().catch(() => undefined)
    await store.syncAll(targets)
    for (const step of steps)
      await step.end().catch((error: unknown) => errors.set(step.move, error))
    const folders = new Set([...targets, ...moves.map(({ from }) => dirname(from))])
    await forEachAtOnce(folders, (folder) => store.syncFolder(folder))
    return errors
  }
}

class Moving {
  readonly move: Move
  readonly #store: FileStore
  readonly #pause: (ms: number) => Promise<void>
  /** The suffixes of the sidecar files that move with the file. */
  #endings: readonly string[] = []
  #hasLinked = false

  constructor(store: FileStore, move: Move, pause: (ms: number) => Promise<void>) {
    this.#pause = pause
    this.#store = store
    this.move = move
  }

  async begin(): Promise<void> {
    const { disk } = this.#store
    const { from, to } = this.move
    if (!(await disk.lstat(from)).isFile()) return
    const isIdle = await this.#hasIdleJournal()
    this.#endings = SIDECAR_SUFFIXES.filter((ending) => ending !== '-journal' || isIdle)
    if (await isSameFile(disk, from, to)) return
    await changeFolder(disk, disk.path.dirname(to), async () => {
      if (await this.#linkSidecars()) await disk.sync(disk.path.dirname(to))
      await disk.link(from, to)
    })
    this.#hasLinked = true
  }

  async end(): Promise<void> {
    const { disk } = this.#store
    const { from, to, linkBack } = this.move
    try {
      await this.#replaceByLink()
    } catch (error) {
      if (linkBack === undefined || !REFUSALS.includes(codeOf(error))) throw error
      if ((await disk.lstat(from)).isSymbolicLink()) throw error
      await changeFolder(disk, disk.path.dirname(to), async () => {
        for (const ending of ['', ...this.#endings]) {
          if (await isSameFile(disk, from + ending, to + ending)) await disk.unlink(to + ending)
        }
        await disk.symlink(linkBack, to)
      })
    }
  }

  async #replaceByLink(): Promise<void> {
    const { disk } = this.#store
    const { dirname, join } = disk.path
    const { from, to, link, needsLink } = this.move
    const tempPath = join(dirname(from), TEMP_LINK)

    await changeFolder(disk, dirname(from), async () => {
      await disk.rm(tempPath, { force: true })
      let hasLink = true
      await disk.symlink(link, tempPath).catch((error: unknown) => {
        if (needsLink) throw error
        hasLink = false
      })

      try {
        await changeFolder(disk, dirname(to), async () => {
          if (!(await isSameFile(disk, from, to))) await this.#rename()
          else if (this.#hasLinked) await this.#awaitSteadySidecars()
          await (hasLink ? disk.rename(tempPath, from) : disk.rm(from, { force: true }))
        })
      } finally {
        await disk.rm(tempPath, { force: true })
      }

      for (const ending of this.#endings) {
        if (!(await isSameFile(disk, from + ending, to + ending))) continue
        await disk.sync(dirname(from))
        await disk.unlink(from + ending)
      }
    })
  }

  /**
   * Whether an idle journal exists. A live one must not move: SQLite commits by deleting it, so a
   * hard link would cause a rollback.
   */
  async #hasIdleJournal(): Promise<boolean> {
    const store = this.#store
    const path = `${this.move.from}-journal`
    const before = await store.stat(path)
    const real = await orAbsent(store.resolve(path))
    if (before === undefined || real === undefined) return false
    if ((await listPrograms(store.disk)).some(({ paths }) => leadsInto(paths, real))) return false
    return (await store.stat(path))?.version === before.version
  }

  /**
   * Hard-links the sidecar files only if they persist. A program that reopens its database for each
   * request recreates them, and a stale one at the new path would undo later transactions. Leaving
   * them is safe, because that program empties them on close.
   */
  async #awaitSteadySidecars(): Promise<void> {
    const { disk } = this.#store
    const { from, to } = this.move
    for (let round = 0; round < ROUNDS_MAX; round++) {
      if (!(await this.#linkSidecars())) return
      await disk.sync(disk.path.dirname(to))
      await this.#pause(STEADY_MS)
      let isSteady = true
      for (const ending of this.#endings) {
        const isThere = (await this.#store.stat(to + ending)) !== undefined
        if (isThere && !(await isSameFile(disk, from + ending, to + ending))) isSteady = false
      }
      if (isSteady) return
    }
    for (const ending of this.#endings) await disk.rm(to + ending, { force: true })
  }

  /**
   * Hard-links the sidecar files to the new path.
   * @returns whether there are any.
   */
  async #linkSidecars(): Promise<boolean> {
    const { disk } = this.#store
    let hasAny = false
    for (const ending of this.#endings) {
      const from = this.move.from + ending
      const to = this.move.to + ending
      if (!(await isSameFile(disk, from, to))) {
        await disk.rm(to, { force: true })
        await orAbsent(disk.link(from, to))
      }
      hasAny ||= (await this.#store.stat(to)) !== undefined
    }
    return hasAny
  }

  async #rename(): Promise<void> {
    const { disk } = this.#store
    const { from, to } = this.move
    for (const ending of [...this.#endings, '']) {
      await orAbsent(disk.rename(from + ending, to + ending))
    }
  }
}
