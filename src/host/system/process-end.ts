// Notifies nodes of uncaught exceptions and of the end of the process, without changing what
// Node.js does about them.

import type { ProcessEnd } from '../host.ts'

type Callback = (end: ProcessEnd) => void

const callbacks = new Set<WeakRef<Callback>>()
const collected = new FinalizationRegistry<WeakRef<Callback>>((gone) => callbacks.delete(gone))
let isListening = false

/** See `Host.watchEnd()`. */
export function watchEnd(callback: Callback): void {
  const reference = new WeakRef(callback)
  callbacks.add(reference)
  collected.register(callback, reference)
  if (isListening) return
  isListening = true
  process.on('uncaughtExceptionMonitor', (error) => notify({ type: 'exception', error }))
  process.on('exit', (code) => notify({ type: 'exit', code }))
}

function notify(end: ProcessEnd): void {
  for (const reference of [...callbacks]) {
    try {
      reference.deref()?.(end)
    } catch {
      // Ignore a callback's error, because it would hide the error that is ending the process.
    }
  }
}
