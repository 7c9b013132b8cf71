// Runs the stores of a collector in a thread of their own, where a slow disk blocks nothing else.

import type { MessagePort } from 'node:worker_threads'
import type { LogLine } from '../index.ts'
import { type Keeper, type StoreContext, type StoreSettings, Stores } from './stores.ts'

export interface StoreWorkerData {
  readonly storeSettings: StoreSettings
  readonly port: MessagePort
  /** How many tasks are done. The collector blocks on it when it has to wait. */
  readonly doneCount: Int32Array
}

export type StoreTask =
  | { readonly type: 'add'; readonly lines: readonly LogLine[] }
  | { readonly type: 'keep'; readonly present: readonly { readonly uuid: string }[] }
  | { readonly type: 'close' }

/** `done` follows the opening, and each task. */
export type StoreNews =
  | { readonly type: 'done'; readonly isIncomplete: boolean }
  | { readonly type: 'keeps'; readonly keeps: boolean }
  | { readonly type: 'refused' | 'printError' | 'warn'; readonly text: string }
  | {
      readonly type: 'report'
      readonly code: string
      readonly text: string
      readonly subject: string
    }
  | { readonly type: 'settle'; readonly subject: string }

/** Opens the stores, and works until the task `close`. */
export function serveStores({ storeSettings, port, doneCount }: StoreWorkerData): void {
  const post = (news: StoreNews): void => port.postMessage(news)
  let present: readonly { readonly uuid: string }[] = []
  let keeps = true
  const keeper: Keeper = {
    get keeps(): boolean {
      return keeps
    },
    set keeps(value: boolean) {
      keeps = value
      post({ type: 'keeps', keeps })
    },
    lyre: {
      peers: () => present,
      report(code, text, { subject }) {
        post({ type: 'report', code, text, subject })
        return () => post({ type: 'settle', subject })
      },
    },
  }

  let stores: Stores
  try {
    stores = new Stores(storeSettings, keeper, contextOf(post))
  } catch (error) {
    post({ type: 'refused', text: (error as Error).message })
    return
  }
  post({ type: 'done', isIncomplete: false })

  let hasThrown = false
  port.on('message', (task: StoreTask) => {
    try {
      if (task.type === 'add') stores.add(task.lines)
      else if (task.type === 'close') stores.close()
      else {
        present = task.present
        stores.keep()
      }
    } catch (error) {
      // The collector may be blocked, and would then never hear that this thread has died.
      hasThrown = true
      keeper.keeps = false
      post({ type: 'printError', text: `cannot save: ${(error as Error).message}` })
    }
    post({ type: 'done', isIncomplete: hasThrown || stores.isIncomplete })
    Atomics.add(doneCount, 0, 1)
    Atomics.notify(doneCount, 0)
  })
}

function contextOf(post: (news: StoreNews) => void): StoreContext {
  return {
    network: {
      get now(): number {
        return performance.now()
      },
      schedule(ms, callback) {
        const timer = setTimeout(callback, ms)
        return () => clearTimeout(timer)
      },
    },
    printError: (text) => post({ type: 'printError', text }),
    warn: (text) => post({ type: 'warn', text }),
  }
}
