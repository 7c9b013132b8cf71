// Keeps the latest rows of one level within a limit, and shares that budget fairly among the nodes.

import { byPlace, type LogRow } from '../../shared/log.ts'

/** Limited because an unnamed program gets a new name at each start. */
const NODES_MAX = 1_000
/** The memory of a row without its texts. */
const ROW_BYTES = 200
/**
 * A node drops this fraction of its rows at once, because each drop shifts the rest of the array.
 */
const DROPPED_SHARE = 1 / 16

/** The rows of one node. */
export interface NodeRows {
  readonly node: string
  /** Sorted by time. */
  readonly rows: LogRow[]
  bytes: number
  /** The time of this node's newest dropped row. */
  cutAt: number
}

/**
 * The log rows of one level, by node. When the buffer is full, the node that uses the most bytes
 * loses its oldest rows.
 */
export class RowBuffer {
  /** The time of the newest row that was lost by evicting a whole node from the buffer. */
  cutAt: number = Number.NEGATIVE_INFINITY
  readonly #bytesMax: number
  readonly #byNode = new Map<string, NodeRows>()
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get byNode(): Iterable<NodeRows> {
    return this.#byNode.values()
  }

  add(row: LogRow): void {
    const nodeRows = this.#rowsOf(row)
    nodeRows.rows.splice(nodeRows.rows.findLastIndex((each) => byPlace(each, row) < 0) + 1, 0, row)
    this.#count(nodeRows, bytesOf(row))
    while (this.#bytes > this.#bytesMax) this.#shorten(this.#highest(({ bytes }) => bytes)[1])
  }

  #rowsOf({ node, address }: LogRow): NodeRows {
    // Clones of one device have the same name.
    const key = `${address} ${node}`
    const known = this.#byNode.get(key)
    if (known !== undefined) return known
    if (this.#byNode.size >= NODES_MAX) this.#forgetQuietest()
    const nodeRows = { node, rows: [], bytes: 0, cutAt: Number.NEGATIVE_INFINITY }
    this.#byNode.set(key, nodeRows)
    return nodeRows
  }

  #shorten(nodeRows: NodeRows): void {
    for (const row of nodeRows.rows.splice(0, Math.ceil(nodeRows.rows.length * DROPPED_SHARE))) {
      this.#count(nodeRows, -bytesOf(row))
      nodeRows.cutAt = Math.max(nodeRows.cutAt, row.at)
    }
  }

  #forgetQuietest(): void {
    const [key, nodeRows] = this.#highest((each) => -lastAtOf(each))
    this.#byNode.delete(key)
    this.#bytes -= nodeRows.bytes
    this.cutAt = Math.max(this.cutAt, lastAtOf(nodeRows))
  }

  #highest(rank: (nodeRows: NodeRows) => number): [string, NodeRows] {
    return [...this.#byNode].reduce((best, each) => (rank(each[1]) > rank(best[1]) ? each : best))
  }

  #count(nodeRows: NodeRows, bytes: number): void {
    nodeRows.bytes += bytes
    this.#bytes += bytes
  }
}

/** At most how much memory a row takes. */
export function bytesOf({ text, fields }: LogRow): number {
  return ROW_BYTES + 2 * (text.length + fields.length)
}

function lastAtOf({ rows, cutAt }: NodeRows): number {
  return rows.at(-1)?.at ?? cutAt
}
