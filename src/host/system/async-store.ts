// Async-local storage: a value that follows a function through its awaits and callbacks.

import { AsyncLocalStorage } from 'node:async_hooks'
import type { AsyncStore } from '../host.ts'

/**
 * Creates an AsyncLocalStorage. That is free, but on Node.js 20 all promises of the process are
 * slower from run() until disable().
 */
export function createAsyncStore<Value>(): AsyncStore<Value> {
  return new AsyncLocalStorage<Value>()
}
