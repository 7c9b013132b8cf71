// Async-local storage: a value that follows a function through its awaits and callbacks.

import { AsyncLocalStorage } from 'node:async_hooks'

/**
 * Creates an AsyncLocalStorage. That is free, but on Node.js 20 all promises of the process are
 * slower from run() until disable().
 */
export function createAsyncStore<Value>(): {
  run<Result>(value: Value, act: () => Result): Result
  getStore(): Value | undefined
  disable(): void
} {
  return new AsyncLocalStorage<Value>()
}
