// Draws ZRE messages as a sequence diagram of text, with a column for each node and an arrow in a
// line for each message. Messages of nodes for which there is no column are described in words.

import { BoundedCache } from '../../../src/base/bounded-cache.ts'
import { isShownAs } from '../../../src/base/peer-words.ts'
import { sanitize } from '../../../src/base/wording.ts'
import { fill } from '../../terminal/table.ts'
import { textWidth } from '../../terminal/text-width.ts'
import type { Captured } from './capture.ts'

type Message = Extract<Captured, { readonly type: 'message' }>

/** The largest number of columns, and their width. */
const COLUMNS_MAX = 5
const COLUMN_WIDTH = 16
const NAME_WIDTH = COLUMN_WIDTH - 2
const TEXT_LENGTH_MAX = 60
const NAMES_MAX = 10_000

/** The flags that filter messages. */
export interface Choice {
  /**
   * One or two names, uuids or beginnings of uuids. With two, only messages between them are shown.
   */
  readonly peer?: readonly string[]
  readonly group?: readonly string[]
}

/** The names of nodes, from their messages. */
export class Participants {
  readonly #names = new BoundedCache<string, string>(NAMES_MAX)

  /** Learns names. Call it for all messages, also for those that are not shown. */
  learn(line: Captured): void {
    if (line.type !== 'message' || line.name === undefined) return
    const uuid = line.direction === 'out' ? line.node : line.peer
    if (uuid !== null) this.name(uuid, line.name)
  }

  name(uuid: string, name: string): void {
    this.#names.set(uuid, name)
  }

  nameOf(uuid: string | null): string {
    if (uuid === null) return '?'
    return sanitize(this.#names.get(uuid) || uuid.slice(0, 6), NAME_WIDTH)
  }

  /** Whether to show a line. */
  isChosen(line: Captured, { peer: who = [], group: where = [] }: Choice): boolean {
    const { node, peer } = line
    const isEnd = (uuid: string | null, call: string) =>
      uuid !== null &&
      (isShownAs({ name: this.#names.get(uuid) ?? uuid, uuid }, call) ||
        (call.length >= 4 && uuid.startsWith(call)))
    // Each word needs an end of its own, because the name of a machine also fits its programs.
    const fits = (ends: readonly (string | null)[]) =>
      [...new Set(who)].every((call, index) => isEnd(ends[index] ?? null, call))
    if (!fits([node, peer]) && !fits([peer, node])) return false
    if (where.length === 0) return true
    return line.type === 'message' && line.group !== undefined && where.includes(line.group)
  }
}

/** The outcome of a message, from the records of the other node and from confirmations. */
export interface Delivery {
  readonly confirmed?: boolean
  /** How long the message took to arrive, or null if it was lost. */
  readonly tookMs?: number | null
}

/** Draws the lines of a capture. */
export class Diagram {
  readonly #participants: Participants
  readonly #columns: string[] = []
  #head = ''

  constructor(participants: Participants) {
    this.#participants = participants
  }

  /** Draws a message. If a column is new, a line with all names comes first. */
  draw(line: Captured, delivery: Delivery = {}): string[] {
    const isOut = line.type !== 'message' || line.direction === 'out'
    const [from, to] = isOut ? [line.node, line.peer] : [line.peer, line.node]
    this.#enter(from)
    this.#enter(to)
    const about = line.type === 'message' ? messageText(line, delivery) : otherText(line)
    const arrow = line.type === 'message' ? '-' : '.'
    const lifelines = this.#lifelines({ from, to, arrow })
    const isDrawn = this.#columnOf(from) >= 0 && this.#columnOf(to) >= 0
    const who = isDrawn
      ? ''
      : `${this.#participants.nameOf(from)} -> ${this.#participants.nameOf(to)}: `
    const drawn = `${clockOf(line.time)} ${lifelines}  ${who}${about}`.trimEnd()
    const head = this.#columns.map((uuid) => centred(this.#participants.nameOf(uuid))).join('')
    if (head === this.#head) return [drawn]
    this.#head = head
    return [`${' '.repeat(clockOf(0).length + 1)}${head}`.trimEnd(), drawn]
  }

  #enter(uuid: string | null): void {
    if (uuid === null || this.#columns.includes(uuid)) return
    if (this.#columns.length < COLUMNS_MAX) this.#columns.push(uuid)
  }

  #columnOf(uuid: string | null): number {
    return uuid === null ? -1 : this.#columns.indexOf(uuid)
  }

  #lifelines(of: {
    readonly from: string | null
    readonly to: string | null
    readonly arrow: string
  }): string {
    const cells = [...' '.repeat(COLUMN_WIDTH * this.#columns.length)]
    const middle = (column: number) => column * COLUMN_WIDTH + COLUMN_WIDTH / 2
    for (const column of this.#columns.keys()) cells[middle(column)] = '|'
    const from = this.#columnOf(of.from)
    const to = this.#columnOf(of.to)
    if (from >= 0 && to >= 0 && from !== to) {
      const left = middle(Math.min(from, to)) + 1
      const right = middle(Math.max(from, to)) - 1
      cells.fill(of.arrow, left, right + 1)
      if (from < to) cells[right] = '>'
      else cells[left] = '<'
    }
    return cells.join('')
  }
}

function messageText(line: Message, { confirmed, tookMs }: Delivery): string {
  const { command, sequence, group, bytes, frames, connection, name, content } = line
  const parts = [`${command} #${sequence}`]
  if (group !== undefined) parts.push(`[${sanitize(group)}]`)
  parts.push(`${bytes} bytes`)
  if (frames.length > 1) parts.push(`${frames.length} frames`)
  parts.push(`c${connection}`)
  if (tookMs === null) parts.push('never came')
  else if (tookMs !== undefined) parts.push(`${tookMs.toFixed(1)} ms`)
  if (confirmed !== undefined) parts.push(confirmed ? 'confirmed' : 'unconfirmed')
  if (command === 'hello') parts.push(`as ${sanitize(name ?? '', NAME_WIDTH)}`)
  if (content !== undefined && content.length > 0) {
    const body = content.map((frame) => (typeof frame === 'string' ? frame : '(bytes)')).join(' | ')
    parts.push(`"${sanitize(body, TEXT_LENGTH_MAX)}"`)
  }
  return parts.join('  ')
}

function otherText(line: Exclude<Captured, { readonly type: 'message' }>): string {
  if (line.type === 'confirmed') {
    return `confirmed up to #${line.sequence}  c${line.connection}`
  }
  const reason = line.reason === null ? '' : `  ${sanitize(line.reason, TEXT_LENGTH_MAX)}`
  return `link ${line.change}  c${line.connection}${reason}`
}

/** Centres a name in its column. */
function centred(name: string): string {
  const before = Math.max(0, COLUMN_WIDTH / 2 - Math.floor(textWidth(name) / 2))
  return fill(`${' '.repeat(before)}${name}`, COLUMN_WIDTH)
}

function clockOf(time: number): string {
  const at = new Date(time)
  const part = (value: number, digits = 2) => String(value).padStart(digits, '0')
  const clock = [at.getHours(), at.getMinutes(), at.getSeconds()].map((value) => part(value))
  return `${clock.join(':')}.${part(at.getMilliseconds(), 3)}`
}
