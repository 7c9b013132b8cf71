// Writes the fields of a record as JSON within the limits that collectors enforce. Fields that are
// too large share the size budget equally: the small ones stay whole, and the large ones are
// truncated and marked with an ellipsis.
// Spec: log.md 4.3 and 4.4.

import { utf8 } from '../base/bytes.ts'
import {
  Branch,
  ELLIPSIS,
  FIELDS_VALUES_MAX,
  type Hide,
  LOG_FIELDS_BYTES_MAX,
  type Part,
  partOf,
} from './field-conversion.ts'
import { fitEnds } from './middle-cut.ts'
import { plainJsonOf } from './plain-fields.ts'

/** Data that an application adds to a log text. It may also have errors, maps, sets and bytes. */
export type LogFields = Readonly<Record<string, unknown>>

/** The size of a part, or its budget. */
interface Size {
  values: number
  bytes: number
}

/** The budget for the fields of a record. The extra value is for the enclosing object. */
const BUDGET: Size = { values: FIELDS_VALUES_MAX + 1, bytes: LOG_FIELDS_BYTES_MAX }
/** Enough for any number, and for a truncation marker. */
const MARKER_BYTES = 32
/**
 * Up to this many leading items of a list are kept by truncating them. Later items are omitted
 * unless they fit whole.
 */
const ITEMS_MIN = 8

/** Converts fields to JSON. It never throws, and shortens only what is too large (log.md 4.4). */
export function jsonFor(fields: LogFields | undefined): string {
  if (fields === undefined) return ''
  return plainJsonOf(fields) ?? convertedJsonFor(fields)
}

/**
 * jsonFor() without its fast path.
 * @param hide gets each key and value before it is cut or escaped (log.md 5.10).
 */
export function convertedJsonFor(fields: LogFields, hide?: Hide): string {
  const part = partOf(fields, hide)
  const isObject = part instanceof Branch && !part.contents.isList
  return fit(isObject ? part : partOf({ value: fields }, hide), BUDGET)
}

/** @param budget at least one value, and MARKER_BYTES unless the part needs fewer. */
function fit(part: Part, budget: Size): string {
  const { values, bytes } = measure(part)
  if (values <= budget.values && bytes <= budget.bytes) return write(part)
  if (part instanceof Branch) return fitBranch(part, budget)
  return JSON.stringify(fitEnds(String(part), budget.bytes, bytesOf))
}

function write(part: Part): string {
  if (!(part instanceof Branch)) return JSON.stringify(part)
  return join(
    part,
    part.contents.entries.map((_, index) => write(part.at(index))),
  )
}

/** Joins the JSON of the first entries, and adds a marker with the count of omitted ones. */
function join({ contents }: Branch, jsons: readonly string[]): string {
  const { isList, entries, count } = contents
  const restCount = count - jsons.length
  if (isList) {
    return `[${restCount > 0 ? [...jsons, `"${ELLIPSIS} ${restCount} more"`] : jsons}]`
  }
  const pairs = jsons.map((json, index) => `${JSON.stringify(entries[index]?.[0])}:${json}`)
  return `{${restCount > 0 ? [...pairs, `"${ELLIPSIS}":"${restCount} more"`] : pairs}}`
}

/** The size of a part. It stops counting beyond the limits of a record. */
function measure(part: Part, size: Size = { values: 0, bytes: 0 }): Size {
  size.values++
  if (!(part instanceof Branch)) {
    if (size.bytes <= BUDGET.bytes) size.bytes += bytesOf(part)
    return size
  }
  const { entries, count } = part.contents
  size.bytes += count === 0 ? 2 : 1
  for (let index = 0; index < entries.length && size.values <= BUDGET.values; index++) {
    size.bytes += frameBytesOf(part, index)
    measure(part.at(index), size)
  }
  if (count > entries.length) size.values += BUDGET.values
  return size
}

function bytesOf(value: Exclude<Part, Branch>): number {
  if (typeof value !== 'string') return String(value).length
  if (value.length > BUDGET.bytes) return value.length
  const json = JSON.stringify(value)
  return /^[ -~]*$/.test(json) ? json.length : utf8(json).length
}

/**
 * The overhead of an entry in addition to its value: the key, and a comma or the closing bracket.
 */
function frameBytesOf({ contents }: Branch, index: number): number {
  return contents.isList ? 1 : bytesOf(contents.entries[index]?.[0] ?? '') + 2
}

function fitBranch(branch: Branch, budget: Size): string {
  const { count, summary } = branch.contents
  const sizes = chooseEntries(branch, budget)
  if (sizes.length === 0) return fit(summary, budget)
  const markers = sizes.length < count ? 1 : 0
  const frameBytes = sizes.reduce((sum, _, index) => sum + frameBytesOf(branch, index), 1)
  const values = share(
    sizes.map((size) => size.values),
    budget.values - 1 - markers,
  )
  const fitAt = (index: number, bytes: number) =>
    fit(branch.at(index), { values: values[index] as number, bytes })
  // A part with too many values gets truncated, so its size in bytes is known only after
  // serializing it.
  const wanted = sizes.map((size, index) =>
    values[index] === size.values ? undefined : fitAt(index, budget.bytes),
  )
  const needs = sizes.map((size, index) => utf8(wanted[index] ?? '').length || size.bytes)
  const bytes = share(needs, budget.bytes - frameBytes - markers * MARKER_BYTES)
  const jsons = bytes.map(
    (its, index) => (its === needs[index] ? wanted[index] : undefined) ?? fitAt(index, its),
  )
  return join(branch, jsons)
}

/**
 * The sizes of the entries that stay. An object keeps as many keys as it can, and a list prefers
 * whole items.
 */
function chooseEntries(branch: Branch, budget: Size): Size[] {
  const { isList, entries, count } = branch.contents
  const sizes: Size[] = []
  const whole = { values: 1, bytes: 1 }
  let leastBytes = 1
  for (let index = 0; index < entries.length; index++) {
    const part = branch.at(index)
    const size = measure(part)
    const frameBytes = frameBytesOf(branch, index)
    const markers = index + 1 < count ? 1 : 0
    const valuesMax = budget.values - markers
    const bytesMax = budget.bytes - markers * MARKER_BYTES
    leastBytes += frameBytes + (size.values > 1 ? MARKER_BYTES : Math.min(size.bytes, MARKER_BYTES))
    whole.values += size.values
    whole.bytes += frameBytes + size.bytes
    if (index + 2 > valuesMax || leastBytes > bytesMax) break
    if (isList && index >= ITEMS_MIN && (whole.values > valuesMax || whole.bytes > bytesMax)) break
    sizes.push(size)
  }
  return sizes
}

/**
 * Max-min fair sharing: divides `total` equally, and redistributes what small needs do not use
 * among the larger needs.
 */
function share(needs: readonly number[], total: number): number[] {
  const shares: number[] = []
  let rest = total
  const ascending = [...needs.entries()].sort(([, one], [, other]) => one - other)
  for (const [rank, [index, need]] of ascending.entries()) {
    shares[index] = Math.min(need, Math.floor(rest / (needs.length - rank)))
    rest -= shares[index]
  }
  return shares
}
