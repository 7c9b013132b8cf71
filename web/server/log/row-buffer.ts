// Keeps the latest rows of one level within a limit, and shares the room fairly among the nodes.

import { byPlace, type LogRow } from '../../shared/log.ts'

/** A program without a name has a new one at each start. */
const LANES_MAX = 1_000
/** The memory of a row without its texts. */
const ROW_BYTES = 200
/** A lane drops this share at once, because each drop moves the rest of it. */
const DROPPED_SHARE = 1 / 16

/** The rows of one node. */
export interface Lane {
  readonly node: string
  /** Sorted by time. */
  readonly rows: LogRow[]
  bytes: number
  /** The time of the latest row that it has dropped. */
  cutAt: number
}

/** When it is full, the node that takes the most room loses its oldest rows. */
export class RowBuffer {
  /** The time of the latest row of the nodes that it has forgotten. */
  cutAt: number = Number.NEGATIVE_INFINITY
  readonly #bytesMax: number
  readonly #lanes = new Map<string, Lane>()
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get lanes(): Iterable<Lane> {
    return this.#lanes.values()
  }

  add(row: LogRow): void {
    const lane = this.#laneOf(row)
    lane.rows.splice(lane.rows.findLastIndex((each) => byPlace(each, row) < 0) + 1, 0, row)
    this.#count(lane, bytesOf(row))
    while (this.#bytes > this.#bytesMax) this.#shorten(this.#highest(({ bytes }) => bytes)[1])
  }

  #laneOf({ node, address }: LogRow): Lane {
    // Clones of one device have the same name.
    const key = `${address} ${node}`
    const known = this.#lanes.get(key)
    if (known !== undefined) return known
    if (this.#lanes.size >= LANES_MAX) this.#forgetQuietest()
    const lane = { node, rows: [], bytes: 0, cutAt: Number.NEGATIVE_INFINITY }
    this.#lanes.set(key, lane)
    return lane
  }

  #shorten(lane: Lane): void {
    for (const row of lane.rows.splice(0, Math.ceil(lane.rows.length * DROPPED_SHARE))) {
      this.#count(lane, -bytesOf(row))
      lane.cutAt = Math.max(lane.cutAt, row.at)
    }
  }

  #forgetQuietest(): void {
    const [key, lane] = this.#highest((each) => -lastAtOf(each))
    this.#lanes.delete(key)
    this.#bytes -= lane.bytes
    this.cutAt = Math.max(this.cutAt, lastAtOf(lane))
  }

  #highest(rank: (lane: Lane) => number): [string, Lane] {
    return [...this.#lanes].reduce((best, each) => (rank(each[1]) > rank(best[1]) ? each : best))
  }

  #count(lane: Lane, bytes: number): void {
    lane.bytes += bytes
    this.#bytes += bytes
  }
}

/** At most how much memory a row takes. */
export function bytesOf({ text, fields }: LogRow): number {
  return ROW_BYTES + 2 * (text.length + fields.length)
}

function lastAtOf({ rows, cutAt }: Lane): number {
  return rows.at(-1)?.at ?? cutAt
}
