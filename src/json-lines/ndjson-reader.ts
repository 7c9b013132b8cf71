// Reads NDJSON files, and tolerates the damage of a crash or a power cut: a truncated line, or zero
// bytes in place of lines. A restarted writer appends its next entry to the damaged line, and that
// entry is recovered too.

import { fromUtf8 } from '../../protocol/base/bytes.ts'
import { unpackStream } from './gzip-files.ts'
import { type BadBytes, LINE_NOT_UTF8, readByteLines } from './line-reader.ts'
import { decodeStream } from './text-decoding.ts'

/** A placeholder line that replaces a run of zero bytes. JSON cannot contain this character. */
const HOLE = '\x1a'
const HOLE_LINE = Buffer.from(`\n${HOLE}\n`)
/**
 * The shortest run of zero bytes that counts as a hole. Binary files have millions of shorter ones.
 */
const ZEROS = Buffer.alloc(32)
/** How many possible starts of an entry are tried in a damaged line. */
const BEGINNINGS_MAX = 4

/** How to parse the lines of one kind of file. */
export interface LineFormat<Entry> {
  readonly lineBytesMax: number
  /** The prefix that every entry written by Lyre starts with. */
  readonly beginning: string
  /** @returns undefined if the text is no entry. */
  parse(text: string): Entry | undefined
}

/** A line that is not exactly one entry. */
export interface Damage {
  readonly file: string
  /** Counts from 1. */
  readonly number: number
  /** Whether only blank lines follow. */
  readonly isLast: boolean
  /** Why the line could not be decoded as text. Undefined if it could. */
  readonly reason: string | undefined
}

/**
 * Reads the entries of a file in batches.
 * @throws UsageError if the file is not text.
 */
export async function* readEntries<Entry>(
  input: AsyncIterable<Uint8Array>,
  format: LineFormat<Entry>,
  { file, damaged }: { readonly file: string; readonly damaged: (damage: Damage) => void },
): AsyncGenerator<Entry[], void> {
  const bytes = withHoles(decodeStream(unpackStream(input, file), file))
  let number = 0
  let pending: Omit<Damage, 'isLast'> | undefined

  for await (const lines of readByteLines(bytes, format.lineBytesMax, file)) {
    const entries: Entry[] = []
    for (const read of lines) {
      const line = read instanceof Uint8Array ? fromUtf8(read) : read
      // A hole and the text on both sides of it count as one line of the file.
      const own = line === HOLE ? number-- : ++number
      if (typeof line === 'string' && line.trim() === '') continue

      const entry = typeof line === 'string' ? format.parse(line) : undefined
      if (pending !== undefined && (entry !== undefined || pending.number !== own)) {
        damaged({ ...pending, isLast: false })
        pending = undefined
      }

      if (entry !== undefined) entries.push(entry)
      else {
        pending ??= { file, number: own, reason: reasonOf(line) }
        if (typeof line === 'string') entries.push(...salvage(line, format))
      }
    }
    yield entries
  }

  if (pending !== undefined) damaged({ ...pending, isLast: true })
}

/**
 * The message about skipped lines.
 * @param count the number of damaged lines.
 */
export function describeDamage({ file, number, isLast }: Damage, count: number): string {
  const line = isLast ? `the last line of ${file} (${number})` : `line ${number} of ${file}`
  const others = count === 1 ? '' : `; ${count} lines are damaged in all`
  return `${line} is damaged or incomplete, and is skipped${others}`
}

function reasonOf(line: string | BadBytes): string | undefined {
  if (typeof line !== 'string') return line.message
  return line.includes('\0') ? LINE_NOT_UTF8 : undefined
}

/**
 * Recovers the complete entries from a line in which a restarted writer appended to a truncated
 * entry.
 */
function salvage<Entry>(line: string, { beginning, parse }: LineFormat<Entry>): Entry[] {
  let start = 0
  for (let count = 0; count < BEGINNINGS_MAX; count++) {
    start = line.indexOf(beginning, start + 1)
    if (start < 0) break
    const parts = [line.slice(0, start), line.slice(start)]
    const entries = parts.flatMap((part) => parse(part) ?? [])
    if (entries.length > 0) return entries
  }
  return []
}

/**
 * Replaces each long run of zero bytes with a HOLE line, because the run can exceed the limit for
 * the length of a line.
 */
async function* withHoles(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  let isInHole = false
  for await (const { buffer, byteOffset, byteLength } of chunks) {
    const chunk = Buffer.from(buffer, byteOffset, byteLength)
    const parts: Uint8Array[] = []
    for (let start = 0; start < chunk.length; ) {
      if (isInHole && chunk[start] === 0) {
        start++
        continue
      }
      const hole = chunk.indexOf(ZEROS, start)
      isInHole = hole >= 0
      const end = isInHole ? hole : chunk.length
      parts.push(chunk.subarray(start, end))
      if (isInHole) parts.push(HOLE_LINE)
      start = end
    }
    yield Buffer.concat(parts)
  }
}
