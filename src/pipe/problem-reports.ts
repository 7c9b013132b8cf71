// The problems that a program behind `lyre pipe` reports.
// The format is documented in docs/reference/pipe.md.

import type { Lyre, ReportOptions } from '../index.ts'
import { DURATION, TEXT, TRUE } from '../json-lines/command-schemas.ts'
import type { JsonLine } from '../json-lines/event-lines.ts'

/** The commands about problems. */
export const PROBLEM_COMMANDS = {
  report: {
    needed: { report: TEXT },
    optional: { text: TEXT, subject: TEXT, severity: TEXT, afterMs: DURATION },
  },
  problems: { needed: { problems: TRUE } },
}

/**
 * Reports or updates a problem, or ends it if `text` is missing.
 * @throws UsageError if a field is invalid.
 */
export function report(lyre: Lyre, { report: code, text, ...options }: JsonLine): void {
  // To end a problem, report it again and end the new report, which has replaced the old one with
  // the same code and subject.
  const end = lyre.report(code as string, (text ?? '') as string, options as ReportOptions)
  if (text === undefined) end()
}
