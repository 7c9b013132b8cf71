// Corrects the times of entries that a logger has saved before its clock was set.
// Spec: storage.md, section 10.

import { QUARTER_MS, type TimeRange } from './archive-coverage.ts'
import { clockOffsetOf, type EntryHead, fieldsOf, TOLERANCE_MS } from './archive-lines.ts'

/** A jump of the logger's clock. Its times are those of the clock before the jump. */
export interface ClockJump {
  /** When the machine booted. */
  readonly since: number
  /** When the logger noticed the jump. */
  readonly until: number
  readonly byMs: number
  /** The number of the file that the logger was writing. */
  readonly file: number
  /** How many entries the logger has saved before it that the jump does not correct. */
  readonly doubtCount: number
}

/** @returns undefined if the line is damaged. */
export function readJumpLine(line: string): ClockJump | undefined {
  const { since, until, byMs, file, doubtCount = 0 } = fieldsOf<ClockJump>(line)
  const jump = { since, until, byMs, file, doubtCount }
  return Object.values(jump).every(Number.isFinite) ? (jump as ClockJump) : undefined
}

/**
 * The entry with the times of the later clock, if only that agrees with the writer's.
 * @param jumps those after the entry's file began, in their order.
 */
export function corrected<Entry extends EntryHead>(
  entry: Entry,
  jumps: readonly ClockJump[],
): Entry {
  if (jumps.length === 0 || entry.savedAt === undefined || clockOffsetOf(entry) === 0) return entry

  let { savedAt } = entry
  for (const jump of jumps) {
    if (!isBefore(savedAt, jump, TOLERANCE_MS)) continue
    savedAt += jump.byMs
    const time = entry.ageMs === undefined ? entry.time : savedAt - entry.ageMs
    const moved = { ...entry, time, savedAt }
    if (clockOffsetOf(moved) === 0) return moved
  }
  return entry
}

/** Whether corrected() can change an entry of the bundle with this sample. */
export function mayBeCorrected(sample: EntryHead, jumps: readonly ClockJump[]): boolean {
  const { savedAt = Number.NaN } = sample
  const slackMs = TOLERANCE_MS + QUARTER_MS
  return clockOffsetOf(sample) !== 0 && jumps.some((jump) => isBefore(savedAt, jump, slackMs))
}

/**
 * The jumps that have left entries with a doubtful time, which lie in the range or may belong
 * there. Their `byMs` includes the later jumps of the same boot, so a clock that was set back is no
 * doubt.
 */
export function doubtfulJumps(jumps: readonly ClockJump[], range: TimeRange): ClockJump[] {
  return jumps.flatMap((jump, index) => {
    let { byMs } = jump
    for (const later of jumps.slice(index + 1)) {
      if (Math.abs(later.since - jump.since - byMs) > TOLERANCE_MS) break
      byMs += later.byMs
    }
    const isNear = [0, byMs].some(
      (ms) => jump.since + ms < range.until && jump.until + ms >= range.since,
    )
    return jump.doubtCount > 0 && Math.abs(byMs) > TOLERANCE_MS && isNear ? { ...jump, byMs } : []
  })
}

/** Whether a range lacks doubtful entries of a jump that belong into it by the later clock. */
export function leavesOut(range: TimeRange, { since, until, byMs }: ClockJump): boolean {
  const mayBelong = since + byMs < range.until && until + byMs >= range.since
  return mayBelong && !(since >= range.since && until < range.until)
}

function isBefore(savedAt: number, { since, until }: ClockJump, slackMs: number): boolean {
  return savedAt >= since - slackMs && savedAt <= until + slackMs
}
