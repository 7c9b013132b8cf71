// Whether a copy of a program file gets going, over all its starts. One that does not would pass each check in vain.

import { describeError } from '../stacks.ts'

/** What the processes of one copy have achieved. */
export class Progress {
  /** Why a node did not start, if none has started since. */
  #obstacle: unknown
  /** The error of a start that ended the last process. Another of its nodes may have started. */
  #fatal: unknown
  #hasWorked = false
  #hasEnded = false

  /** A process has used a node, a timer, a socket, its disk or a replacement. */
  worked(): void {
    this.#hasWorked = true
  }

  started(): void {
    this.#obstacle = undefined
  }

  /** A process has no node because of this error, and no fault excuses that. */
  failed(obstacle: unknown): void {
    this.#obstacle = obstacle
  }

  /** A process has lived through its first second. */
  lasted(): void {
    this.#fatal = undefined
  }

  /** A process has ended by itself. @param obstacle why its node did not start, if that is the cause. */
  ended(obstacle: unknown): void {
    this.#fatal = obstacle
    this.#hasEnded = true
  }

  /** Says why the copy has not got going. Undefined if it has. */
  describeLack(name: string): string | undefined {
    const obstacle = this.#fatal ?? this.#obstacle
    if (obstacle !== undefined)
      return `the node of ${name} could not start: ${describeError(obstacle)}`
    if (this.#hasWorked || !this.#hasEnded) return undefined
    return (
      `${name} ended at once at each start, and used no node, timer, socket, file or replacement. ` +
      'Give program() the `args` and `env` that it needs'
    )
  }
}
