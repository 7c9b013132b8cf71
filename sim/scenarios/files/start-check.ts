// Tracks whether a copy of a program file ever starts properly. A copy that never starts would pass
// every check vacuously.

import { describeError } from '../stack-traces.ts'

/** Each copy has to start a node or use a socket, unless its scenario says that it has none. */
export class StartCheck {
  /** Whether any process of the copy has started a node. */
  hasStarted = false
  /** Whether any process of the copy has used a socket. */
  hasUsedSocket = false
  #isDue: boolean
  /** Why a node did not start, if none has started since. */
  #startError: unknown
  /**
   * The node start error that ended the last process, if any. Another node of that process may have
   * started.
   */
  #fatal: unknown

  constructor(needsNode: boolean) {
    this.#isDue = needsNode
  }

  /** A node has started. */
  started(): void {
    this.hasStarted = true
    this.#isDue = false
    this.#startError = undefined
  }

  usedSocket(): void {
    this.hasUsedSocket = true
    this.#isDue = false
  }

  /** A process could not create or start its node, and no injected fault explains the error. */
  failed(startError: unknown): void {
    this.#startError = startError
  }

  /** A process has lived through its first second. */
  lasted(): void {
    this.#fatal = undefined
  }

  /**
   * A process has ended by itself.
   * @param startError why its node did not start, if that is the cause.
   */
  ended(startError: unknown): void {
    this.#fatal = startError
  }

  /** Describes why the copy has not started properly. Undefined if it has. */
  describeFailure(name: string): string | undefined {
    const startError = this.#fatal ?? this.#startError
    if (startError !== undefined)
      return `the node of ${name} could not start: ${describeError(startError)}`
    if (!this.#isDue) return undefined
    return (
      `${name} never started a node or a socket of lyre/zeromq. ` +
      'Give program() the `args`, `env` and `files` that it needs, or `node: false` if it has no node'
    )
  }
}
