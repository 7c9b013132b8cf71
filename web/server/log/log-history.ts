// The rows of the log that a server keeps, and the search in them.

import {
  byPlace,
  LEVELS,
  type LogExcerpt,
  type LogQuery,
  type LogRow,
  PAGE_ROWS_MAX,
  patternOf,
  wordsOf,
} from '../../shared/log.ts'
import { partsOf, summaryOf } from '../../shared/log-fields.ts'
import { bytesOf, type NodeRows, RowBuffer } from './row-buffer.ts'

type Level = LogRow['level']

/** Each level has its own byte budget, so that verbose records never evict an error. */
const BYTES_MAX: Readonly<Record<Level, number>> = {
  restart: 1_000_000,
  error: 8_000_000,
  warning: 8_000_000,
  info: 24_000_000,
  debug: 8_000_000,
}
/**
 * A reply with large records has fewer rows, so that it does not fill the send queue of its tab.
 */
const PAGE_BYTES_MAX = 300_000

/** The recent log rows of all nodes, with a memory limit for each level. */
export class LogHistory {
  readonly #rowBuffers = new Map<Level, RowBuffer>()

  add(row: LogRow): void {
    const rowBuffer = this.#rowBuffers.get(row.level) ?? new RowBuffer(BYTES_MAX[row.level])
    this.#rowBuffers.set(row.level, rowBuffer)
    rowBuffer.add(row)
  }

  forget(level: Level): void {
    this.#rowBuffers.delete(level)
  }

  find(query: LogQuery): LogExcerpt {
    const levels: Level[] = ['restart', ...LEVELS.slice(0, LEVELS.indexOf(query.level) + 1)]
    const counts = { restart: 0, error: 0, warning: 0, info: 0, debug: 0 }
    const nodes = new Set<string>()
    const byNode: NodeRows[] = []
    let cutAt = Number.NEGATIVE_INFINITY

    for (const [level, rowBuffer] of this.#rowBuffers) {
      for (const nodeRows of rowBuffer.byNode) {
        nodes.add(nodeRows.node)
        if (nodeRows.node !== (query.node ?? nodeRows.node)) continue
        counts[level] += nodeRows.rows.length
        if (!levels.includes(level)) continue
        byNode.push(nodeRows)
        cutAt = Math.max(cutAt, rowBuffer.cutAt, nodeRows.cutAt)
      }
    }

    const found = latestOf(byNode, testOf(query), PAGE_ROWS_MAX + 1)
    let bytes = 0
    const rows = found.slice(0, PAGE_ROWS_MAX).filter((row) => {
      bytes += bytesOf(row)
      return bytes <= PAGE_BYTES_MAX
    })

    return {
      rows: rows.reverse(),
      hasEarlier: rows.length < found.length,
      cutAt: Number.isFinite(cutAt) ? cutAt : undefined,
      nodes: [...nodes],
      counts,
    }
  }
}

function testOf({ search, afterId = 0, before }: LogQuery): (row: LogRow) => boolean {
  const tests = wordsOf(search).map(wordTestOf)
  return (row) =>
    row.id > afterId &&
    (before === undefined || byPlace(row, before) < 0) &&
    tests.every((hasWord) => hasWord(row))
}

function wordTestOf(word: string): (row: LogRow) => boolean {
  // The fields are JSON, which escapes quotes and backslashes.
  const pattern = patternOf([word, JSON.stringify(word).slice(1, -1)])
  // Parsing is slow, and only a word with one of these signs can be shown without being in the
  // JSON.
  const needsParsing = /[=.:]/.test(word)
  return (row) =>
    pattern.test(row.text) ||
    pattern.test(row.fields) ||
    pattern.test(row.node) ||
    pattern.test(row.level) ||
    (row.event !== 'text' && pattern.test(row.event)) ||
    (needsParsing && shownFieldsOf(row).some((text) => pattern.test(text)))
}

/** The texts that the page makes of the fields of a row, closed and open. */
function shownFieldsOf({ fields, text }: LogRow): string[] {
  const { values, stacks } = partsOf(fields)
  return [summaryOf(fields, text), ...values.flat(), ...stacks]
}

/** The latest `count` rows that match `fits`, across all nodes, newest first. */
function latestOf(
  byNode: readonly NodeRows[],
  fits: (row: LogRow) => boolean,
  count: number,
): LogRow[] {
  let found: LogRow[] = []
  for (const { rows } of byNode) {
    const oldest = found[count - 1]
    const more: LogRow[] = []
    for (let index = rows.length - 1; index >= 0 && more.length < count; index--) {
      const row = rows[index] as LogRow
      if (oldest !== undefined && byPlace(row, oldest) < 0) break
      if (fits(row)) more.push(row)
    }
    if (more.length === 0) continue
    found = [...found, ...more].sort((one, other) => byPlace(other, one)).slice(0, count)
  }
  return found
}
