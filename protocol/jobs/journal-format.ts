// The files of hosts and workers: checksummed records of JSON, one for each sync.
// Spec: jobs.md 6.

import { fromUtf8, utf8, Writer } from '../base/bytes.ts'
import { recordsIn, writeRecord } from '../base/checksummed-records.ts'
import { folderNameOf, versionOf } from '../feeds/storage.ts'
import type { Job } from './job-table.ts'
import { isFinal, type QueueSettings, type StoredJob } from './jobs.ts'
import type { OwedOutcome } from './worker-machine.ts'

const VERSION = 1

/** `queue` is the journal of a host, and `outcomes` that of a worker. */
export type JournalKind = 'queue' | 'outcomes'

/** What each record of a host repeats, so that no damage can lose it. */
export interface QueueHead {
  readonly id: string
  /** The host's running time. */
  readonly now: number
  readonly settings: QueueSettings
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
  const data = hasData ? job.data : undefined
  return JSON.stringify({ ...job, data, progress: undefined, place: undefined })
}

/** Applies an item of a host's journal. It drops a job whose data was in a damaged record. */
export function replayJob(jobs: Map<string, StoredJob>, item: StoredJob): void {
  const before = jobs.get(item.id)
  const isOver = isFinal(item.state)
  if (!isOver && before?.order === item.order) item.data ??= before.data
  if (isOver || item.data !== undefined) jobs.set(item.id, item)
}

/** Applies an item of a worker's journal. */
export function replayOutcome(outcomes: Map<string, OwedOutcome>, item: OutcomeItem): void {
  if ('type' in item) outcomes.set(item.ticket, item)
  else outcomes.delete(item.ticket)
}
