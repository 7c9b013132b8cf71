// The last values of all nodes with their history, and the changes that each tab still needs.

import type { Description } from '../../../protocol/descriptions/descriptions.ts'
import { HINT_PREFIX } from '../../../protocol/mqtt/mqtt.ts'
import { MASK } from '../../shared/secrets.ts'
import {
  type Format,
  type LinePart,
  type LineQuery,
  type Point,
  type PointsQuery,
  STEPS_MAX,
  TABLE_START,
  type TableChanges,
  type TableCursor,
  type ValueRow,
} from '../../shared/values.ts'
import { controlOfHint, type DeclaredControl } from './control-reading.ts'
import { type Latest, losesHint, takesHint } from './unit-hints.ts'
import { ValueFields, wordingOf } from './value-fields.ts'
import { fillUnit, pointsIn, type Series, sample, ValueHistory } from './value-history.ts'
import { formatOf, type Reading, readingsOf } from './value-readings.ts'

const ROWS_MAX = 20_000
/** A limit for each node, so that one cannot fill the table. */
const NODE_ROWS_MAX = 2_000
/** How many deleted values keep their history, in case they are set again. */
const DELETED_MAX = 2_000
/**
 * A point added further in the past than this increments the line's revision, because tabs
 * otherwise poll only the end of a line.
 */
const AMENDMENT_MS = 1_000
const REMOVALS_MAX = 10_000
/** The rest of a long reply waits for the next query. */
const REPLY_LENGTH_MAX = 200_000
const REPLY_NUMBERS_MAX = 30_000

interface Entry extends Series {
  owner: Owner
  readonly key: string
  readonly path: string
  reading: Reading
  setAt: number
  /** The time of the plot line's latest value. Any later points only begin or end gaps. */
  datedAt: number
  /** When its first value arrived. */
  foundAt: number
  /**
   * The end of the plot history inherited from the node's earlier runs. New values never change
   * points before this time.
   */
  fixedAt: number
  latest: Latest | undefined
  revision: number
  /** The row id, or 0 while the row is hidden. */
  id: number
  version: number
  /**
   * Whether this entry was one of the last values of the node's previous run, and has not been set
   * again since.
   */
  isInherited: boolean
  /** Whether the node's previous run had declared it a secret. */
  wasSecret: boolean
}

interface Owner {
  readonly node: string
  /** By key and path. */
  readonly entries: Map<string, Map<string, Entry>>
  /**
   * The display hints, by their key without HINT_PREFIX. The node's limits on live values bound the
   * size of this map.
   */
  readonly formats: Map<string, Format>
  /** The controls in its hints, by the same names. */
  readonly hinted: Map<string, DeclaredControl>
  fields?: ValueFields
  rowCount: number
}

/** What a node has declared about its values, and the names of the rows that this may apply to. */
export interface Declarations {
  readonly fields: ValueFields | undefined
  readonly hinted: ReadonlyMap<string, DeclaredControl>
  readonly rows: readonly Readonly<Record<'key' | 'path' | 'hintPath', string>>[]
}

/** A value that a node has set, or deleted. */
export interface ValueUpdate {
  readonly key: string
  readonly value: unknown
  readonly ageMs: number
  /** If true, the value was queued for an unknown time, so it adds no point to the plot. */
  readonly isStale?: boolean
}

/** A row for each value of each node, until forget(). */
export class ValueTable {
  readonly #evict: () => void
  readonly #history = new ValueHistory()
  readonly #owners = new Map<string, Owner>()
  /** In the order of their ids. */
  readonly #rows = new Map<number, Entry>()
  readonly #deleted = new Set<Entry>()
  /**
   * Hidden entries, whose history is kept for their node's next run. It holds up to ROWS_MAX,
   * because all nodes may restart at once.
   */
  readonly #waiting = new Set<Entry>()
  readonly #removed: number[] = []
  #removals = 0
  #lastId = 0
  #version = 0

  /** @param evict is called when a row does not fit. It may forget other nodes. */
  constructor(evict: () => void = () => {}) {
    this.#evict = evict
  }

  get isFull(): boolean {
    return this.#rows.size >= ROWS_MAX
  }

  /** Whether a node has a row. */
  has(node: string): boolean {
    return (this.#owners.get(node)?.rowCount ?? 0) > 0
  }

  /** The ids of all nodes, living and dead. */
  nodes(): string[] {
    return [...this.#owners.keys()]
  }

  set(node: string, { key, value, ageMs, isStale }: ValueUpdate, now: number): void {
    const owner = this.#ownerOf(node)
    const setAt = Math.round(now - ageMs)

    if (key.startsWith(HINT_PREFIX)) {
      const name = key.slice(HINT_PREFIX.length)
      const control = controlOfHint(value)
      if (control === undefined) owner.hinted.delete(name)
      else owner.hinted.set(name, control)
      this.#setFormat(owner, name, { hint: value, now })
      return
    }

    const readings = readingsOf(value)
    const whole = value === null || typeof value === 'string' ? readings.get('') : undefined
    const isFailure = whole !== undefined && whole.number === undefined
    for (const entry of owner.entries.get(key)?.values() ?? []) {
      if (readings.has(entry.path)) continue
      const { id, path, points, reading } = entry
      // A failing sensor sets null or an error string instead of its object. Its fields then show
      // that, and keep their plot lines.
      if (isFailure && id !== 0 && points.length > 0)
        readings.set(path, { ...whole, hintPath: reading.hintPath })
      else {
        this.#history.hold(entry, pointTimeOf(entry, now), Number.NaN)
        this.#hide(entry, this.#deleted)
      }
    }

    for (const [path, reading] of readings) {
      const known = owner.entries.get(key)?.get(path)
      if (!known?.id && !this.#ensureCapacity(owner)) continue
      const entry = known ?? adopt({ owner, key, path, reading, setAt, ...blankLine(now) })

      // Plot a resent old value at its arrival time, so that it does not fill the gap during which
      // its node was away.
      const isOld = reading.number === entry.reading.number && setAt < entry.points.at(-2)!
      Object.assign(entry, { reading, setAt, isInherited: false })
      if (!isStale) {
        const at = isOld || setAt < entry.fixedAt ? Math.round(now) : setAt
        this.#addValue(entry, at, now)
        if (known && now - at > AMENDMENT_MS) entry.revision++
      }
      this.#show(entry)
    }

    this.#trim()
  }

  /** Gives the rows of a node the units and titles of its validators. */
  describe(node: string, description: Description): void {
    const owner = this.#ownerOf(node)
    if (owner.fields?.description === description) return
    owner.fields = new ValueFields(description)
    for (const entry of this.#entriesOf(node)) {
      if (entry.id === 0) continue
      fillUnit(entry, unitOf(entry))
      // The latest value may have arrived before the validator that it was set with.
      if (entry.latest?.unit === '') this.#history.setUnit(entry, entry.datedAt, unitOf(entry))
      entry.revision++
      this.#show(entry)
    }
  }

  /** Whether a value of a node has a secret. */
  hasSecret(node: string, key: string): boolean {
    const { fields, entries } = this.#owners.get(node) ?? {}
    return fields?.isSecret(key, '') ?? [...(entries?.get(key)?.values() ?? [])].some(isSecret)
  }

  declarationsOf(node: string): Declarations {
    const { fields, hinted } = this.#ownerOf(node)
    const entries = fields === undefined && hinted.size === 0 ? [] : this.#entriesOf(node)
    const rows = entries
      .filter(({ id }) => id !== 0)
      .map(({ key, path, reading }) => ({ key, path, hintPath: reading.hintPath }))
    return { fields, hinted, rows }
  }

  /** Begins a gap in the lines of a node, at a time in the past. */
  interrupt(node: string, at: number): void {
    for (const entry of this.#entriesOf(node)) this.#amend(entry, at, Number.NaN)
  }

  /** Ends the gap with the present values, which have held since `at`. */
  resume(node: string, at: number): void {
    for (const entry of this.#entriesOf(node)) {
      if (entry.id !== 0) this.#amend(entry, at, entry.reading.number ?? Number.NaN)
    }
  }

  /**
   * Ends the plot lines of a node that is gone, but keeps its rows. If it never set a value, its
   * previous run's rows are shown again.
   */
  end(node: string, at: number): void {
    const isEmpty = !this.has(node)
    this.interrupt(node, at)
    for (const entry of this.#entriesOf(node)) {
      if (isEmpty && entry.isInherited && !this.isFull) this.#show(entry)
    }
  }

  /**
   * A node takes the place of one that has ended, and continues its lines. Both may have the same
   * id.
   */
  inherit(node: string, former: string): void {
    const entries = this.#entriesOf(former)
    this.#owners.delete(former)
    const owner = this.#ownerOf(node)
    for (const entry of entries) {
      entry.isInherited = entry.id !== 0
      entry.wasSecret = isSecret(entry)
      entry.fixedAt = entry.points.at(-2) ?? entry.fixedAt
      entry.latest = undefined
      this.#hide(entry)
      const successor = owner.entries.get(entry.key)?.get(entry.path)
      if (successor === undefined) {
        adopt(Object.assign(entry, { owner }))
        continue
      }
      this.#prepend(successor, entry)
      if (successor.id === 0) continue
      // The new id makes tabs ask for the longer history.
      this.#hide(successor)
      this.#show(successor)
    }
    this.#trim()
  }

  /** Takes the rows of a node away, and keeps their history for a successor. */
  hide(node: string): void {
    for (const entry of this.#entriesOf(node)) this.#hide(entry)
    this.#trim()
  }

  /** Takes the rows of a node away, as hide() does. The returned function brings them back. */
  setAside(node: string): () => void {
    const shown = this.#entriesOf(node).filter(({ id }) => id !== 0)
    this.hide(node)
    return () => {
      for (const entry of shown) if (this.#waiting.has(entry) && !this.isFull) this.#show(entry)
    }
  }

  forget(node: string): void {
    for (const entry of this.#entriesOf(node)) this.#drop(entry)
    this.#owners.delete(node)
  }

  rowsOf(node: string): ValueRow[] {
    return this.#entriesOf(node).flatMap((entry) => (entry.id === 0 ? [] : rowOf(entry)))
  }

  changes(given: TableCursor): TableChanges {
    const missed = this.#removals - given.removals
    const isReset = missed < 0 || missed > this.#removed.length
    const { version, passVersion, nextId } = isReset ? TABLE_START : given
    const isEmpty = version === 0 && nextId === 0
    const begun = nextId === 0 ? this.#version : passVersion
    const cursor = { version: begun, passVersion: 0, nextId: 0, removals: this.#removals }
    const rows: ValueRow[] = []
    let length = 0
    for (const entry of version === this.#version ? [] : this.#rows.values()) {
      if (entry.id < nextId || entry.version <= version) continue
      if (length > REPLY_LENGTH_MAX) {
        Object.assign(cursor, { version, passVersion: begun, nextId: entry.id })
        break
      }
      const row = rowOf(entry)
      length += 100 + row.key.length + row.text.length
      rows.push(row)
    }
    const removed = isEmpty ? [] : this.#removed.slice(this.#removed.length - missed)
    const isFull =
      this.isFull || [...this.#owners.values()].some(({ rowCount }) => rowCount >= NODE_ROWS_MAX)
    return { isReset, removed, rows, cursor, isFull }
  }

  lines(queries: readonly LineQuery[], now: number): LinePart[] {
    const parts: LinePart[] = []
    let count = 0
    for (const [id, stepMs, wanted, until = Number.POSITIVE_INFINITY] of queries) {
      const entry = this.#plotted(id)
      if (entry === undefined || count > REPLY_NUMBERS_MAX) continue
      const last = Math.min(until, Math.floor(now / stepMs))
      const first = Math.max(wanted, last - STEPS_MAX)
      const { numbers, runs } = sample(entry, { stepMs, first, last })
      count += numbers.length
      parts.push([id, stepMs, first, numbers, runs])
    }
    return parts
  }

  points(query: PointsQuery): Point[] {
    return pointsIn(this.#plotted(query.row) ?? { points: [] }, query)
  }

  #plotted(id: number): Entry | undefined {
    const entry = this.#rows.get(id)
    return entry && !isSecret(entry) ? entry : undefined
  }

  #addValue(entry: Entry, at: number, now: number): void {
    const { latest, datedAt, reading } = entry
    if (latest && losesHint(latest, now)) this.#history.setUnit(entry, datedAt, latest.unit)
    this.#history.add(entry, pointTimeOf(entry, at), reading.number ?? Number.NaN, unitOf(entry))
    entry.datedAt = Math.max(datedAt, at)
    entry.latest = { at: now, unit: unitOf(entry) }
  }

  /** Adds a point in the past, and makes tabs ask for the line again. */
  #amend(entry: Entry, at: number, number: number): void {
    const lastAt = entry.points.at(-2)
    const { length } = entry.points
    this.#history.hold(entry, pointTimeOf(entry, at), number, unitOf(entry))
    if (entry.id === 0 || (entry.points.at(-2) === lastAt && entry.points.length === length)) return
    entry.revision++
    this.#show(entry)
  }

  /**
   * Prepends an earlier run's history. If the two overlap, the successor's line starts no earlier
   * than the arrival of its first value.
   */
  #prepend(successor: Entry, earlier: Entry): void {
    const { fixedAt, foundAt } = earlier
    const fromAt = successor.points[0]! < fixedAt ? Math.max(fixedAt, successor.foundAt) : fixedAt
    this.#history.prepend(successor, earlier, fromAt)
    successor.datedAt = Math.max(successor.datedAt, fromAt)
    successor.fixedAt = Math.max(successor.fixedAt, fixedAt)
    successor.foundAt = foundAt
    this.#unlist(earlier)
  }

  #ensureCapacity({ rowCount }: Owner): boolean {
    if (rowCount >= NODE_ROWS_MAX) return false
    if (this.isFull) this.#evict()
    return !this.isFull
  }

  #setFormat(
    { formats, entries }: Owner,
    name: string,
    { hint, now }: { readonly hint: unknown; readonly now: number },
  ): void {
    const formerUnit = formats.get(name)?.unit ?? ''
    if (hint === undefined) formats.delete(name)
    else formats.set(name, formatOf(hint))
    for (const [key, paths] of entries) {
      if (!name.startsWith(key)) continue
      for (const entry of paths.values()) {
        if (entry.id === 0 || key + entry.reading.hintPath !== name) continue
        const unit = unitOf(entry)
        fillUnit(entry, unit)
        if (unit !== formerUnit) entry.revision++
        if (unit !== formerUnit && entry.latest && takesHint(entry.latest, now))
          this.#history.setUnit(entry, entry.datedAt, unit)
        this.#show(entry)
      }
    }
  }

  #ownerOf(node: string): Owner {
    const owner = this.#owners.get(node) ?? {
      node,
      entries: new Map(),
      formats: new Map(),
      hinted: new Map(),
      rowCount: 0,
    }
    this.#owners.set(node, owner)
    return owner
  }

  #entriesOf(node: string): Entry[] {
    const keys = this.#owners.get(node)?.entries.values() ?? []
    return [...keys].flatMap((paths) => [...paths.values()])
  }

  #show(entry: Entry): void {
    entry.version = ++this.#version
    if (entry.id !== 0) return
    entry.id = ++this.#lastId
    entry.owner.rowCount++
    this.#rows.set(entry.id, entry)
    this.#unlist(entry)
  }

  #hide(entry: Entry, list: Set<Entry> = this.#waiting): void {
    if (!this.#rows.delete(entry.id)) return
    this.#removals++
    if (this.#removed.push(entry.id) > REMOVALS_MAX) this.#removed.splice(0, REMOVALS_MAX / 2)
    entry.id = 0
    entry.owner.rowCount--
    list.add(entry)
  }

  #unlist(entry: Entry): void {
    this.#deleted.delete(entry)
    this.#waiting.delete(entry)
  }

  #trim(): void {
    const oldestOf = (list: Set<Entry>): Entry => list.values().next().value as Entry
    while (this.#deleted.size > DELETED_MAX) this.#drop(oldestOf(this.#deleted))
    while (this.#waiting.size > ROWS_MAX) this.#drop(oldestOf(this.#waiting))
  }

  #drop(entry: Entry): void {
    const { owner, key, path } = entry
    this.#hide(entry)
    this.#unlist(entry)
    this.#history.forget(entry)
    owner.entries.get(key)?.delete(path)
    if (owner.entries.get(key)?.size === 0) owner.entries.delete(key)
  }
}

function blankLine(now: number): Omit<Entry, 'owner' | 'key' | 'path' | 'reading' | 'setAt'> {
  return {
    points: [],
    datedAt: Number.NEGATIVE_INFINITY,
    foundAt: Math.round(now),
    fixedAt: Number.NEGATIVE_INFINITY,
    latest: undefined,
    revision: 0,
    id: 0,
    version: 0,
    isInherited: false,
    wasSecret: false,
  }
}

/** Adds an entry to its owner's map of entries. */
function adopt(entry: Entry): Entry {
  const { owner, key, path } = entry
  owner.entries.set(key, (owner.entries.get(key) ?? new Map<string, Entry>()).set(path, entry))
  return entry
}

/**
 * The time of a new point. It is never before the latest value, so that values stay in the order in
 * which they were set, whatever their ages.
 */
function pointTimeOf({ datedAt }: Entry, at: number): number {
  return Math.max(datedAt, Math.round(at))
}

function formatFor({ owner, key, reading }: Entry): Format & Pick<ValueRow, 'title'> {
  const { unit, title } = owner.fields?.get(key, reading.hintPath) ?? {}
  return {
    ...(title && { title }),
    ...(unit && formatOf({ unit_of_measurement: unit })),
    ...owner.formats.get(key + reading.hintPath),
  }
}

function unitOf(entry: Entry): string {
  return formatFor(entry).unit ?? ''
}

/** A secret stays one over a restart, until the new run has described its values. */
function isSecret({ owner, key, reading, wasSecret }: Entry): boolean {
  return owner.fields?.isSecret(key, reading.hintPath) ?? wasSecret
}

function rowOf(entry: Entry): ValueRow {
  const { id, owner, key, path, reading, setAt, points, revision } = entry
  const place = owner.fields?.placeOf(key, reading.hintPath)
  const common = {
    id,
    node: owner.node,
    key: key + path,
    keyLength: key.length,
    ...(place !== undefined && { place }),
    ...formatFor(entry),
    setAt,
  }
  if (isSecret(entry)) return { ...common, text: MASK, isSecret: true }

  const { text, number } = reading
  const line = points.length > 0 || number !== undefined ? revision : undefined
  const field = owner.fields?.get(key, reading.hintPath)
  const wording = wordingOf(field, text)
  return {
    ...common,
    text,
    ...(wording && { wording }),
    ...(reading.isNumber && { isNumber: true }),
    ...(reading.isNull && { isNull: true }),
    ...(field?.kind === 'number' && field.step && { step: field.step }),
    number,
    line,
  }
}
