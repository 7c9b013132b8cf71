// Moves entries that a program may be using. A move keeps owners and open files, and a link at the former place forwards the program.
// A file gets its new name before it loses the old one, so a database has its companions under each name that it has.

import { forEachAtOnce } from '../../kit.ts'
import type { FileStore } from '../store.ts'
import { COMPANIONS, changeFolder, isSameFile, orAbsent } from './entries.ts'
import { LINK_DRAFT } from './home.ts'
import { leadsInto, listPrograms } from './programs.ts'

/** The folder of `to` exists, and has nothing of that name except what an interrupted move has left. */
export interface Move {
  readonly from: string
  readonly to: string
  /** The target of the link that takes the place of the entry. */
  readonly link: string
  /** Whether the move fails if that link cannot be made. Otherwise it needs no room. */
  readonly needsLink?: boolean
}

/** Resolves when the moves would survive a power cut. @returns the errors of those that have failed. */
export async function moveAll(
  store: FileStore,
  moves: readonly Move[],
): Promise<Map<Move, unknown>> {
  const { dirname } = store.disk.path
  const errors = new Map<Move, unknown>()
  if (moves.length === 0) return errors
  const steps = moves.map((move) => new Moving(store, move))
  const targets = [...new Set(moves.map(({ to }) => dirname(to)))]
  // A disk that is full, or protects the files of other users, refuses a second name. A rename has to do then.
  for (const step of steps) await step.begin().catch(() => undefined)
  await store.syncAll(targets)
  for (const step of steps) await step.end().catch((error: unknown) => errors.set(step.move, error))
  await forEachAtOnce(new Set([...targets, ...moves.map(({ from }) => dirname(from))]), (folder) =>
    store.syncFolder(folder),
  )
  return errors
}

class Moving {
  readonly move: Move
  readonly #store: FileStore
  /** The endings of the companions that go along. */
  #endings: readonly string[] = []
  #hasLinked = false

  constructor(store: FileStore, move: Move) {
    this.#store = store
    this.move = move
  }

  async begin(): Promise<void> {
    const { disk } = this.#store
    const { from, to } = this.move
    if (!(await disk.lstat(from)).isFile()) return
    const isIdle = await this.#hasIdleJournal()
    this.#endings = COMPANIONS.filter((ending) => ending !== '-journal' || isIdle)
    if (await isSameFile(disk, from, to)) return
    await changeFolder(disk, disk.path.dirname(to), async () => {
      if (await this.#linkCompanions()) await disk.sync(disk.path.dirname(to))
      await disk.link(from, to)
    })
    this.#hasLinked = true
  }

  async end(): Promise<void> {
    const { disk } = this.#store
    const { dirname, join } = disk.path
    const { from, to, link, needsLink } = this.move
    const draft = join(dirname(from), LINK_DRAFT)
    await changeFolder(disk, dirname(from), async () => {
      await disk.rm(draft, { force: true })
      let hasLink = true
      await disk.symlink(link, draft).catch((error: unknown) => {
        if (needsLink) throw error
        hasLink = false
      })
      try {
        await changeFolder(disk, dirname(to), async () => {
          if (!(await isSameFile(disk, from, to))) await this.#rename()
          // The program may have opened or closed its database during the sync.
          else if (this.#hasLinked) await this.#linkCompanions()
          await (hasLink ? disk.rename(draft, from) : disk.rm(from, { force: true }))
        })
      } finally {
        await disk.rm(draft, { force: true })
      }
      for (const ending of this.#endings) {
        if (!(await isSameFile(disk, from + ending, to + ending))) continue
        await disk.sync(dirname(from))
        await disk.unlink(from + ending)
      }
    })
  }

  /** The journal of a running transaction stays. Its program ends the transaction by removing that name, and a second name would undo it. */
  async #hasIdleJournal(): Promise<boolean> {
    const store = this.#store
    const path = `${this.move.from}-journal`
    const [before, real] = [await store.look(path), await orAbsent(store.resolve(path))]
    if (before === undefined || real === undefined) return false
    if ((await listPrograms(store.disk)).some(({ paths }) => leadsInto(paths, real))) return false
    return (await store.look(path))?.version === before.version
  }

  /** @returns whether there are any. */
  async #linkCompanions(): Promise<boolean> {
    const { disk } = this.#store
    let hasAny = false
    for (const ending of this.#endings) {
      const [from, to] = [this.move.from + ending, this.move.to + ending]
      if (await isSameFile(disk, from, to)) continue
      await disk.rm(to, { force: true })
      if (await orAbsent(disk.link(from, to).then(() => true))) hasAny = true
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
