/** Received records as text, for comparison. */

import type { LogRecordV2 } from '../../protocol/log/log.ts'
import { nameOfEvent, nameOfLevel } from '../../protocol/log/log.ts'
import type { CollectedEvent } from '../../protocol/log/log-collector.ts'

/** The records of one node, as `info join GROUP text`. */
export function linesOf(events: readonly CollectedEvent[], node: string): string[] {
  return recordsOf(events)
    .filter((record) => record.node === node)
    .map(({ level, event, group, text }) =>
      [nameOfLevel(level), nameOfEvent(event), group, text].filter((word) => word !== '').join(' '),
    )
}

export function recordsOf(events: readonly CollectedEvent[]): LogRecordV2[] {
  return events.flatMap((event) =>
    event.type === 'record' && event.record.version === 2 ? [event.record] : [],
  )
}
