// Persists the highest term of a fence. Concurrent callers share one write, so no queue builds up
// on a slow disk.
// Spec: leaders.md.

import { type Lyre, type ResettableTimer, Scope, TimeoutError } from '../kit.ts'
import { VoteFiles } from './vote-files.ts'

/** The subfolder of the state folder that holds the fences. */
const FOLDER = 'fences'
/** A worn SD card needs seconds for one sync. */
const DISK_MS = 30_000
const RETRY_MS = 5_000

/** What the store reports to its fence. */
export interface StoredFence {
  readonly role: string
  /** Called with the term that was read from the files. Writing to the disk may still fail. */
  read(term: number, isLost: boolean): void
  /** Called when a write has succeeded, with the term that is now on disk. */
  saved(term: number): void
}

/**
 * Reads and writes the files of one fence. It closes when its node stops, because another node may
 * then change the files.
 */
export class FenceStore {
  readonly #scope: Scope
  readonly #fence: StoredFence
  readonly #retry: ResettableTimer
  /** Undefined before the first try, during a write, and after an error of the disk. */
  #files: VoteFiles | undefined
  #saved = 0
  #wanted = 0
  #isRead = false
  #failure: Error | undefined
  /**
   * The write attempt in progress. It rejects if the disk hangs, but stays set until the disk
   * operation completes.
   */
  #try: Promise<void> | undefined
  /** Resolves when the disk operations of the last write attempt have completed. */
  #answered: Promise<void>

  /**
   * @param previous the store of the same fence before the last stop, which may still be writing.
   */
  constructor(lyre: Lyre, fence: StoredFence, previous: FenceStore | undefined) {
    this.#scope = Scope.overRestarts(lyre)
    this.#fence = fence
    this.#answered = previous === undefined ? Promise.resolve() : previous.#answered
    this.#retry = this.#scope.timer(() => void this.save(0).catch(() => undefined))
    this.#scope.on(lyre, 'stop', () => this.#scope.close())
  }

  get isClosed(): boolean {
    return this.#scope.isClosed
  }

  get isRead(): boolean {
    return this.#isRead
  }

  /** Why the last try has failed. The store then tries again by itself. */
  get failure(): Error | undefined {
    return this.#failure
  }

  /** The next try saves at least this term. */
  want(term: number): void {
    this.#wanted = Math.max(this.#wanted, term)
  }

  /**
   * Resolves when the disk has all wanted terms so far, or the store has closed. That takes at most
   * two tries.
   * @throws the errors of the disk, and TimeoutError if it hangs.
   */
  async save(term: number): Promise<void> {
    this.want(term)
    const wanted = this.#wanted
    while (!this.isClosed && (this.#files === undefined || this.#saved < wanted)) {
      this.#try ??= this.#begin()
      await this.#try
    }
  }

  #begin(): Promise<void> {
    const { role } = this.#fence
    return new Promise((resolve, reject) => {
      const fail = (error: Error) => {
        this.#failure = error
        reject(error)
      }

      const cancel = this.#scope.after(DISK_MS, () => {
        const text = `the disk has not answered the fence of ${role} for ${DISK_MS / 1_000} s: check the disk`
        this.#scope.note('vote-stuck', text, { subject: role })
        fail(new TimeoutError(text))
      })

      const release = this.#scope.own(resolve)
      const end = (error?: Error) => {
        cancel()
        this.#scope.clear('vote-stuck')
        this.#try = undefined
        this.#failure = undefined
        if (error !== undefined) fail(error)
        release()
        if (error !== undefined || this.#saved < this.#wanted) this.#retry.within(RETRY_MS)
      }

      this.#answered = this.#answered.then(() => this.#write()).then(() => end(), end)
    })
  }

  async #write(): Promise<void> {
    const files = this.#files ?? (await this.#open())
    const term = this.#wanted
    if (files === undefined || this.isClosed) return
    if (term > this.#saved) {
      this.#files = undefined
      await files.save({ claim: { id: 0, term }, leaseMs: 0 })
      this.#saved = term
    }
    this.#files = files
    this.#fence.saved(this.#saved)
  }

  /**
   * @returns undefined if the store has closed, because the folder may belong to another node then.
   */
  async #open(): Promise<VoteFiles | undefined> {
    if (this.isClosed) return undefined
    const { files, vote, isLost } = await VoteFiles.read(
      this.#scope.lyre,
      this.#fence.role,
      0,
      FOLDER,
    )
    if (this.isClosed) return undefined
    this.#isRead = true
    this.#fence.read(vote.claim.term, isLost)
    await files.repair(vote)
    this.#saved = vote.claim.term
    return files
  }
}
