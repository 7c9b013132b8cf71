// Why a version has failed its trial: a text for people, and the output of programs as fields.

/** The content of a reason that quotes the output of programs. */
export interface ReasonParts {
  /** The reason without that output. */
  readonly summary: string
  /** The last lines of the failed version, and then those of its rollback if that failed too. */
  readonly outputs: readonly (readonly string[])[]
}

export interface TrialFailure {
  readonly reason: string
  /** Set if `reason` quotes the output of programs. */
  readonly reasonParts?: ReasonParts | undefined
}

/** A trial has failed, and the message quotes the output of its program. */
export class OutputError extends Error {
  readonly reasonParts: ReasonParts

  constructor(message: string, reasonParts: ReasonParts) {
    super(message)
    this.reasonParts = reasonParts
  }
}

/** Joins failures and the words between them into one failure. */
export function joinFailures(...pieces: readonly (TrialFailure | string)[]): TrialFailure {
  const failures = pieces.map(
    (one): TrialFailure => (typeof one === 'string' ? { reason: one } : one),
  )
  const reason = failures.map((one) => one.reason).join('')
  const outputs = failures.flatMap((one) => one.reasonParts?.outputs ?? [])
  if (outputs.length === 0) return { reason }

  const summary = failures.map((one) => one.reasonParts?.summary ?? one.reason).join('')
  return { reason, reasonParts: { summary, outputs } }
}

/** @returns undefined if the parsed JSON has another shape. */
export function readReasonParts(json: unknown): ReasonParts | undefined {
  const { summary, outputs }: Record<string, unknown> = Object(json)
  const isValid = typeof summary === 'string' && Array.isArray(outputs) && outputs.every(isLines)
  return isValid ? { summary, outputs } : undefined
}

function isLines(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((line) => typeof line === 'string')
}
