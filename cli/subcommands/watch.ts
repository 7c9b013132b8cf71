// `lyre watch`: shows each event of the network in a line. Only members of a group get its
// messages, so it joins every group that a peer is in, or only those of --group.

import { readableContent } from '../../protocol/services/exact-shouts.ts'
import { sorted } from '../../src/base/sort-order.ts'
import { sanitize } from '../../src/base/wording.ts'
import { type Lyre, type LyreEvent, type OverrunEvent, type Trace, text } from '../../src/index.ts'
import { eventToJson } from '../../src/json-lines/event-lines.ts'
import {
  EventFormatter,
  headersOf,
  isInternal,
  showValue,
  warningLines,
  withoutLineEnd,
} from '../shared/event-formatter.ts'
import {
  type NodeSettings,
  withGroups,
  withHeaders,
  withJson,
  withMetrics,
  withName,
  withNetwork,
} from '../shared/flags.ts'
import { isChosen, type PeerFilterSettings, withPeerFilter } from '../shared/peer-flags.ts'
import type { ProcessIo } from '../shared/process-io.ts'
import type { Subcommand } from '../shared/subcommand.ts'
import { OWN_WARNINGS, tryJoin, visit } from '../shared/subcommand-runner.ts'
import { ColumnFormatter } from '../terminal/column-formatter.ts'
import { fill } from '../terminal/table.ts'

/** The flags of `lyre watch`. */
interface WatchSettings extends NodeSettings, PeerFilterSettings {
  /** Also show connections that the node makes, refuses and loses. */
  readonly trace?: true
}

/** After this time without a peer, `lyre watch` prints possible reasons. */
const ALONE_MS = 5_000
const TYPE_WIDTH = 8
/** Longer messages and lists of headers are cut. */
const DETAIL_LENGTH_MAX = 1_000

/** Declares the flags and the action of `lyre watch`. */
export function declare(subcommand: Subcommand): void {
  withPeerFilter(subcommand, 'events of')
  withGroups(withName(subcommand)).option(
    '--trace',
    'also show connections that it makes and loses',
  )
  withNetwork(withJson(withMetrics(withHeaders(subcommand)))).addHelpText(
    'after',
    `
It joins all groups that somebody is in, because only members get messages. Give
--group to join only those. It cannot see whispers between other nodes.

Examples:
  lyre watch
  lyre watch --group OPS --interface 127.0.0.1
  lyre watch --peer kitchen
  lyre watch --metrics 9464
  lyre watch --json | jq -r .event`,
  )
  subcommand.setAction(watch)
}

function watch(settings: WatchSettings, io: ProcessIo): Promise<number> {
  const isAll = settings.group === undefined
  let trace: ((trace: Trace) => void) | undefined
  const options = {
    want: '*',
    lonelyAfterMs: ALONE_MS,
    ...(settings.trace && { trace: (record: Trace) => trace?.(record) }),
  }

  return visit(
    { ...settings, options, isObserver: isAll },
    io,
    async ({ lyre, output, signal, print, printJson }) => {
      const lines = new WatchOutput(lyre)
      trace = (record) => {
        print(lines.trace(record))
        printJson({ event: 'trace', time: Date.now(), ...record })
      }

      const events = lyre.events({ signal })
      await lyre.start({ signal })

      const { uuid, name, endpoint, headers } = lyre
      printJson({ event: 'start', time: Date.now(), uuid, name, endpoint, headers })
      // With IPv6 an interface has several addresses.
      const names = new Set(lyre.diagnostics().interface?.chosen.map((chosen) => chosen.name))
      print(
        lines.notice(
          `watching as ${sanitize(name)} at ${endpoint}, on ${sorted([...names]).join(', ') || 'no interface yet'}`,
        ),
      )

      for await (const event of events) {
        if (isAll && event.type === 'join') tryJoin(lyre, event.group)
        if ('peer' in event && !isChosen(event.peer, settings)) continue
        if (!isHidden(event)) print(lines.event(event))
        if (settings.json) printJson(eventToJson(event, Date.now()))
        await output.ready()
      }

      await lyre.stop()
      print(lines.event({ type: 'stop' }))
      printJson(eventToJson({ type: 'stop' }, Date.now()))
      return 0
    },
  )
}

/** Only --json shows these events. */
function isHidden(event: LyreEvent | OverrunEvent): boolean {
  if (event.type === 'value') return isInternal(event.key)
  if (event.type === 'join' || event.type === 'leave') return isInternal(event.group)
  return event.type === 'warning' && (event.afterGoodbye || OWN_WARNINGS.includes(event.code))
}

/** Events in columns: time, peer, type and details. */
class WatchOutput {
  readonly #formatter: EventFormatter
  readonly #columns = new ColumnFormatter()

  constructor(lyre: Lyre) {
    this.#formatter = new EventFormatter(lyre, { depth: 1 })
  }

  event(event: LyreEvent | OverrunEvent): string {
    if (event.type === 'overrun')
      return this.notice(`too many events: ${event.count} are not shown`)
    if (event.type === 'stop') return this.notice('stopped')
    if (event.type === 'warning') {
      return warningLines(event)
        .map((line) => this.notice(line))
        .join('\n')
    }
    const { uuid } = event.peer
    const who = { id: uuid, name: this.#formatter.nameOf(event.peer) }
    const what = `${fill(event.type, TYPE_WIDTH)}  ${this.#detailOf(event)}`
    const row = this.#columns.row(who, what, Date.now())
    if (event.type === 'exit') this.#columns.release(uuid)
    return row
  }

  trace({ type, uuid, endpoint, reason }: Trace): string {
    const parts = [uuid?.slice(0, 6), endpoint, reason].filter((part) => part !== undefined)
    return this.#columns.labelledRow('trace', `${type}  ${sanitize(parts.join('  '))}`, Date.now())
  }

  notice(text: string): string {
    return this.#columns.notice(text, Date.now())
  }

  #detailOf(event: Exclude<LyreEvent, { type: 'stop' | 'warning' }>): string {
    switch (event.type) {
      case 'enter': {
        const { uuid, endpoint } = event.peer
        return sanitize([endpoint, uuid, ...headersOf(event.peer)].join('  '), DETAIL_LENGTH_MAX)
      }
      case 'exit':
        return `${event.cause}: ${this.#formatter.causeOf(event.cause)}${event.lost > 0 ? `, lost ${event.lost}` : ''}`
      case 'join':
      case 'leave':
      case 'leader':
        return sanitize(event.group)
      case 'shout':
        return `[${sanitize(event.group)}] ${contentOf(event.content)}`
      case 'whisper':
        return contentOf(event.content)
      case 'value':
        return `${sanitize(event.key)}  ${showValue(event.value)}`
      case 'evasive':
        return 'sent nothing for a while'
      case 'silent':
        return 'does not answer'
    }
  }
}

/** A message in one line. If it is cut, its size is shown. */
function contentOf(content: readonly Uint8Array[]): string {
  const bytes = content.reduce((sum, frame) => sum + frame.length, 0)
  const body = readableContent(content)
    .map((frame) => withoutLineEnd(text(frame.subarray(0, 4 * DETAIL_LENGTH_MAX))))
    .join(' | ')
  const shown = sanitize(body, DETAIL_LENGTH_MAX)
  return shown.endsWith('…') ? `${shown} (${bytes} bytes)` : shown
}
