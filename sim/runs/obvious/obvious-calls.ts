// The service that obvious programs serve and call.

import { CallError, defineService, serve, use } from '../../../src/libraries/services/index.ts'
import type { Lyre } from '../../../src/node/lyre.ts'
import type { CallLedger } from '../../checker/call-ledger.ts'
import type { SimulatedNode } from '../../world/history.ts'

interface Counter {
  count(number: number): void
}

const counter = defineService<Counter>('counter')

export function serveCounter(lyre: Lyre, node: SimulatedNode, ledger: CallLedger): void {
  serve(lyre, counter, { count: (number) => ledger.handleStart(node, number) })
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
