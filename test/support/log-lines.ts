/** Log lines as a collector emits them. */

import type { LogLine, LogLineRecord } from '../../src/index.ts'
import { EPOCH, NODE } from './log.ts'

type RecordLine = Extract<LogLine, { event: 'record' }>

/**
 * A record with this sequence. Its time is that many milliseconds after EPOCH, and its text is the
 * sequence.
 */
export function recordLine(
  sequence: number,
  record: Partial<LogLineRecord> = {},
  rest: Partial<Omit<RecordLine, 'event' | 'record'>> = {},
): RecordLine {
  const time = EPOCH + sequence
  const node = { uuid: NODE, name: 'kitchen', address: '127.0.0.1' }
  const head = { version: 2, level: 'info', event: 'text', time, epoch: EPOCH, sequence } as const
  const whole = { ...head, text: String(sequence), ...record }
  return { event: 'record', time, offsetMs: 0, node, ...rest, record: whole }
}

/** A gap of the node and level of recordLine(), at the time of its first number. */
export function gapLine(sequence: number, count: number): LogLine {
  const { time, node } = recordLine(sequence)
  return { event: 'gap', time, node, level: 'info', epoch: EPOCH, sequence, count }
}
