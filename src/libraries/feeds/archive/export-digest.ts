// Makes the coverage and the summary of an export from its entries. Spec: storage.md.

import { Coverage, longestSilence, spanAt } from '../../../../protocol/feeds/archive-coverage.ts'
import type { SavedEntry } from '../../../../protocol/feeds/archive-lines.ts'
import type { Rename } from '../../../../protocol/feeds/archive-renames.ts'
import { FIELDS_MAX, type FieldPath } from '../../../../protocol/feeds/archive-summary.ts'
import { type Bundle, Bundler } from '../../../../protocol/feeds/archive-totals.ts'
import { Calendar, sorted } from '../../kit.ts'
import { columnNamesOf, writerNameOf } from './entry-table.ts'
import type { ArchiveQuery, ExportPart } from './export-parts.ts'
import { IntervalTotals } from './interval-totals.ts'

export class ExportDigest {
  readonly #fields: readonly FieldPath[]
  readonly #query: ArchiveQuery
  readonly #writers = new Map<string, Coverage>()
  readonly #invalidCounts = new Map<string, number>()
  /** Undefined if the export gives the entries themselves. */
  readonly #intervals: IntervalTotals | undefined

  constructor(fields: readonly FieldPath[], query: ArchiveQuery) {
    const { every, timeZone } = query
    this.#fields = fields
    this.#query = query
    this.#intervals =
      every && new IntervalTotals(new Calendar(every, timeZone), columnNamesOf(fields))
  }

  /** Whether the summary takes much memory. */
  get isLarge(): boolean {
    return this.#intervals?.isLarge ?? false
  }

  hasWriter(writer: string): boolean {
    return [writer, writerNameOf({ writer, isRevoked: true })].some((it) => this.#writers.has(it))
  }

  /** Lists a writer even if it has no entry in the range. */
  addWriter(name: string): Coverage {
    const known = this.#writers.get(name)
    if (known) return known
    const coverage = new Coverage()
    this.#writers.set(name, coverage)
    return coverage
  }

  /** Counts entries that the export leaves out. */
  countInvalid(entries: readonly SavedEntry[]): void {
    for (const entry of entries) {
      const name = writerNameOf({ ...entry, isInvalid: undefined })
      this.addWriter(name)
      this.#invalidCounts.set(name, (this.#invalidCounts.get(name) ?? 0) + 1)
    }
  }

  /** @returns the part that the export passes on. */
  addEntries(entries: readonly SavedEntry[]): ExportPart {
    if (this.#intervals === undefined) {
      for (const entry of entries) this.addWriter(writerNameOf(entry)).add(spanAt(entry.time))
      return { entries }
    }

    const bundler = new Bundler(this.#fields)
    for (const entry of entries) bundler.add(entry)
    this.addBundles(bundler.bundles, this.#fields)
    return {}
  }

  /** @param fields those to which the totals of the bundles refer. */
  addBundles(bundles: readonly Bundle[], fields: readonly FieldPath[]): void {
    const keys = fields === this.#fields ? [] : this.#fields.map((path) => JSON.stringify(path))
    const indexes = fields.map((path, index) =>
      fields === this.#fields ? index : keys.indexOf(JSON.stringify(path)),
    )
    for (const bundle of bundles) {
      const name = writerNameOf(bundle.sample)
      this.addWriter(name).add(bundle)
      this.#intervals?.add(name, bundle, indexes)
    }
  }

  /**
   * The summary, and the coverage of each writer. Neither goes beyond now, unless an entry does.
   * @param beginnings the time of each writer's very first entry, where that is known.
   */
  *finish(
    now: number,
    renames: readonly Rename[] = [],
    beginnings?: ReadonlyMap<string, number>,
  ): Generator<ExportPart> {
    // A silence after the last entry of a former name counts for the new one.
    for (const { from, to, at } of renames)
      if (this.#writers.has(from) && at < this.#query.until) this.addWriter(to)

    const spans = new Map([...this.#writers].map(([name, { whole }]) => [name, whole]))
    const filled = [...spans.values()].flatMap((span) => span ?? [])
    const { since } = this.#query
    const until = Math.min(
      this.#query.until,
      filled.reduce((latest, { lastAt }) => Math.max(latest, lastAt + 1), now),
    )

    const ends = new Map<string, number>()
    for (const name of sorted([...spans.keys()])) {
      const rename = renames.find(({ from }) => from === name)
      const lastAt = Math.max(rename?.at ?? until, spans.get(name)?.lastAt ?? since - 1)
      const end = Math.min(until, lastAt + 1)
      if (end > since) ends.set(name, end)
    }

    const firstAt = filled.reduce((first, span) => Math.min(first, span.firstAt), until)
    yield* this.#intervals?.parts(Number.isFinite(since) ? since : firstAt, ends) ?? []

    for (const [writer, end] of ends) {
      // The time under a former name is no silence, nor is that before the very first entry.
      const formerAt = renames.find(({ to }) => to === writer)?.at
      const span = spans.get(writer)
      const beganAt = formerAt ?? (span && beginnings?.get(writer)) ?? since
      const silence = longestSilence(span, { since: Math.max(since, beganAt), until: end })
      const { count = 0, firstAt, lastAt } = span ?? {}
      const partialFields = this.#intervals?.partialFieldsOf(writer)
      const invalidCount = this.#invalidCounts.get(writer)
      const coverage = { writer, count, firstAt, lastAt, silence, partialFields }
      yield { coverage: invalidCount ? { ...coverage, invalidCount } : coverage }
    }
    for (const [writer, count] of this.#invalidCounts) yield { invalid: { writer, count } }
    if (this.#intervals && this.#fields.length > FIELDS_MAX) yield { hasMoreFields: true }
  }
}
