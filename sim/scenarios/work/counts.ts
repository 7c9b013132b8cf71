// Counts what each copy of a program gets done in one run.

import { channelOfGroup, decodeMark } from '../../../protocol/channels/channels.ts'
import type { Frames } from '../../../protocol/zre/zre.ts'
import type { Lyre } from '../../../src/node/lyre.ts'
import { LIBRARY_PREFIX } from '../../../src/node/values/values.ts'
import type { ActionRecord, EventRecord, HistoryObserver } from '../../world/history.ts'
import { copyNameOf } from '../copy-names.ts'
import type { ProgramWork, WorkCounts } from './types.ts'
import type { WorkingCopy } from './work-context.ts'

export const NO_WORK: WorkCounts = {
  starts: 0,
  rounds: 0,
  values: 0,
  entries: 0,
  messages: 0,
  calls: 0,
  requests: 0,
  writes: 0,
  mockCalls: 0,
}

export const WORK_KINDS = Object.keys(NO_WORK) as (keyof WorkCounts)[]

/** Sums up the work of each program, in the order of their first appearance. */
export function sumWork(all: readonly ProgramWork[]): ProgramWork[] {
  const sums = new Map<string, ProgramWork>()
  for (const work of all) {
    const sum = { ...(sums.get(work.program) ?? { program: work.program, ...NO_WORK }) }
    for (const kind of WORK_KINDS) sum[kind] += work[kind]
    sums.set(work.program, sum)
  }
  return [...sums.values()]
}

/** Observes a simulation. What a node receives counts only if its program takes it. */
export class Counts implements HistoryObserver {
  readonly #counts = new Map<string, Record<keyof WorkCounts, number>>()
  /** The copies that ask for values. */
  readonly #readers = new Set<string>()
  /** The copies that wait by design. */
  readonly #standing = new Set<string>()
  /** Those of them that loop over all events. */
  readonly #takingEvents = new Set<string>()
  /** The copies that have made a call or a request, also in vain. */
  readonly #senders = new Set<string>()
  /** The content of the last shout that each copy has dropped. */
  readonly #lastDropped = new Map<string, object>()

  of({ name, restarts, settings: { program } }: WorkingCopy): ProgramWork {
    return { program, ...(this.#counts.get(name) ?? NO_WORK), starts: restarts + 1 }
  }

  /** A round by itself is no work, because it may only print. */
  hasWorked(name: string): boolean {
    return this.hasCommunicated(name) || this.localCountOf(name) > 0
  }

  /** Whether it has sent or received anything, also in vain. */
  hasCommunicated(name: string): boolean {
    return this.#senders.has(name) || this.resultCountOf(name) > 0
  }

  /** How often it has written a file or called a mock. */
  localCountOf(name: string): number {
    const { writes, mockCalls } = this.#counts.get(name) ?? NO_WORK
    return writes + mockCalls
  }

  /** How much it has got done over the network. */
  resultCountOf(name: string): number {
    const { values, entries, messages, calls, requests } = this.#counts.get(name) ?? NO_WORK
    return values + entries + messages + calls + requests
  }

  /** A loop of every() never ends either, so a program may await it. */
  waitsByDesign(name: string): boolean {
    return this.#standing.has(name) || (this.#counts.get(name)?.rounds ?? 0) > 0
  }

  listens(name: string, lyre: Lyre | undefined, type: 'whisper' | 'shout' | 'value'): boolean {
    return this.#takingEvents.has(name) || (lyre?.listenerCount(type) ?? 0) > 0
  }

  add(name: string, kind: keyof WorkCounts): void {
    const counts = this.#counts.get(name) ?? { ...NO_WORK }
    counts[kind]++
    this.#counts.set(name, counts)
  }

  /** A shout has counted when it arrived, but its program does not get it. */
  noteDropped(name: string, content: object): void {
    const counts = this.#counts.get(name)
    if (counts?.messages && this.#lastDropped.get(name) !== content) counts.messages--
    this.#lastDropped.set(name, content)
  }

  noteSender(name: string): void {
    this.#senders.add(name)
  }

  noteReader(name: string): void {
    this.#readers.add(name)
  }

  noteStandby(name: string, takesEvents: boolean): void {
    this.#standing.add(name)
    if (takesEvents) this.#takingEvents.add(name)
  }

  action({ node, action }: ActionRecord): void {
    if (action.type === 'value' && !action.key.startsWith(LIBRARY_PREFIX))
      this.add(copyNameOf(node), 'values')
    else if ('content' in action && !channelOf(action)?.startsWith(LIBRARY_PREFIX))
      this.add(copyNameOf(node), 'messages')
  }

  event({ node, event }: EventRecord): void {
    if (event.type === 'value' && !event.key.startsWith(LIBRARY_PREFIX)) {
      const name = copyNameOf(node)
      if (this.#readers.has(name) || this.listens(name, node.lyre, 'value'))
        this.add(name, 'values')
    } else if (event.type === 'whisper' || event.type === 'shout') {
      const channel = channelOf(event)
      if (channel?.startsWith(LIBRARY_PREFIX)) return
      const name = copyNameOf(node)
      if (channel || this.listens(name, node.lyre, event.type)) this.add(name, 'messages')
    }
  }
}

/** Undefined for a plain message. The opening and closing of any channel is Lyre's own traffic. */
function channelOf(message: {
  readonly group?: string
  readonly content: Frames
}): string | undefined {
  if (message.group !== undefined) return channelOfGroup(message.group)
  const mark = decodeMark(message.content)
  if (mark === undefined || mark.type === 'plain') return undefined
  return mark.type === 'message' ? mark.name : LIBRARY_PREFIX
}
