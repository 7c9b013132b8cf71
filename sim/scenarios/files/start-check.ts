// Tracks whether a copy of a program file ever starts properly. One that does not would pass each check without testing anything.

import { describeError } from '../stacks.ts'

/** Each copy has to start a node or use a socket, unless its scenario says that it has none. */
export class StartCheck {
  #isDue: boolean
  /** Why a node did not start, if none has started since. */
  #obstacle: unknown
  /** The error with which a node failed to start, if that ended the last process. Another of its nodes may have started. */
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

  /** A process could not create or start its node, and no injected fault explains the error. */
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

  /** Describes why the copy has not started properly. Undefined if it has. */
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
