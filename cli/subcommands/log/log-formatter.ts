// Describes log records for people: in columns, with a colour for each node, and with missing
// records and wrong clocks.

import { withoutMiddle } from '../../../protocol/log/log.ts'
import { BoundedCache } from '../../../src/base/bounded-cache.ts'
import { sanitize } from '../../../src/base/wording.ts'
import type { LogLine, LogLineNode } from '../../../src/index.ts'
import { uncoloured } from '../../../src/json-lines/strip-ansi.ts'
import { ColumnFormatter } from '../../terminal/column-formatter.ts'
import { formatPreciseDuration } from '../../terminal/durations.ts'
import { fill } from '../../terminal/table.ts'
import { splitStacks } from './stack-traces.ts'
import type { ShownLine } from './unknown-gaps.ts'

/**
 * Smaller clock offsets are not shown, because the estimate includes network delay, and protocol
 * version 1 has only whole seconds.
 */
const OFFSET_MIN_MS = 50
const OFFSET_V1_MIN_MS = 2_000
const LEVEL_WIDTH = 7
const EVENT_WIDTH = 7
const NAME_LENGTH_MAX = 40
const DETAIL_LENGTH_MAX = 1_000
/** How many nodes are remembered. */
const NODES_MAX = 16_384
/** ANSI colour codes: red and yellow. */
const COLOURS: Readonly<Record<string, number>> = { error: 31, warning: 33 }

/** Describes log records. */
export class LogFormatter {
  readonly #columns: ColumnFormatter
  /** The names of nodes by their id, and the ids by name. */
  readonly #names = new BoundedCache<string, string>(NODES_MAX)
  readonly #owners = new BoundedCache<string, string>(NODES_MAX)
  /** The clock offset that was last shown for each node. */
  readonly #offsets = new BoundedCache<string, number>(NODES_MAX)

  constructor(options: { readonly dated?: boolean } = {}) {
    this.#columns = new ColumnFormatter(options)
  }

  /** Describes a record in one or more lines. */
  describe(line: ShownLine): string {
    const id = idOf(line.node)
    const name = this.nameOf(line.node)
    const { time } = line

    switch (line.event) {
      case 'record': {
        const clock = this.#clockOf(id, line)
        const { record, stacks } = splitStacks(uncoloured(line.record))
        const first = this.#columns.row({ id, name }, this.#whatOf(record), time)
        const row = [first, ...stacks].join('\n')
        return clock === undefined
          ? row
          : `${this.notice(`${sanitize(name)}: ${clock}`, time)}\n${row}`
      }

      case 'gap': {
        if (line.count === null)
          return this.notice(`${sanitize(name)}: an unknown number of records is missing`, time)
        const { count, level, sequence } = line
        const what = count === 1 ? 'one record is' : `${count} records are`
        return this.notice(
          `${sanitize(name)}: ${what} missing (${sanitize(level)}, from number ${sequence} on)`,
          time,
        )
      }

      case 'restart':
        return this.notice(`${sanitize(name)}: it restarted`, time)
    }
  }

  /** Formats a status line, as opposed to a record. */
  notice(text: string, at: number): string {
    return this.#columns.notice(text, at)
  }

  /** The name of a node, with some digits if another one has the same name. */
  nameOf(node: LogLineNode): string {
    const id = idOf(node)
    const shown = sanitize(node.name, NAME_LENGTH_MAX)
    if (shown === '')
      return node.uuid === undefined ? `${id.slice(4, 8)}@${node.address}` : id.slice(0, 6)
    this.#names.set(id, shown)
    const owner = this.#owners.get(shown)
    this.#owners.set(shown, owner ?? id)
    return owner === undefined || owner === id ? shown : `${shown}#${id.slice(0, 6)}`
  }

  #whatOf({ level, event, peer, group, text, fields }: RecordLine['record']): string {
    const parts: string[] = []
    if (peer !== undefined) parts.push(this.#peerOf(peer))
    if (group !== undefined) parts.push(`[${sanitize(group)}]`)
    if (text !== '') parts.push(detailOf(text))
    for (const [key, value] of Object.entries(fields ?? {})) {
      parts.push(this.#columns.dim(detailOf(`${key}=${plain(value)}`)))
    }
    const colour = Object.hasOwn(COLOURS, level) ? COLOURS[level] : undefined
    const label = fill(sanitize(level), LEVEL_WIDTH)
    const shown = colour === undefined ? label : this.#columns.paint(colour, label)
    return `${shown}  ${fill(sanitize(event), EVENT_WIDTH)}  ${parts.join('  ')}`
  }

  #peerOf(peer: string | number): string {
    if (typeof peer === 'number') return peer.toString(16).padStart(4, '0')
    return this.#names.get(peer) ?? sanitize(peer.slice(0, 6))
  }

  /** A notice if the estimated error of a clock has changed. */
  #clockOf(id: string, { offsetMs, record }: RecordLine): string | undefined {
    const shownMs = this.#offsets.get(id) ?? 0
    const minMs = record.version === 1 ? OFFSET_V1_MIN_MS : OFFSET_MIN_MS
    if (Math.abs(offsetMs - shownMs) < minMs) return undefined
    this.#offsets.set(id, offsetMs)
    return clockOf(offsetMs) === clockOf(shownMs) ? undefined : clockOf(offsetMs)
  }
}

type RecordLine = Extract<LogLine, { event: 'record' }>

/**
 * Describes the error of a clock.
 * @param offsetMs how far the clock is behind.
 */
export function clockOf(offsetMs: number): string {
  if (Math.abs(offsetMs) < OFFSET_MIN_MS) return 'its clock is right'
  return `its clock is ${formatPreciseDuration(Math.abs(offsetMs))} ${offsetMs > 0 ? 'behind' : 'ahead'}`
}

/** The id of a node. It begins with hexadecimal digits. */
export function idOf({ uuid, hash = 0, address }: LogLineNode): string {
  return uuid ?? `${hash.toString(16).padStart(8, '0')}@${address}`
}

/** A long text keeps its end, where an error often has its cause. */
function detailOf(text: string): string {
  const whole = sanitize(text, Number.POSITIVE_INFINITY)
  return whole.length > DETAIL_LENGTH_MAX ? withoutMiddle(whole, DETAIL_LENGTH_MAX) : whole
}

function plain(value: unknown): string {
  return typeof value === 'string' && /^[^\s"]+$/.test(value) ? value : JSON.stringify(value)
}
