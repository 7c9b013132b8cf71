// Keeps the newest records of a run, so that a finding can show what happened before.

import type { Uuid } from '../../protocol/base/bytes.ts'
import type {
  ActionRecord,
  ConnectionRecord,
  EventRecord,
  FaultRecord,
  HistoryObserver,
  SimulatedNode,
} from '../world/history.ts'
import type { ChainRecord } from './findings.ts'

/** The size of the ring buffer. It has to be a power of two. */
const RECORDS_MAX = 0x8000
const CAUSES_MAX = 24
const CONTEXT_MAX = 40

/** An action, event or fault at one node. Its text is only created for a finding or a trace. */
export interface RecentRecord {
  readonly at: number
  readonly kind: string
  readonly node: SimulatedNode | undefined
  readonly peer: SimulatedNode | undefined
  readonly command?: string
  readonly sequence?: number
  readonly detail: string
  /** The number of the record that caused this one, or 0. */
  readonly cause: number
}

/** Records the history of a run, numbered from 1. */
export class RecentHistory implements HistoryObserver {
  readonly #write: ((line: string) => void) | undefined
  readonly #records: (RecentRecord | undefined)[] = new Array(RECORDS_MAX)
  readonly #byUuid = new Map<Uuid, SimulatedNode>()
  /** The number of the newest record of each node, by its index. */
  readonly #newest: number[] = []
  #count = 0

  /** @param write receives each record as a line of JSON. */
  constructor(write: ((line: string) => void) | undefined) {
    this.#write = write
  }

  fault({ at, fault }: FaultRecord): void {
    const node = 'node' in fault ? fault.node : undefined
    if (fault.type === 'create' && node !== undefined) this.#byUuid.set(node.uuid, node)
    const detail = node === undefined ? JSON.stringify(fault) : ''
    this.add({ at, kind: fault.type, node, peer: undefined, detail, cause: 0 })
  }

  action({ at, node, action }: ActionRecord): void {
    const peer = 'uuid' in action ? this.#byUuid.get(action.uuid) : undefined
    const detail = subjectOf(action)
    const cause = this.causeOf(node, at)
    this.add({ at, kind: 'action', node, peer, command: action.type, detail, cause })
  }

  event({ at, node, event }: EventRecord): void {
    const peer = 'peer' in event ? this.#byUuid.get(event.peer.uuid) : undefined
    let detail = subjectOf(event)
    if (event.type === 'exit') detail = `${event.cause} lost ${event.lost}`
    const cause = this.causeOf(node, at)
    this.add({ at, kind: 'event', node, peer, command: event.type, detail, cause })
  }

  connection({ at, type, connection, node, other, reason }: ConnectionRecord): void {
    if (type === 'delayed') return
    const detail = `#${connection} ${reason}`
    this.add({ at, kind: type, node, peer: other, detail, cause: this.causeOf(node, at) })
  }

  /** @returns the number of the record. */
  add(record: RecentRecord): number {
    const id = ++this.#count
    this.#records[id & (RECORDS_MAX - 1)] = record
    if (record.node !== undefined) this.#newest[record.node.index] = id
    this.#write?.(JSON.stringify(jsonOf(id, record)))
    return id
  }

  /**
   * The cause of a node's current action: the id of the node's newest record, if that is from the
   * same instant. Otherwise 0.
   */
  causeOf({ index }: SimulatedNode, at: number): number {
    const id = this.#newest[index] ?? 0
    return this.#get(id)?.at === at ? id : 0
  }

  /**
   * The history for a finding, newest first: the latest record about these nodes, its causes, and
   * then other records about them.
   */
  chain(nodes: readonly SimulatedNode[]): ChainRecord[] {
    const isTheirs = ({ node, peer }: RecentRecord) =>
      node !== undefined &&
      nodes.includes(node) &&
      (peer === undefined || nodes.length === 1 || nodes.includes(peer))
    const chain = new Map<number, ChainRecord>()
    let contextCount = 0
    for (let id = this.#count; id > 0 && contextCount < CONTEXT_MAX; id--) {
      const record = this.#get(id)
      if (record === undefined) break
      if (!isTheirs(record) || chain.has(id)) continue
      if (chain.size === 0) this.#addCauses(chain, id)
      else {
        chain.set(id, chainRecordOf(id, record))
        contextCount++
      }
    }
    return [...chain.values()]
  }

  #addCauses(chain: Map<number, ChainRecord>, newest: number): void {
    for (let id = newest; id > 0 && chain.size < CAUSES_MAX; ) {
      const record = this.#get(id)
      if (record === undefined) return
      chain.set(id, chainRecordOf(id, record))
      id = record.cause
    }
  }

  #get(id: number): RecentRecord | undefined {
    return id > this.#count - RECORDS_MAX ? this.#records[id & (RECORDS_MAX - 1)] : undefined
  }
}

/** The group of a message, or the key of a live value. */
function subjectOf({ group, key }: { type: string; group?: string; key?: string }): string {
  return group ?? key ?? ''
}

function chainRecordOf(id: number, record: RecentRecord): ChainRecord {
  const { at, kind, node, peer, command, sequence, detail, cause } = record
  const parts = [kind, nameOf(node), nameOf(peer), command, sequence && `seq ${sequence}`, detail]
  return { id, at, text: parts.filter((part) => part).join(' '), cause }
}

function jsonOf(id: number, record: RecentRecord): object {
  const { at, kind, node, peer, command, sequence, detail, cause } = record
  const one = nameOf(node)
  const other = nameOf(peer)
  return {
    t: at,
    i: id,
    node: one,
    peer: other,
    kind,
    cmd: command,
    seq: sequence,
    text: detail,
    cause,
  }
}

/** The name of a node in findings and traces. */
export function nameOf(node: SimulatedNode | undefined): string | undefined {
  return node && `n${node.index}`
}
