// The lines that saveFeed() writes, and the time of an entry. Spec: storage.md, section 10.

/** Captures the epoch and the number. */
export const ENTRY_ID = /^([\da-f]{16})-(\d+)/
/** Followed by the name of a feed, it names the service of its logger. */
export const ARCHIVE_SERVICE = 'archive/'
/** Clocks without NTP differ by this much, and drift by this share. */
export const TOLERANCE_MS = 60_000
const DRIFT = 1e-4
/** The start of the year 10000. */
const TIME_MAX = 253_402_300_800_000

/** An entry in the files of saveFeed(). Times are milliseconds since 1970. */
export interface SavedEntry<Value = unknown> {
  /** When it was appended: `savedAt` minus `ageMs`, or `writtenAt` if one of these is unknown. */
  readonly time: number
  readonly id: string
  readonly writer: string
  /** When it was appended, on the writer's clock. */
  readonly writtenAt: number
  /**
   * When it was saved, on the logger's clock. An export corrects it if that clock was set later.
   * Earlier releases did not record it.
   */
  readonly savedAt?: number | undefined
  /** Its age at `savedAt`. Undefined if a machine has rebooted while it held the entry. */
  readonly ageMs?: number | undefined
  readonly isRevoked?: true | undefined
  /** Set if the logger's schema has refused it. Only `invalid: 'show'` exports such entries. */
  readonly isInvalid?: true | undefined
  /** Bytes are `{ base64 }`. */
  readonly value: Value
}

/** The writer and the times of an entry. */
export type EntryHead = Omit<SavedEntry, 'id' | 'value'>

/** A line of a file of gaps. */
export interface SavedGap {
  readonly writer: string
  readonly count: number
  readonly cause: 'retention' | 'damage'
  readonly noticedAt: number
}

/** @returns undefined if the line is damaged. */
export function readEntryLine(line: string): SavedEntry | undefined {
  const { id, writer, writtenAt, savedAt, ageMs, isRevoked, value } = fieldsOf<SavedEntry>(line)
  if (typeof id !== 'string' || typeof writer !== 'string' || typeof writtenAt !== 'number')
    return undefined
  const time = savedAt === undefined || ageMs === undefined ? writtenAt : savedAt - ageMs
  return Math.max(Math.abs(time), Math.abs(writtenAt)) < TIME_MAX
    ? { time, id, writer, writtenAt, savedAt, ageMs, isRevoked, value }
    : undefined
}

/** @returns undefined if the line is damaged. */
export function readGapLine(line: string): SavedGap | undefined {
  const { writer, count, cause, noticedAt } = fieldsOf<SavedGap>(line)
  if (typeof writer !== 'string' || typeof count !== 'number' || typeof noticedAt !== 'number')
    return undefined
  return { writer, count, cause: cause === 'damage' ? cause : 'retention', noticedAt }
}

/** How far the writer's clock was ahead of the logger's. 0 if they agree, or if that is unknown. */
export function clockOffsetOf({ time, writtenAt, savedAt = time, ageMs = 0 }: EntryHead): number {
  const offsetMs = writtenAt - Math.min(time, savedAt)
  return Math.abs(offsetMs) > TOLERANCE_MS + DRIFT * ageMs ? offsetMs : 0
}

/** Empty if the line is no JSON. */
export function fieldsOf<Line>(line: string): Partial<Line> {
  try {
    return JSON.parse(line) ?? {}
  } catch {
    return {}
  }
}
