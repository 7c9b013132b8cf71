// The sparklines on the cards: the last minutes of each value.

import type { LinePart, LineQuery } from '../../shared/values.ts'

/** Together, the steps cover five minutes. */
const STEPS = 50
const STEP_MS = 6_000
const REFRESH_MS = 2_000
/**
 * The most sparklines requested, which is as many as fit into one reply. Further values get no
 * sparkline.
 */
const LINES_MAX = 256

export class Sparklines {
  /** The ids of the value rows that the cards show, and that therefore need a sparkline. */
  wanted: readonly number[] = []
  #lines = new Map<number, LinePart[3]>()
  #askedAt = Number.NEGATIVE_INFINITY

  query(now: number): LineQuery[] | undefined {
    if (this.wanted.length === 0 || Math.abs(now - this.#askedAt) < REFRESH_MS) return undefined
    this.#askedAt = now
    const first = Math.floor(now / STEP_MS) - STEPS + 1
    return this.wanted.slice(0, LINES_MAX).map((id) => [id, STEP_MS, first])
  }

  take(parts: readonly LinePart[]): void {
    this.#lines = new Map(parts.map(([id, , , numbers]) => [id, numbers]))
  }

  /**
   * Call this when the server has forgotten the tab, because a restarted server has different row
   * ids.
   */
  clear(): void {
    this.#lines.clear()
  }

  /**
   * SVG paths in a square of size 1. They begin with the first number, and have gaps where the row
   * had none.
   */
  pathsOf(row: number): Record<'line' | 'area', string> {
    const all = this.#lines.get(row) ?? []
    const numbers = all.slice(all.findIndex((number) => number !== null))
    const known = numbers.filter((number) => number !== null)
    // Halved, because the full difference could overflow to Infinity.
    const least = Math.min(...known) / 2
    const most = Math.max(...known) / 2
    // What was always off lies as low as it does between two times on.
    const flatY = most === 0 ? 0.9 : 0.5
    let line = ''
    let area = ''
    for (const [index, number] of numbers.entries()) {
      if (number === null) continue
      const x = (index / (numbers.length - 1)).toFixed(3)
      const y = (most > least ? (0.9 * (most - number / 2)) / (most - least) : flatY).toFixed(3)
      const isJoined = typeof numbers[index - 1] === 'number'
      line += `${isJoined ? 'L' : 'M'}${x} ${y}`
      area += `${isJoined ? '' : `M${x} 1`}L${x} ${y}${typeof numbers[index + 1] === 'number' ? '' : 'V1Z'}`
    }
    return { line, area }
  }
}
