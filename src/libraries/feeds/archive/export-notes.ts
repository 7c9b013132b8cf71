// Says in words what an export covers and lacks, and where two clocks disagree.

import { type ClockJump, leavesOut } from '../../../../protocol/feeds/archive-clock.ts'
import type { TimeRange } from '../../../../protocol/feeds/archive-coverage.ts'
import type { ArchiveGap } from '../../../../protocol/feeds/archive-gaps.ts'
import { FIELDS_MAX } from '../../../../protocol/feeds/archive-summary.ts'
import type { TimeFormat } from '../../kit.ts'
import type { ExportCoverage, ExportDoubt } from '../types.ts'
import type { ClockMismatch, ExportPart } from './export-parts.ts'
import { fileNameOf } from './folder.ts'

const CAUSES: ReadonlyMap<string, string> = new Map([
  ['retention', 'its feed has deleted them before the logger came'],
  ['damage', 'its disk has lost them'],
  [
    'unsaved',
    'they have not arrived yet, the logger has skipped them, or their lines were removed',
  ],
])
const REFUSED = 'the logger has refused them: compare them with its schema'
const UNITS = [
  ['days', 86_400_000],
  ['hours', 3_600_000],
  ['minutes', 60_000],
] as const

export function describeGap(
  { cause, isRefused, writer, count = 0, files, since, until }: ArchiveGap,
  times: TimeFormat,
): string {
  const bounds = [
    ...(since === undefined ? [] : [` after ${times.format(since)}`]),
    ...(until === undefined ? [] : [` before ${times.format(until)}`]),
  ].join(' and')
  if (cause === 'pending') {
    return writer === undefined
      ? `the logger is not saving, so the archive lacks entries${bounds}: see lyre status`
      : `the logger has not yet saved the entries of ${writer}${bounds}: try again later`
  }
  if (files === undefined) {
    const reason = isRefused ? REFUSED : CAUSES.get(cause)
    return `the archive lacks ${entriesOf(count)} of ${writer}${bounds}, because ${reason}`
  }

  const first = fileNameOf(files.first)
  const names =
    files.first === files.last ? `${first} is` : `${first} to ${fileNameOf(files.last)} are`
  const state = cause === 'missing-file' ? 'missing or empty' : `damaged in ${count} of its lines`
  return `${names} ${state}, so the archive lacks entries${bounds}`
}

export function describeCoverage(
  { writer, count, firstAt, lastAt, silence, partialFields = [] }: Omit<ExportCoverage, 'text'>,
  times: TimeFormat,
): string {
  const brief = (time: number): string => times.format(time).slice(0, 16).replace('T', ' ')
  if (firstAt === undefined || lastAt === undefined)
    return `${writer}: no entry from ${brief(silence.since)} to ${brief(silence.until)}`
  const longest = `${durationOf(silence.until - silence.since)} from ${brief(silence.since)}`
  const partial = partialFields.length > 0 ? `; ${describePartialFields(partialFields)}` : ''
  return `${writer}: ${entriesOf(count)} from ${brief(firstAt)} to ${brief(lastAt)}, longest silence ${longest}${partial}`
}

export function describePartialFields(
  fields: NonNullable<ExportCoverage['partialFields']>,
): string {
  return fields.map(({ name, count }) => `only ${count} with a number in ${name}`).join(', ')
}

/** The warning in a part, if it has one. */
export function warningOf(
  { mismatch, jump, refused, hasMoreFields, unaged, edge, absent, invalid }: ExportPart,
  times: TimeFormat,
): string | undefined {
  if (mismatch) return describeMismatch(mismatch)
  if (invalid)
    return `this leaves out ${entriesOf(invalid.count)} of ${invalid.writer} that the logger's schema has refused: to get them, export with --invalid show, or invalid: 'show'`
  if (jump) return describeJump(jump, times)
  if (refused !== undefined)
    return `the archive lacks the entries of ${refused}, which wait until it has the right append: see lyre status`
  if (hasMoreFields)
    return `the values have over ${FIELDS_MAX} fields, and the summary leaves out the further ones: export the entries to get them`
  if (absent)
    return `${absent.writer} is offline, and its last saved entry is from ${times.format(absent.lastAt)}: later ones arrive when it returns`
  if (edge)
    return `this archive ${edge.side} at ${times.format(edge.at)}, so entries beyond that are in another folder, or were never saved`
  return (
    unaged &&
    `a reboot has hidden the age of ${entriesOf(unaged.count)} of ${unaged.writer}, which its clock dates outside this range. If that clock was wrong, they may belong here: widen the range to get them`
  )
}

/** Why the warning in a part means that the export may be incomplete. Undefined if it does not. */
export function doubtIn(
  { absent, unaged, jump }: ExportPart,
  range: TimeRange,
): Omit<ExportDoubt, 'text'> | undefined {
  if (absent && !absent.isSettled) return { cause: 'absent', writer: absent.writer }
  if (unaged) return { cause: 'misdated', writer: unaged.writer }
  return jump && leavesOut(range, jump) ? { cause: 'misdated', writer: undefined } : undefined
}

function describeJump({ until, byMs, doubtCount }: ClockJump, times: TimeFormat): string {
  const shift = durationOf(Math.abs(byMs))
  return `the logger's clock has jumped from ${times.format(until)} to ${times.format(until + byMs)}, so it has probably dated ${entriesOf(doubtCount)} before that ${shift} too ${byMs > 0 ? 'early' : 'late'}: widen the range to both times to get them`
}

function describeMismatch({
  writer,
  offsetMs,
  exportedCount,
  leftOutCount,
}: ClockMismatch): string {
  return [
    `the clock of ${writer} was up to ${durationOf(Math.abs(offsetMs))} ${offsetMs > 0 ? 'ahead of' : 'behind'} the logger's, and either may be the wrong one`,
    ...(exportedCount > 0
      ? [`That concerns ${entriesOf(exportedCount)} of this export: compare time with writtenAt`]
      : []),
    ...(leftOutCount > 0
      ? [
          `By the writer's clock, the range would have ${entriesOf(leftOutCount)} more: widen it to get them`,
        ]
      : []),
  ].join('. ')
}

function durationOf(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, each]) => ms >= 2 * each) ?? ['seconds', 1_000]
  const count = Math.round(ms / unitMs)
  return count === 1 ? '1 second' : `${count} ${unit}`
}

function entriesOf(count: number): string {
  return count === 1 ? '1 entry' : `${count} entries`
}
