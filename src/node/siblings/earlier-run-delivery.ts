// Delivers the records of a run that has ended right after its start, before the program can end
// again. A visitor node does that, so that peers meet the program only when it is ready.
// Spec: log.md 8.5.

import { type LogLevel, VISITOR_SUFFIX } from '../../../protocol/log/log.ts'
import { type Headers, VISITOR_HEADER } from '../../../protocol/zre/zre.ts'
import type { LyreOptions } from '../options/options.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'

/** How long a start waits for collectors. */
export const REPORT_MS = 2_000

interface Visitor {
  logLevel: LogLevel | 'off'
  start(options: { readonly signal: AbortSignal }): Promise<void>
  stop(options: { readonly lingerMs: number; readonly signal: AbortSignal }): Promise<void>
  on(type: 'warning', handler: (warning: WarningEvent) => void): unknown
}

/** Whether a peer is such a visitor. It has the stable id of its program only for collectors. */
export function isDeliveryVisitor(peer: {
  readonly name: string
  readonly headers: Headers
}): boolean {
  return peer.name.endsWith(VISITOR_SUFFIX) && Object.hasOwn(peer.headers, VISITOR_HEADER)
}

/**
 * It never rejects, because the start that follows reports the same faults.
 * @param options those of the program's node, whose state folder has the records.
 * @param warn gets the warning of a program that ends even before this is done.
 */
export async function deliverEarlierRun(
  create: (options: LyreOptions) => Visitor,
  options: LyreOptions,
  warn: (warning: WarningEvent) => void,
  signal: AbortSignal,
): Promise<void> {
  let visitor: Visitor | undefined
  try {
    visitor = create(optionsOfDelivery(options))
    visitor.on('warning', (warning) => warning.code === 'log-unsent' && warn(warning))
    await visitor.start({ signal })
    await visitor.stop({ lingerMs: REPORT_MS, signal })
  } catch {
    // The records stay in the folder.
  }
  // Otherwise it would also log the end of the process.
  if (visitor) visitor.logLevel = 'off'
}

/** @param options those of the program's node, with its name. */
export function optionsOfDelivery(options: LyreOptions): LyreOptions {
  return {
    ...options,
    // With the name or the headers of the program, it would get the program's messages.
    name: `${options.name}${VISITOR_SUFFIX}`,
    headers: { [VISITOR_HEADER]: 'yes' },
    log: { ...options.log, level: 'error' },
    want: [],
    awaitInterface: false,
    isInternal: true,
    searchMs: 0,
  }
}
