// Describes the history of a run as text, so that two runs that should be the same can be compared.

import { createHash } from 'node:crypto'
import type { Frames } from '../../protocol/zre/zre.ts'
import type {
  ActionRecord,
  DiskRecord,
  EventRecord,
  FaultRecord,
  HistoryObserver,
  OctetsRecord,
  PowerCutRecord,
} from '../world/history.ts'
import type { ScenarioRecord } from './plan-and-result-types.ts'

/** Content up to this length is shown whole. */
const SHOWN_MAX = 160

/** Observes a simulation, and reports each record as a sentence. */
export class TextHistory implements HistoryObserver {
  readonly #report: (text: string) => void
  readonly #machines = new Map<string, string>()

  constructor(report: (text: string) => void) {
    this.#report = report
  }

  action({ node, action }: ActionRecord): void {
    const report = (text: string) => this.#report(`${node.machine} ${text}`)
    if (action.type === 'whisper') {
      report(
        `whispered ${quote(action.content)} to ${this.#machines.get(action.uuid) ?? action.uuid}`,
      )
    } else if (action.type === 'shout')
      report(`shouted ${quote(action.content)} to ${action.group}`)
    else if (action.type === 'value') report(`set ${action.key} to ${quoteValue(action.value)}`)
    else report(`called ${action.type}(${'group' in action ? JSON.stringify(action.group) : ''})`)
  }

  event({ node, event }: EventRecord): void {
    const about = 'peer' in event ? ` of ${event.peer.name}` : ''
    this.#report(`${node.machine} got the event ${event.type}${about}`)
  }

  /** Records raw writes too, because channels and calls send data without an action record. */
  octets({ type, sender, receiver, bytes }: OctetsRecord): void {
    if (type !== 'written') return
    this.#report(`${sender.machine} sent ${quote([bytes])} to ${receiver?.machine ?? 'a peer'}`)
  }

  disk({ machine, call, paths, file = paths, written }: DiskRecord): void {
    const what =
      written === undefined ? `called ${call}(${file})` : `wrote ${quote([written])} to ${file}`
    this.#report(`${machine} ${what} on its disk`)
  }

  powerCut({ machine, losses }: PowerCutRecord): void {
    for (const { path, text } of losses) this.#report(`${machine} lost power, and ${path} ${text}`)
  }

  fault({ fault }: FaultRecord): void {
    if (fault.type === 'create') this.#machines.set(fault.node.uuid, fault.node.machine)
  }
}

function quoteValue(value: unknown): string {
  return quote([Buffer.from(JSON.stringify(value) ?? 'undefined')])
}

/** The readable part of some content. A hash identifies the rest. */
function quote(frames: Frames): string {
  const bytes = Buffer.concat(frames)
  const text = bytes.toString('latin1', 0, SHOWN_MAX)
  const shown = text.replace(/[^ -~]+/g, '·')
  if (shown === text && bytes.length <= SHOWN_MAX) return `'${shown}'`
  const hash = createHash('sha256').update(bytes).digest('hex').slice(0, 8)
  return `'${shown}' (${bytes.length} bytes, hash ${hash})`
}

/**
 * Says in a few lines where two runs of one plan first differ. Undefined if their records are the
 * same.
 */
export function firstDifference(
  one: readonly ScenarioRecord[],
  other: readonly ScenarioRecord[],
): string | undefined {
  for (let index = 0; index < Math.max(one.length, other.length); index++) {
    const a = one[index]
    const b = other[index]
    if (a?.at === b?.at && a?.text === b?.text) continue
    return [`one run:   ${describe(a)}`, `the other: ${describe(b)}`].join('\n')
  }
  return undefined
}

function describe(record: ScenarioRecord | undefined): string {
  if (record === undefined) return 'had ended'
  const { at, text, site } = record
  return `at ${Number((at / 1_000).toFixed(6))} s ${text}${site === undefined ? '' : ` (${site})`}`
}
