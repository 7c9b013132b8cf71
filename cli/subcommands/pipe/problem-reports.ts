// The problems that a program behind `lyre pipe` reports.
// The format is documented in docs/reference/pipe.md.

import { DURATION, TEXT, TRUE } from '../../../json/command-schemas.ts'
import type { JsonLine } from '../../../json/json.ts'
import type { Lyre, ReportOptions } from '../../../src/index.ts'

/** The commands about problems. */
export const PROBLEM_COMMANDS = {
  report: {
    needed: { report: TEXT },
    optional: { text: TEXT, subject: TEXT, severity: TEXT, afterMs: DURATION },
  },
  problems: { needed: { problems: TRUE } },
}

/** Begins or changes a problem. Without a text, it ends. @throws UsageError if a field is wrong. */
export function report(lyre: Lyre, { report: code, text, ...options }: JsonLine): void {
  // To end a problem, report it again and end that report: it replaces the one with the same code and subject.
  const end = lyre.report(code as string, (text ?? '') as string, options as ReportOptions)
  if (text === undefined) end()
}
