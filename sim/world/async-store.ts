// The async store of a simulated machine is the real one, because it does no I/O and needs no time.

import { AsyncLocalStorage } from 'node:async_hooks'
import type { AsyncStore } from '../../src/host/host.ts'

export function createAsyncStore<Value>(): AsyncStore<Value> {
  return new AsyncLocalStorage<Value>()
}
