// A tab's copy of the table of values, sorted as the user has chosen.

import { taggedName } from '../../../protocol/status/status.ts'
import {
  TABLE_START,
  type TableChanges,
  type TableCursor,
  type ValueRow,
} from '../../shared/values.ts'
import type { ViewNode } from '../../shared/view-model.ts'
import { groupBy } from '../group-by.ts'
import { formatted, inOrder } from '../text-formatting.ts'

/** The headings of the columns. */
export const COLUMNS = { node: 'Node', key: 'Key', value: 'Value', age: 'Age' } as const
export type Column = keyof typeof COLUMNS

/** Rows that change their places more often than this cannot be read or tapped. */
const REORDER_MS = 1_000

/**
 * Clears a row's optional fields before an update is merged, because JSON omits fields that have
 * become undefined.
 */
const OPTIONAL_FIELDS = {
  number: undefined,
  line: undefined,
  unit: undefined,
  decimals: undefined,
  title: undefined,
  place: undefined,
  step: undefined,
  isNumber: undefined,
  isNull: undefined,
  isSecret: undefined,
  wording: undefined,
}

export class SortedTable {
  cursor: TableCursor = TABLE_START
  isFull = false
  column: Column = 'node'
  isDescending = false
  /**
   * The search text. A row matches if each word occurs in its node name, key, title, value or unit.
   */
  filter = ''
  /** A row stays the same object while its value changes. */
  readonly rows = new Map<number, ValueRow>()
  nodes: ReadonlyMap<string, ViewNode> = new Map()
  /** A counter that increases whenever a row is added, is removed, or gets another place. */
  shape = 0
  /** The ids of the nodes that have rows and share their name with another such node. */
  #twins: ReadonlySet<string> = new Set()
  /** The last order. Sorting it again is cheap, because little has changed. */
  #sorted: ValueRow[] = []
  #added: ValueRow[] = []
  #listed: ValueRow[] = []
  #listedFor = ''
  #listedAt = 0

  take({ isReset, removed, rows, cursor, isFull }: TableChanges, nodes: readonly ViewNode[]): void {
    const { shape } = this
    if (isReset) this.clear()
    for (const id of removed) if (this.rows.delete(id)) this.shape++
    for (const row of rows) {
      const known = this.rows.get(row.id)
      if (known !== undefined && known.place !== row.place) this.shape++
      if (known !== undefined) Object.assign(known, OPTIONAL_FIELDS, row)
      else {
        this.rows.set(row.id, row)
        this.#added.push(row)
        this.shape++
      }
    }
    this.nodes = new Map(nodes.map((node) => [node.id, node]))
    if (this.shape !== shape) this.#findTwins()
    this.cursor = cursor
    this.isFull = isFull
  }

  clear(): void {
    this.rows.clear()
    this.cursor = TABLE_START
    this.shape++
  }

  /** The name of a row's node, with a uuid prefix if another node has the same name. */
  nameOf({ node }: ValueRow): string {
    const name = this.nodes.get(node)?.name ?? ''
    return this.#twins.has(node) ? taggedName(name, node) : name
  }

  /** A second choice of the same column reverses the order. */
  sortBy(column: Column): void {
    this.isDescending = column === this.column && !this.isDescending
    this.column = column
  }

  /**
   * The sorted rows that match the filter.
   * @param isHeld if true, changes of values do not reorder the rows.
   */
  list(now: number, isHeld: boolean): readonly ValueRow[] {
    const wanted = [this.shape, this.column, this.isDescending, this.filter].join()
    const isDue = !isHeld && Math.abs(now - this.#listedAt) >= REORDER_MS
    if (wanted === this.#listedFor && !isDue) return this.#listed
    this.#listedFor = wanted
    this.#listedAt = now
    this.#sorted = this.#sorted
      .concat(this.#added.splice(0))
      .filter((row) => this.rows.get(row.id) === row)
      .sort((one, other) => this.#compare(one, other))
    const words = this.filter.toLowerCase().match(/\S+/g)
    this.#listed = this.#sorted.filter((row) => {
      const text = words
        ? `${this.nameOf(row)} ${row.key} ${row.title ?? ''} ${row.text} ${formatted(row.text, row).join(' ')}`.toLowerCase()
        : ''
      return words?.every((word) => text.includes(word)) ?? true
    })
    return this.#listed
  }

  #findTwins(): void {
    const ids = new Set(Array.from(this.rows.values(), ({ node }) => node))
    const byName = groupBy(ids, (id) => this.nodes.get(id)?.name ?? '')
    this.#twins = new Set([...byName.values()].filter(({ length }) => length > 1).flat())
  }

  #compare(one: ValueRow, other: ValueRow): number {
    const [first, second] = this.isDescending ? [other, one] : [one, other]
    return (
      this.#compareIn(this.column, first, second) ||
      this.#compareIn('node', one, other) ||
      compareRows(one, other)
    )
  }

  #compareIn(column: Column, one: ValueRow, other: ValueRow): number {
    if (column === 'age') return other.setAt - one.setAt
    if (column === 'key') return compareTexts(one.title ?? one.key, other.title ?? other.key)
    if (column === 'node') {
      if (one.node === other.node) return 0
      return compareTexts(this.nameOf(one), this.nameOf(other)) || (one.node < other.node ? -1 : 1)
    }
    if (one.number !== undefined && other.number !== undefined) return one.number - other.number
    if (one.number === other.number) return compareTexts(one.text, other.text)
    // Strings sort after numbers in both directions, so that descending order starts with the
    // largest number.
    return (one.number === undefined) === this.isDescending ? -1 : 1
  }
}

/** The order of one node's rows: as they are declared, and the others by their keys. */
export function compareRows(one: ValueRow, other: ValueRow): number {
  const placeOf = ({ place = Number.MAX_SAFE_INTEGER }: ValueRow): number => place
  return placeOf(one) - placeOf(other) || compareTexts(one.key, other.key)
}

function compareTexts(one: string, other: string): number {
  return one === other ? 0 : inOrder(one, other)
}
