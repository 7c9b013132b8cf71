// Summarizes one file of an archive, so that a start or an export need not read it.
// Spec: storage.md, section 10.

import { isNonArrayObject } from '../base/plain-data.ts'
import { type ClockJump, corrected } from './archive-clock.ts'
import { ENTRY_ID, readEntryLine, type SavedEntry } from './archive-lines.ts'

/** Values with more fields, such as those with ids as keys, also get one column as a whole. */
export const FIELDS_MAX = 256
/** Beyond this, a stretch goes on across missing numbers, so that a summary stays small. */
const STRETCHES_MAX = 256
const DAY_MS = 86_400_000

/** The keys that lead to a field of a value. Empty for the value as a whole. */
export type FieldPath = readonly string[]

/** Entries of one writer with consecutive numbers. */
export interface Stretch {
  readonly writer: string
  /** Of its last entry. */
  epoch: string
  readonly first: number
  last: number
  readonly firstAt: number
  readonly firstSavedAt?: number | undefined
  lastAt: number
  /** Of its last entry. */
  savedAt?: number | undefined
  /** How many numbers it lacks, in a file with too many stretches. */
  lackingCount: number
}

/** Unreadable lines, with the times of the entries around them. */
export interface Damage {
  count: number
  readonly since?: number | undefined
  until?: number | undefined
}

export interface FileSummary {
  /** The days since 1970 on which it has an entry, by either clock. */
  readonly days: readonly number[]
  readonly writtenUntil: number
  /** The times at which its entries without an age can really have been appended. */
  readonly unaged?: { readonly since: number; readonly until: number } | undefined
  readonly fields: readonly FieldPath[]
  readonly stretches: readonly Stretch[]
  readonly damage?: Damage | undefined
}

export type IdRange = [writer: string, epoch: string, first: number, last: number]

interface FieldTree {
  isColumn: boolean
  readonly path: FieldPath
  readonly inner: Map<string, FieldTree>
}

/** Whether a file can have an entry from `since` to before `until`. */
export function touches({ days, unaged }: FileSummary, since: number, until: number): boolean {
  if (unaged && unaged.since < until && unaged.until >= since) return true
  return days.some((day) => day * DAY_MS < until && (day + 1) * DAY_MS > since)
}

/** The field of a value. Undefined if it has none. */
export function fieldAt(value: unknown, path: FieldPath): unknown {
  let field = value
  for (const key of path)
    field =
      isNonArrayObject(field) && Object.hasOwn(field, key) ? Reflect.get(field, key) : undefined
  return field
}

export class Summarizer {
  readonly ids: IdRange[] = []
  readonly #jumps: readonly ClockJump[]
  readonly #days = new Set<number>()
  readonly #fields: FieldPath[] = []
  readonly #tree: FieldTree = { isColumn: false, path: [], inner: new Map() }
  readonly #stretches: Stretch[] = []
  readonly #byEpoch = new Map<string, { readonly range: IdRange; readonly stretch: Stretch }>()
  readonly #byWriter = new Map<string, Stretch>()
  #writtenUntil = 0
  #unaged: FileSummary['unaged']
  #lastAt: number | undefined
  #damage: Damage | undefined

  /** @param jumps correct the times of the entries. */
  constructor(jumps: readonly ClockJump[] = []) {
    this.#jumps = jumps
  }

  get summary(): FileSummary {
    return {
      days: [...this.#days],
      writtenUntil: this.#writtenUntil,
      unaged: this.#unaged,
      fields: this.#fields,
      stretches: this.#stretches,
      damage: this.#damage,
    }
  }

  add(line: string): void {
    const saved = readEntryLine(line)
    const entry = saved && corrected(saved, this.#jumps)
    const [, epoch, number] = (entry && ENTRY_ID.exec(entry.id)) ?? []
    if (entry === undefined || epoch === undefined) {
      this.#damage ??= { count: 0, since: this.#lastAt }
      this.#damage.count++
      this.#damage.until = undefined
      return
    }

    const { time, writtenAt, savedAt, ageMs, value } = entry
    if (ageMs === undefined && savedAt !== undefined) {
      const { since = time, until = savedAt } = this.#unaged ?? {}
      this.#unaged = { since: Math.min(since, time, savedAt), until: Math.max(until, savedAt) }
    }
    if (this.#damage) this.#damage.until ??= time
    this.#lastAt = time
    this.#writtenUntil = Math.max(this.#writtenUntil, writtenAt)
    this.#days.add(Math.floor(time / DAY_MS)).add(Math.floor(writtenAt / DAY_MS))
    this.#addFields(this.#tree, value)
    this.#addNumber(entry, epoch, Number(number))
  }

  #addNumber({ writer, time, savedAt }: SavedEntry, epoch: string, number: number): void {
    const ofEpoch = this.#byEpoch.get(epoch)
    const known = ofEpoch?.stretch.writer === writer ? ofEpoch : undefined
    // Two writers can share a name, and a writer begins an epoch at each start.
    const isContinued = (one: Stretch): boolean => one.last === number - 1 && one.writer === writer
    let stretch =
      known?.stretch ?? this.#stretches.findLast(isContinued) ?? this.#byWriter.get(writer)
    if (!stretch || (stretch.last !== number - 1 && this.#stretches.length < STRETCHES_MAX)) {
      stretch = {
        writer,
        epoch,
        first: number,
        last: number,
        firstAt: time,
        firstSavedAt: savedAt,
        lastAt: time,
        savedAt,
        lackingCount: 0,
      }
      this.#stretches.push(stretch)
      this.#byWriter.set(writer, stretch)
    }
    stretch.lackingCount += Math.max(0, number - stretch.last - 1)
    stretch.epoch = epoch
    stretch.last = number
    stretch.lastAt = time
    stretch.savedAt = savedAt

    if (known?.stretch === stretch && known.range[3] === number - 1) known.range[3] = number
    else {
      const range: IdRange = [writer, epoch, number, number]
      this.ids.push(range)
      this.#byEpoch.set(epoch, { range, stretch })
    }
  }

  #addFields(tree: FieldTree, value: unknown): void {
    const keys = isNonArrayObject(value) ? Object.keys(value) : []
    if (keys.length === 0) this.#addColumn(tree)

    for (const key of keys) {
      if (!tree.inner.has(key) && this.#fields.length < FIELDS_MAX)
        tree.inner.set(key, { isColumn: false, path: [...tree.path, key], inner: new Map() })
      const inner = tree.inner.get(key)
      if (inner === undefined) this.#addColumn(this.#tree)
      else this.#addFields(inner, Reflect.get(value as object, key))
    }
  }

  #addColumn(tree: FieldTree): void {
    if (!tree.isColumn) this.#fields.push(tree.path)
    tree.isColumn = true
  }
}
