// Classifies and explains fetch errors, for the publisher and for the receiver.
// Spec: files.md.

import { WireError } from '../../../protocol/base/errors.ts'
import type { FilesProblem } from '../../../protocol/files/files.ts'
import { UsageError } from '../kit.ts'
import { IncompleteFetchError, TooLargeError } from './errors.ts'

/** Why a fetch failed, as a code for the publisher. It reveals no paths of the receiver. */
export function problemOf(error: unknown): FilesProblem {
  if (error instanceof TooLargeError) return 'too-large'
  if (error instanceof IncompleteFetchError && error.cause) return problemOf(error.cause)
  if (error instanceof UsageError) return 'in-the-way'
  if (error instanceof WireError) return 'unsafe'
  const code = (error as { readonly code?: unknown } | undefined)?.code
  return code === 'EACCES' || code === 'EPERM' || code === 'EROFS' ? 'no-rights' : 'other'
}

/** Converts the error of a fetch into one with advice for the receiving user. */
export function explain(error: unknown, { name, to }: { name: string; to: string }): unknown {
  if (error instanceof UsageError) return error
  const problem = problemOf(error)
  if (problem !== 'no-rights' && problem !== 'unsafe') return error
  const { message } = error as Error
  const text =
    problem === 'unsafe'
      ? `${name} is refused, and nothing was written: ${message}`
      : `this user may not write into ${to}: change its permissions, or choose another folder (${message})`
  return new UsageError(text, { cause: error })
}
