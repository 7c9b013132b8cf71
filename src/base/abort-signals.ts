// Shares one listener per AbortSignal among many waits, because adding a listener scans all
// existing ones, and Node.js warns above ten.

import type { NodeClock } from './node-clock.ts'

const callbacksOf = new WeakMap<AbortSignal, Set<() => void>>()

/**
 * Calls back on a future abort of the signal, but not if it is already aborted.
 * @returns a function that unsubscribes.
 */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): () => void {
  if (signal === undefined) return doNothing
  const callbacks = callbacksOf.get(signal) ?? new Set()
  if (callbacks.size === 0) {
    callbacksOf.set(signal, callbacks)
    signal.addEventListener('abort', handleAbort)
  }
  callbacks.add(callback)
  return () => {
    if (!callbacks.delete(callback) || callbacks.size > 0) return
    signal.removeEventListener('abort', handleAbort)
  }
}

/** Resolves after a time, or when the signal is aborted. */
export function pause(
  clock: Pick<NodeClock, 'schedule'>,
  ms: number,
  signal: AbortSignal,
): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      cancel()
      unlisten()
      resolve()
    }
    const cancel = clock.schedule(ms, end)
    const unlisten = onAbort(signal, end)
    if (signal.aborted) end()
  })
}

function handleAbort(this: AbortSignal): void {
  for (const callback of callbacksOf.get(this) ?? []) callback()
}

function doNothing(): void {}
