// The service that obvious programs serve and call.

import { use } from '../../../src/libraries/services/client.ts'
import { CallError } from '../../../src/libraries/services/errors.ts'
import type { ContextStore } from '../../../src/libraries/services/handlers.ts'
import { startServing } from '../../../src/libraries/services/serve.ts'
import { defineService } from '../../../src/libraries/services/service.ts'
import type { Lyre } from '../../../src/node/lyre.ts'
import type { CallLedger } from '../../checker/call-ledger.ts'
import type { SimulatedNode } from '../../world/history.ts'

interface Counter {
  count(number: number): void
}

const counter = defineService<Counter>('counter')
/** The handler never asks for its context, whose store would need Node.js. */
const contexts: ContextStore = { getStore: () => undefined, run: (_, act) => act() }

export function serveCounter(lyre: Lyre, node: SimulatedNode, ledger: CallLedger): void {
  const handlers: Counter = { count: (number) => ledger.handleStart(node, number) }
  startServing(lyre, { service: counter, handlers, onError: undefined, contexts })
}

/** @returns a function that makes one call. */
export function useCounter(
  lyre: Lyre,
  node: SimulatedNode,
  ledger: CallLedger,
  timeoutMs: number,
): (isBesideSleep: boolean) => Promise<void> {
  const remote = use(lyre, counter, { timeoutMs })
  return async (isBesideSleep) => {
    const call = ledger.addCall(node, timeoutMs, isBesideSleep)
    try {
      await remote.count(call.number)
    } catch (error) {
      const isExit = error instanceof CallError && error.code === 'exit'
      if (isExit && error.peer !== undefined) ledger.handleExit(call, error.peer.uuid)
    }
  }
}
