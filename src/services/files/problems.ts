// Tells the users of both sides why files do not arrive.
// Spec: files.md.

import { WireError } from '../../../protocol/base/errors.ts'
import type { FilesProblem } from '../../../protocol/files/files.ts'
import { UsageError } from '../../errors.ts'
import type { Lyre } from '../../node/lyre.ts'
import { TooLargeError } from './errors.ts'

/** A warning is not repeated within this time, and there are at most so many different ones. */
const QUIET_MS = 60_000
const WARNINGS_MAX = 256

const REASONS: Readonly<Record<FilesProblem, string>> = {
  other: 'see the message there',
  damaged: 'a piece from here arrived damaged, and is requested again',
  'too-large': 'it is larger than allowed there (bytesMax, --max)',
  'in-the-way': 'other files are in the way there',
  'no-rights': 'it may not write into its folder',
  unsafe: 'it takes the list of files for wrong or unsafe',
}

/** Why a fetch failed, for the publisher. Paths of the receiver stay with the receiver. */
export function problemOf(error: unknown): FilesProblem {
  if (error instanceof TooLargeError) return 'too-large'
  if (error instanceof UsageError) return 'in-the-way'
  if (error instanceof WireError) return 'unsafe'
  const code = (error as { readonly code?: unknown } | undefined)?.code
  return code === 'EACCES' || code === 'EPERM' || code === 'EROFS' ? 'no-rights' : 'other'
}

/** The error of a fetch in words for the user of the receiver. */
export function explain(error: unknown, { name, to }: { name: string; to: string }): unknown {
  const problem = problemOf(error)
  if (problem !== 'no-rights' && problem !== 'unsafe') return error
  const { message } = error as Error
  const text =
    problem === 'unsafe'
      ? `${name} is refused, and nothing was written: ${message}`
      : `this user may not write into ${to}: change its permissions, or choose another folder (${message})`
  return new UsageError(text, { cause: error })
}

/** The warnings of one node about files. */
export class FileWarnings {
  readonly #lyre: Lyre
  readonly #recent = new Set<string>()
  #forgetAt = 0

  constructor(lyre: Lyre) {
    this.#lyre = lyre
  }

  /** A peer reports a problem with an offer of this node. */
  handleProblem(peer: string, offer: string, problem: FilesProblem): void {
    this.warn(`${peer} has not got ${offer}: ${REASONS[problem]}`)
  }

  /** @param topic warnings with the same one count as repetitions. */
  warn(text: string, topic = text): void {
    const now = this.#lyre.clock.now()
    if (now >= this.#forgetAt) {
      this.#recent.clear()
      this.#forgetAt = now + QUIET_MS
    }
    if (this.#recent.has(topic) || this.#recent.size === WARNINGS_MAX) return
    this.#recent.add(topic)
    this.#lyre.emit('warning', { type: 'warning', code: 'offer-failed', text, causes: [] })
  }
}
