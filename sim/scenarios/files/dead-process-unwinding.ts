// The simulator throws errors to unwind the stack of a dead process. A program that catches each
// error and retries would never yield, and would keep the thread busy for ever.

import { currentExecutionContext, type ExecutionContext } from '../execution-context.ts'

/**
 * A dead process that has been thrown more errors than this is in a retry loop. Ordinary `finally`
 * blocks cause fewer.
 */
const THROWS_MAX = 100

const throwCounts = new WeakMap<ExecutionContext, number>()
let isCatchReplaced = false

/**
 * Creates the error that unwinds a dead process. After THROWS_MAX errors, its promise catch()
 * handlers are disabled to end the loop.
 */
export function unwindingError(executionContext: ExecutionContext): Error {
  const count = (throwCounts.get(executionContext) ?? 0) + 1
  throwCounts.set(executionContext, count)
  if (count > THROWS_MAX && !isCatchReplaced) replaceCatch()
  return new Error(`the process of ${executionContext.name} has ended`)
}

function replaceCatch(): void {
  isCatchReplaced = true
  const real = Promise.prototype.catch
  Promise.prototype.catch = function (this: Promise<never>, handler) {
    const isLooping =
      (throwCounts.get(currentExecutionContext() as ExecutionContext) ?? 0) > THROWS_MAX
    return Reflect.apply(real, this, [isLooping ? () => new Promise(() => {}) : handler])
  }
}
