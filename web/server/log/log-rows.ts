// Converts the lines from watchLogs() into rows for the Log view.

import type { LogLine, LogLineRecord } from '../../../src/index.ts'
import { uncoloured } from '../../../src/json-lines/strip-ansi.ts'
import { LEVELS, type LogPlace, type LogRow } from '../../shared/log.ts'

/** Looks up a peer's name. Undefined if the peer is unknown. */
type NameOf = (uuid: string) => string | undefined

/** The row of a line. */
export function rowOf(line: LogLine, { at, id }: LogPlace, nameOf: NameOf): LogRow {
  const { name: node, address } = line.node
  const row = (level: LogRow['level'], event: string, text: string, fields = ''): LogRow => {
    const behindSeconds = line.event === 'record' ? Math.trunc(line.offsetMs / 1_000) : 0
    return { at, id, node, address, level, event, text, fields, behindSeconds }
  }
  if (line.event === 'restart') return row('restart', 'restart', 'The node has started again')
  if (line.event === 'gap') {
    const { count, level } = line
    const text = `${count} ${level} ${count === 1 ? 'record is' : 'records are'} missing`
    return row(levelOf(level), 'gap', text)
  }
  const record = uncoloured(line.record)
  return row(levelOf(record.level), record.event, record.text, fieldsOf(record, nameOf))
}

function levelOf(name: string): LogRow['level'] {
  return LEVELS.find((level) => level === name) ?? 'debug'
}

function fieldsOf({ peer, group, fields }: LogLineRecord, nameOf: NameOf): string {
  if (peer === undefined && group === undefined && fields === undefined) return ''
  return JSON.stringify({ peer: peer && (nameOf(String(peer)) ?? peer), group, ...fields })
}
