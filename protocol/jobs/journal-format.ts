// The files of hosts and workers: checksummed records of JSON, one for each sync.
// Spec: jobs.md 6.

import { fromUtf8, utf8, Writer } from '../base/bytes.ts'
import { recordsIn, writeRecord } from '../base/checksummed-records.ts'
import { folderNameOf, versionOf } from '../feeds/storage.ts'
import type { Job } from './job-table.ts'
import { isFinal, type QueueSettings, type ResultPlace, type StoredJob } from './jobs.ts'
import { EMPTY_PAYLOAD } from './payload.ts'
import type { OwedOutcome } from './worker-machine.ts'

const VERSION = 1
/** The stored state of a done job whose result is in a file (jobs.md 7.4). */
const ARCHIVED = 'archived'
/** What a reader shows that does not know that state. */
const ARCHIVED_ERROR = {
  code: 'result',
  message: 'the job is done, but its result is in a file: update Lyre on the host',
} as const

/** `queue` is the journal of a host, and `outcomes` that of a worker. */
export type JournalKind = 'queue' | 'outcomes'

/** What each record of a host repeats, so that no damage can lose it. */
export interface QueueHead {
  readonly id: string
  /** The host's running time. */
  readonly now: number
  readonly settings: QueueSettings
  /** How long its jobs take. */
  readonly usualMs?: number | undefined
}

/** A job in a host's journal. */
export type JobItem =
  | StoredJob
  | (Omit<StoredJob, 'state' | 'error'> & {
      readonly state: typeof ARCHIVED
      readonly error: { readonly resultPlace: ResultPlace }
    })

/** What each record of a worker repeats. */
export interface WorkerHead {
  /** Its last sessions, the oldest first. */
  readonly sessions: readonly string[]
}

/** An outcome, or only its ticket when the host has confirmed it. */
export type OutcomeItem = OwedOutcome | { readonly ticket: string }

/** The content of a record. */
export interface JournalRecord<Head, Item> {
  readonly head: Head
  readonly items: readonly Item[]
}

/** The version is in the name, so that a corrupt byte cannot look like a later version. */
export function journalNameOf(queue: string, kind: JournalKind): string {
  return `${folderNameOf(queue)}.${kind}.v${VERSION}`
}

/** Whether `file` is the journal `name` in the format of a later version of Lyre. */
export function isLaterJournal(name: string, file: string): boolean {
  return file.startsWith(name.replace(/\d+$/, '')) && versionOf(file) > VERSION
}

/** @param items each as JSON. */
export function encodeRecord(
  name: string,
  offset: number,
  { head, items }: JournalRecord<unknown, string>,
): Uint8Array {
  const body = utf8(`{"head":${JSON.stringify(head)},"items":[${items.join(',')}]}`)
  return writeRecord(new Writer(), name, offset, body).finish()
}

/** Reads a journal record by record, because a full one takes seconds. */
export class JournalReader<Head, Item> {
  /** Where the last intact record ends. */
  end = 0
  #gapCount = 0
  readonly #name: string
  readonly #bytes: Uint8Array

  constructor(name: string, bytes: Uint8Array) {
    this.#name = name
    this.#bytes = bytes
  }

  /** Whether synced records are missing. Bytes after the last record are only a torn write. */
  get isDamaged(): boolean {
    return this.#gapCount > 0 || this.end === 0
  }

  *records(): Iterable<JournalRecord<Head, Item>> {
    for (const { offset, end, body } of recordsIn(this.#name, 0, this.#bytes)) {
      if (offset > this.end) this.#gapCount++
      this.end = end
      yield JSON.parse(fromUtf8(body))
    }
  }
}

/** @param hasData false if an earlier record of the file has the data of the job. */
export function encodeJob(job: Job, hasData: boolean): string {
  const { resultPlace } = job
  const data = hasData ? job.data : undefined
  const item = { ...job, data, progress: undefined, offer: undefined, place: undefined }
  if (resultPlace === undefined) return JSON.stringify(item)

  // A reader drops a job without data unless it knows that the state is final.
  const archived = { state: ARCHIVED, data: EMPTY_PAYLOAD, resultPlace: undefined }
  return JSON.stringify({ ...item, ...archived, error: { ...ARCHIVED_ERROR, resultPlace } })
}

/** Rebuilds a queue from the records of its host's journal. */
export class QueueReplay {
  /** That of the last record. */
  head: QueueHead | undefined
  readonly #jobs = new Map<string, StoredJob>()
  /** The jobs that were final by this time have expired (jobs.md 6.5). */
  #expiredAt = Number.NEGATIVE_INFINITY

  apply({ head, items }: JournalRecord<QueueHead, JobItem>): void {
    this.head = head
    this.#expiredAt = Math.max(this.#expiredAt, head.now - head.settings.keepMs)
    for (const item of items) this.#put(jobOf(item))
  }

  /** The jobs by their `order`. */
  jobs(): StoredJob[] {
    return [...this.#jobs.values()]
      .filter(({ state, at }) => !isFinal(state) || at > this.#expiredAt)
      .sort((one, other) => one.order - other.order)
  }

  /** It drops a job whose data was in a damaged record. */
  #put(job: StoredJob): void {
    const before = this.#jobs.get(job.id)
    const isOver = isFinal(job.state)
    if (!isOver && before?.order === job.order) job.data ??= before.data
    if (isOver || job.data !== undefined) this.#jobs.set(job.id, job)
  }
}

function jobOf(item: JobItem): StoredJob {
  if (item.state !== ARCHIVED) return item
  const { resultPlace } = item.error
  return { ...item, state: 'done', data: undefined, resultPlace, error: undefined }
}

/** Applies an item of a worker's journal. */
export function replayOutcome(outcomes: Map<string, OwedOutcome>, item: OutcomeItem): void {
  if ('type' in item) outcomes.set(item.ticket, item)
  else outcomes.delete(item.ticket)
}
