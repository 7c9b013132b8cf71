// Keeps a journal up to date: concurrent changes share one sync, a failed write is repeated, and a
// file that has grown too large is compacted. Spec: jobs.md 6.

import {
  type JournalKind,
  type JournalRecord,
  journalNameOf,
} from '../../../protocol/jobs/journal-format.ts'
import type { ResettableTimer, Scope, StallDetector } from '../kit.ts'
import { JobError, messageOf } from './errors.ts'
import { JournalFile } from './journal-file.ts'

const RETRY_MS = 1_000
/** A file is compacted when it exceeds twice the size of its content by this much. */
const SLACK_BYTES = 2 ** 18

/** What a journal saves. It asks at the time of each write, and so gets the latest state. */
export interface JournalContent<Head, Item> {
  head(): Head
  all(): Iterable<Item>
  /** About the size of all items. */
  bytes(): number
  /** @param isWhole false if an earlier record of the file has the same item. */
  encode(item: Item, isWhole: boolean): string
}

/** The changes of one sync. */
class Batch<Item> {
  /** Each item, and whether the file lacks it altogether. */
  readonly items = new Map<Item, boolean>()
  settle: (failure: JobError | undefined) => void = () => {}
  readonly outcome = new Promise<JobError | undefined>((resolve) => {
    this.settle = resolve
  })
}

export class Journal<Head, Item> {
  /** Why the last write has failed. */
  failure: JobError | undefined
  readonly #scope: Scope
  readonly #queue: string
  readonly #file: JournalFile
  readonly #content: JournalContent<Head, Item>
  readonly #retryTimer: ResettableTimer
  readonly #progress: StallDetector
  #next = new Batch<Item>()
  #writing: Batch<Item> | undefined
  #isDue = false
  /** Resolves when no write is under way or planned. Undefined if that is so now. */
  #flushing: Promise<void> | undefined
  /** The size of the file after the last attempt to compact it. */
  #compactedBytes = 0

  /** The journal writes its last changes when the scope closes. */
  constructor(scope: Scope, queue: string, kind: JournalKind, content: JournalContent<Head, Item>) {
    this.#scope = scope
    this.#queue = queue
    this.#file = new JournalFile(scope.lyre, journalNameOf(queue, kind))
    this.#content = content
    this.#retryTimer = scope.timer(() => this.#flush())
    const text = `the disk has not saved jobs of the queue ${queue} for 30 s`
    this.#progress = scope.progress({ code: 'queue-unwritten', subject: queue, text })
    scope.own(() => this.#close())
  }

  /**
   * @returns whether the file was damaged, which it also reports.
   * @throws as JournalFile.read() does.
   */
  async read<Stored>(apply: (record: JournalRecord<Head, Stored>) => void): Promise<boolean> {
    const isDamaged = await this.#progress.watch(this.#file.read(apply))
    if (isDamaged) {
      const text = `the journal of the queue ${this.#queue} was damaged, so jobs may be lost or run again: check the disk`
      this.#scope.lose('queue-damaged', 1, () => text, { subject: this.#queue })
      this.#scope.emitWarning('queue-damaged', text)
    }
    return isDamaged
  }

  /** Adds an item to the next write, without asking for one. */
  add(item: Item, isNew: boolean): void {
    const { items } = this.#next
    items.set(item, isNew || items.get(item) === true)
  }

  /** @returns whether the item was still waiting for a write. */
  withdraw(item: Item): boolean {
    return this.#next.items.delete(item)
  }

  /** Asks for a write, which also saves the head. */
  save(): void {
    this.#isDue = true
    if (this.failure === undefined) this.#flush()
  }

  /**
   * Resolves when the present state of an item, or of all items, would survive a power cut.
   * @throws JobError if the disk refuses. The journal keeps trying.
   */
  async saved(item?: Item): Promise<void> {
    const isNext = item === undefined ? this.#isDue : this.#next.items.has(item)
    const isWriting = item === undefined || this.#writing?.items.has(item)
    const batch = isNext ? this.#next : isWriting && this.#writing
    const failure = batch && (await batch.outcome)
    if (failure) throw failure
  }

  #flush(): void {
    if (!this.#scope.isClosed) this.#flushing ??= this.#writeWhileDue()
  }

  async #writeWhileDue(): Promise<void> {
    do {
      // The changes of this turn of the event loop join the batch.
      await new Promise<void>((resolve) => this.#scope.lyre.clock.defer(resolve))
      await this.#writeNext()
    } while (this.#isDue && this.failure === undefined)
    this.#flushing = undefined
  }

  async #writeNext(): Promise<void> {
    const batch = this.#next
    this.#next = new Batch()
    this.#writing = batch
    this.#isDue = false
    try {
      await this.#progress.watch(this.#write(batch))
      if (this.failure !== undefined) this.#scope.settle('queue-unwritten')
      this.failure = undefined
    } catch (error) {
      const text = `${this.#scope.lyre.name} cannot save jobs of the queue ${this.#queue}: ${messageOf(error)}`
      this.failure = new JobError('unwritten', text)
      this.#scope.raise('queue-unwritten', text, { subject: this.#queue, topic: `${this.#queue}/` })
      for (const [item, isNew] of batch.items) this.add(item, isNew)
      this.#isDue = true
      this.#retryTimer.within(RETRY_MS)
    }
    this.#writing = undefined
    batch.settle(this.failure)
  }

  async #write({ items: changed }: Batch<Item>): Promise<void> {
    const content = this.#content
    const { end } = this.#file
    if (end > 2 * content.bytes() + SLACK_BYTES && end > 1.5 * this.#compactedBytes) {
      try {
        return await this.#replace()
      } catch {
        // The disk may lack the room for a second copy, and still take the record.
        this.#compactedBytes = end
      }
    }

    const items = [...changed].map(([item, isNew]) => content.encode(item, isNew))
    if (!(await this.#file.append({ head: content.head(), items }))) await this.#replace()
  }

  async #replace(): Promise<void> {
    const content = this.#content
    function* encoded(): Iterable<string> {
      // Items that arrive meanwhile are in the next batch, and would keep this loop from ending.
      for (const item of [...content.all()]) yield content.encode(item, true)
    }
    await this.#file.replace(() => content.head(), encoded())
    this.#compactedBytes = this.#file.end
  }

  async #close(): Promise<void> {
    await this.#flushing
    if (this.#isDue || this.#next.items.size > 0) await this.#writeNext()
    this.#next.settle(this.failure ?? new JobError('closed', `the queue ${this.#queue} is closed`))
    await this.#file.close()
  }
}
