// Derives a gap of unknown size from the record that the last run of a node ended without a stop.
// Spec: log.md 8.6.

import type { LogLine, LogLineNode } from '../../../src/index.ts'

/** Records of any level may be missing before `time`. */
type UnknownGap = {
  readonly event: 'gap'
  readonly time: number
  readonly node: LogLineNode
  readonly count: null
}

/** A saved line, or one that follows from it. */
export type ShownLine = LogLine | UnknownGap

/** A line, after the gap that it tells of. */
export function withUnknownGap(line: LogLine): ShownLine | ShownLine[] {
  if (line.event !== 'record') return line
  const { time, node, record } = line
  const { cutRun } = record.fields ?? {}
  const isCut = record.event === 'warning' && cutRun !== undefined
  return isCut ? [{ event: 'gap', time, node, count: null }, line] : line
}
