// The global `navigator` of a program file. It describes the same machine as node:os.

import { currentExecutionContext, type ExecutionContext } from '../execution-context.ts'
import { type Machine, REPLACE } from './process-interface.ts'

const MEMBERS: Readonly<Record<string, (machine: Machine) => unknown>> = {
  hardwareConcurrency: () => 1,
  platform: () => 'Linux arm64',
  language: () => 'en-US',
  languages: () => ['en-US'],
  // Refuse Web Locks, because the real ones would be shared by all machines and threads, and
  // outlive a crash.
  locks: (machine) => {
    const refuse = () => machine.refuse('uses navigator.locks', REPLACE)
    return { request: refuse, query: refuse }
  },
}

const machines = new WeakMap<ExecutionContext, Machine>()
let isInstalled = false

/** Makes `navigator` describe this machine while its code runs. Node.js 20 has no `navigator`. */
export function simulateNavigator(machine: Machine): void {
  machines.set(machine.executionContext, machine)
  if (isInstalled) return
  isInstalled = true
  const prototype: object = Reflect.get(globalThis, 'Navigator')?.prototype ?? {}
  for (const [key, read] of Object.entries(MEMBERS)) {
    const real = Object.getOwnPropertyDescriptor(prototype, key)?.get
    if (real === undefined) continue
    Object.defineProperty(prototype, key, {
      get() {
        const asking = machines.get(currentExecutionContext() as ExecutionContext)
        return asking === undefined ? real.call(this) : read(asking)
      },
    })
  }
}
