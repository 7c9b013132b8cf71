// Tells whether a debugger can attach to this process.

import { createRequire } from 'node:module'
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'

const KEY = 'lyre: is debugged'

/** Asks the inspector, because editors open it from a preloaded script, without any flag. */
export function isDebugged(): boolean {
  if (getEnvironmentData(KEY) === true) return true
  if (!process.features.inspector) return false
  return createRequire(process.execPath)('node:inspector').url() !== undefined
}

/** Call this before you start a thread, which cannot see the inspector of its process. */
export function shareDebugging(): void {
  setEnvironmentData(KEY, isDebugged())
}
