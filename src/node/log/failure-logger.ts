// Logs what handlers and rounds throw. Repeats of an error are counted, so that a loop which fails
// each time does not push other records out of the log.

import { withoutMachinery } from '../../../protocol/base/machinery.ts'
import type { Failure } from '../warnings/log-failure.ts'
import { messageOf } from './log-arguments.ts'
import type { Recorder } from './recorder.ts'

/** How often the repeats of an error are logged as a count. */
const COUNT_MS = 60_000
const KNOWN_MAX = 256

interface Known extends Pick<Failure, 'code' | 'text'> {
  repeatCount: number
  countAt: number
}

export class FailureLogger {
  readonly #recorder: Recorder
  /** Oldest first. */
  readonly #known = new Map<string, Known>()

  constructor(recorder: Recorder) {
    this.#recorder = recorder
  }

  handleFailure({ code, subject, itemId, text, error }: Failure, now: number): void {
    if (!this.#recorder.isWanted('error', 'warning')) return
    const key = `${code} ${subject} ${itemId} ${identityOf(error)}`
    const known = this.#known.get(key)
    if (known !== undefined) {
      known.repeatCount++
      return
    }

    const [oldest] = this.#known
    if (oldest !== undefined && this.#known.size >= KNOWN_MAX) {
      this.#logRepeats(oldest[1])
      this.#known.delete(oldest[0])
    }
    this.#known.set(key, { code, text, repeatCount: 0, countAt: now + COUNT_MS })
    const fields = { code, error: withoutMachinery(error) }
    this.#recorder.record('error', 'warning', { text, fields })
  }

  /** Logs the counts that are due, and forgets the errors that have not come again. */
  handleTimeout(now: number): void {
    for (const [key, known] of this.#known) {
      if (now < known.countAt) continue
      if (known.repeatCount === 0) this.#known.delete(key)
      this.#logRepeats(known)
      known.countAt = now + COUNT_MS
    }
  }

  /** Logs all counts, because the node is about to leave. */
  flush(): void {
    for (const known of this.#known.values()) this.#logRepeats(known)
    this.#known.clear()
  }

  #logRepeats(known: Known): void {
    const { code, text, repeatCount } = known
    if (repeatCount === 0) return
    known.repeatCount = 0
    const fields = { code, repeatCount }
    this.#recorder.record('error', 'warning', {
      text: `${repeatCount} more times: ${text}`,
      fields,
    })
  }
}

/** The message, the cause, and the line that has thrown. The rest of a stack varies with timing. */
function identityOf(error: unknown): string {
  try {
    const { stack, cause, message } = Object(error) as Partial<Error>
    const [place] = /^\s+at .*/m.exec(stack ?? '') ?? []
    const words = message === undefined ? JSON.stringify(error) : messageOf(error)
    return `${words} ${place} ${messageOf(cause)}`.slice(0, 2_000)
  } catch {
    return messageOf(error)
  }
}
