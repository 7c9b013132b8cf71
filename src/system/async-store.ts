// A value that follows a function through its awaits and callbacks.

import { AsyncLocalStorage } from 'node:async_hooks'

/** On Node.js 20, its first run() makes all promises of the process a little slower. Creating it costs nothing. */
export function createAsyncStore<Value>(): {
  run<Result>(value: Value, act: () => Result): Result
  getStore(): Value | undefined
} {
  return new AsyncLocalStorage<Value>()
}
