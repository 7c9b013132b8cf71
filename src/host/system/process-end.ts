// Notifies nodes of uncaught exceptions and of the end of the process, without changing what
// Node.js does about them.

import { writeSync } from 'node:fs'
import type { ProcessEnd } from '../host.ts'

type Callback = (end: ProcessEnd) => void

interface EndingProcess {
  /** Shared by all copies of Lyre, such as those that a development server loads at each edit. */
  [CALLBACKS]?: Set<WeakRef<Callback>>
  /** The last step of process.exit(). Node.js keeps it for packages that wrap it. */
  reallyExit?: (code: number) => unknown
}

const CALLBACKS = Symbol.for('lyre.endCallbacks')
/** What nodes do after the program's own listeners of `exit`. */
const lastSteps: ((code: number) => void)[] = []
const collected = new FinalizationRegistry<WeakRef<Callback>>((gone) => callbacks().delete(gone))

/** See `Host.watchEnd()`. */
export function watchEnd(callback: Callback): void {
  const reference = new WeakRef(callback)
  callbacks().add(reference)
  collected.register(callback, reference)
}

/** The first call adds the listeners of the process. */
function callbacks(): Set<WeakRef<Callback>> {
  const own = process as EndingProcess
  if (own[CALLBACKS] === undefined) {
    own[CALLBACKS] = new Set()
    process.on('uncaughtExceptionMonitor', handleException)
    // An earlier listener could end the process before this one runs.
    process.prependListener('exit', handleExit)
  }
  return own[CALLBACKS]
}

/** A crash does not call reallyExit(). But it emits `exit` next, so a new listener is the last. */
function handleException(error: unknown): void {
  process.off('exit', handleFailedExit).on('exit', handleFailedExit)
  notify({ type: 'exception', error })
}

/** The program may also have survived the exception, so reallyExit() may still follow. */
function handleFailedExit(code: number): void {
  if (code !== 0) for (const step of lastSteps) ignoreError(() => step(code))
}

/** No listener can make sure that it is the last one, so the last steps wrap reallyExit(). */
function handleExit(code: number): void {
  notify({ type: 'exit', code, print, afterHandlers: (step) => lastSteps.push(step) })

  const own = process as EndingProcess
  const { reallyExit } = own
  if (reallyExit === undefined || lastSteps.length === 0) return
  own.reallyExit = (finalCode) => {
    for (const step of lastSteps.splice(0)) ignoreError(() => step(Number(finalCode)))
    return reallyExit.call(own, finalCode)
  }
}

/** Bypasses `console` and `process.stderr`, which a program may have given to a slow logger. */
function print(line: string): void {
  ignoreError(() => writeSync(2, `${line}\n`))
}

function notify(end: ProcessEnd): void {
  for (const reference of [...callbacks()]) ignoreError(() => reference.deref()?.(end))
}

function ignoreError(step: () => void): void {
  try {
    step()
  } catch {
    // It would hide the error that is ending the process, or change the exit code.
  }
}
