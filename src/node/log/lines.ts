// Collected logs as plain JSON, with the names of levels and events, and without empty fields.
// `lyre log --save` writes one such object a line.
// Spec: log.md 6.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import {
  type LogFields,
  type LogRecord,
  nameOfEvent,
  nameOfLevel,
  timeMsOf,
} from '../../../protocol/log/log.ts'
import type { CollectedEvent, LoggingNode } from '../../../protocol/log/log-collector.ts'

/** The node that sent a record. */
export interface LogLineNode {
  /** Missing if the node logs in version 1 of the format, which has a `hash` instead. */
  readonly uuid?: Uuid
  /** A hash of the endpoint, only in version 1. */
  readonly hash?: number
  /** The stable id of a node with a state folder, which is the same after each start. */
  readonly stableId?: string
  /** Empty if unknown. */
  readonly name: string
  /** The address from which the node connected. */
  readonly address: string
}

/** A log record. */
export interface LogLineRecord {
  readonly version: 1 | 2
  /** `error`, `warning`, `info` or `debug`; the number of an unknown level. */
  readonly level: string
  /** The name of the event, or the number of an unknown one. */
  readonly event: string
  /** Milliseconds since 1970, by the clock of the node. */
  readonly time: number
  /** When the node began to count its records; only in version 2. */
  readonly epoch?: number
  /** The number of this record, counted for each level separately; only in version 2. */
  readonly sequence?: number
  /** The peer that the record is about: its uuid, or in version 1 a hash of its endpoint. */
  readonly peer?: Uuid | number
  readonly group?: string
  readonly text: string
  readonly fields?: LogFields
}

/** An event of a collector. `time` is in milliseconds since 1970, by the clock of the collector. */
export type LogLine =
  | {
      readonly event: 'record'
      readonly time: number
      /**
       * The difference between `time` and `record.time`: about how far the clock of the node is
       * behind.
       */
      readonly offsetMs: number
      readonly node: LogLineNode
      readonly record: LogLineRecord
    }
  /**
   * `count` records of one level are missing, from `sequence` on. Those that arrive later still
   * become records.
   */
  | {
      readonly event: 'gap'
      readonly time: number
      readonly node: LogLineNode
      readonly level: string
      /**
       * Identifies the node's run from which records are missing. Absent in gaps that an earlier
       * Lyre has saved.
       */
      readonly epoch?: number
      readonly sequence: number
      readonly count: number
    }
  /**
   * The node has restarted its sequence numbers. Records from the end of its previous run may be
   * missing.
   */
  | {
      readonly event: 'restart'
      readonly time: number
      readonly node: LogLineNode
      readonly epoch: number
    }

/** Converts an event of the protocol to plain JSON. */
export function lineOf(collected: CollectedEvent): LogLine {
  const node = nodeOf(collected.node)
  const head = { time: collected.timeMs, node }
  switch (collected.type) {
    case 'record': {
      const { offsetMs, record } = collected
      return { event: 'record', time: head.time, offsetMs, node, record: recordOf(record) }
    }
    case 'gap': {
      const { level, epoch, sequence, count } = collected
      return { event: 'gap', ...head, level: nameOfLevel(level), epoch, sequence, count }
    }
    case 'restart':
      return { event: 'restart', ...head, epoch: collected.epoch }
  }
}

function nodeOf({ uuid, hash, stableId, name, address }: LoggingNode): LogLineNode {
  return {
    ...(uuid !== undefined && { uuid }),
    ...(hash !== undefined && { hash }),
    ...(stableId !== undefined && { stableId }),
    name,
    address,
  }
}

function recordOf(record: LogRecord): LogLineRecord {
  const { version, text } = record
  const level = nameOfLevel(record.level)
  const event = nameOfEvent(record.event)
  const head = { version, level, event, time: timeMsOf(record) }
  if (version === 1) return { ...head, ...(record.peer !== 0 && { peer: record.peer }), text }
  const { epoch, sequence, peer, group, fields } = record
  return {
    ...head,
    epoch,
    sequence,
    ...(peer !== undefined && { peer }),
    ...(group !== '' && { group }),
    text,
    ...(fields !== undefined && { fields }),
  }
}
