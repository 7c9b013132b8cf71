// A program that stops its node in `finally`, or by `await using`, dies of its error right after
// that stop. Its collectors would only see a clean stop, so a visitor brings them the error.
// Spec: log.md 8.

import type { ProcessEnd } from './host/host.ts'
import { systemHost } from './host/system/index.ts'
import { type LastRecord, visitAtExit } from './host/system/last-visit.ts'
import type { Lyre } from './node/lyre.ts'
import { INTERNALS } from './node/node-internals.ts'
import type { LyreOptions } from './node/options/options.ts'
import { optionsOfDelivery, REPORT_MS } from './node/siblings/earlier-run-delivery.ts'

/** A later crash has nothing to do with the node. Other cleanups of the program come between. */
const RELATED_MS = 10_000

/** The node of this process that has stopped last, if a collector was among its peers. */
let lastStop: { readonly options: LyreOptions; readonly at: number } | undefined
let crash: { readonly error: unknown } | undefined
let isWatching = false

export function reportCrashAfterStop(lyre: Lyre, options: LyreOptions): void {
  const { lifecycle, listeners, parts, settings } = INTERNALS.require(lyre).core
  if (settings.isInternal) return

  let hadCollector = false
  lifecycle.onStop('deliver', () => {
    hadCollector = parts.log.diagnostics().log.collectors.length > 0
    return undefined
  })
  lifecycle.onStop('end', () => {
    if (!hadCollector) return
    hadCollector = false
    lastStop = { options: { ...options, name: lyre.name }, at: systemHost.clock.now() }
    if (!isWatching) systemHost.watchEnd?.(handleEnd)
    isWatching = true
  })
  // A node that runs sends the crash itself.
  listeners.add('start', () => {
    lastStop = undefined
  })
}

function handleEnd(end: ProcessEnd): void {
  if (end.type === 'exception') {
    crash = end
    // The program may have an `uncaughtException` handler and keep running.
    systemHost.clock.defer(() => {
      crash = undefined
    })
  } else if (end.type === 'exit' && end.code !== 0) end.afterHandlers?.(deliver)
}

function deliver(): void {
  const stop = lastStop
  lastStop = undefined
  if (stop === undefined || crash === undefined || systemHost.clock.now() - stop.at > RELATED_MS)
    return

  const { trace: _, wire: __, networkKey, ...options } = optionsOfDelivery(stop.options)
  const isKeyObject = typeof networkKey === 'object'
  visitAtExit({
    options: isKeyObject ? options : { ...options, networkKey },
    keyText: isKeyObject ? networkKey.format() : undefined,
    // The stopped node has saved the record in its state folder, where the visitor finds it.
    record: options.state === undefined ? recordOf(crash.error) : undefined,
    lingerMs: REPORT_MS,
  })
}

function recordOf(thrown: unknown): LastRecord {
  const { name = 'Error', message = thrown, stack = '' } = Object(thrown)
  const error = { name: String(name), message: String(message), stack: String(stack) }
  return { text: `uncaught exception: ${error.message}`, error }
}
