// The problems that a program reports itself.

import type { Problem } from '../../../protocol/status/status.ts'
import { checkNumber, checkType, shown } from '../../base/argument-checks.ts'
import { refuseUnknownOptions } from '../../base/unknown-options.ts'
import { UsageError } from '../../errors.ts'
import type { Problems } from '../warnings/problems.ts'

/** The options of `lyre.report()`. */
export interface ReportOptions {
  /** What the problem is about, if several things can have it. */
  readonly subject?: string | undefined
  /** `warning` does not make `lyre status` fail. Default: `problem`. */
  readonly severity?: Problem['severity'] | undefined
  /** The problem shows only if it has not ended after this time, in milliseconds. Default: 0. */
  readonly afterMs?: number | undefined
}

/** The arguments of `lyre.report()`. */
interface Report {
  readonly code: string
  readonly text: string
  readonly options: ReportOptions
}

/** See `Lyre.report()`. */
export function reportOwn(
  problems: Problems,
  owner: object,
  { code, text, options }: Report,
): () => void {
  if (typeof code !== 'string' || !/^[\da-z-]{1,100}$/.test(code)) {
    throw new UsageError(
      `the code of a problem has 1 to 100 lower-case letters, digits and -, not ${shown(code)}`,
    )
  }
  if (typeof text !== 'string') throw new UsageError('report() takes a code and a string')
  refuseUnknownOptions('report()', options, { subject: true, severity: true, afterMs: true })
  const { subject, severity = 'problem', afterMs = 0 } = options
  checkType('subject', subject, 'string')
  checkNumber('afterMs', afterMs, { min: 0 })
  if (severity !== 'problem' && severity !== 'warning') {
    throw new UsageError(`severity has to be problem or warning, not ${shown(severity)}`)
  }
  return problems.raise(owner, code, text, { subject, severity, afterMs })
}
