// Whether a copy of a program file gets going, over all its starts. One that does not would pass each check in vain.

import { describeError } from '../stacks.ts'

/** Each copy has to start a node or use a socket, unless its scenario says that it has none. */
export class StartCheck {
  #isDue: boolean
  /** Why a node did not start, if none has started since. */
  #obstacle: unknown
  /** The error of a start that ended the last process. Another of its nodes may have started. */
  #fatal: unknown

  constructor(needsNode: boolean) {
    this.#isDue = needsNode
  }

  /** A node has started. */
  started(): void {
    this.#isDue = false
    this.#obstacle = undefined
  }

  usedSocket(): void {
    this.#isDue = false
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
  }

  /** Says why the copy has not got going. Undefined if it has. */
  describeLack(name: string): string | undefined {
    const obstacle = this.#fatal ?? this.#obstacle
    if (obstacle !== undefined)
      return `the node of ${name} could not start: ${describeError(obstacle)}`
    if (!this.#isDue) return undefined
    return (
      `${name} never started a node or a socket of lyre/zeromq. ` +
      'Give program() the `args`, `env` and `files` that it needs, or `node: false` if it has no node'
    )
  }
}
