// Checks that the nodes of a sealed (encrypted) network connect only to members, and that outsiders
// cannot read their messages. (I21)

import { utf8 } from '../../protocol/base/bytes.ts'
import type { LyreEvent } from '../../src/node/events/events.ts'
import type { HistoryObserver, MessageRecord, OctetsRecord } from '../world/history.ts'
import type { CheckedNode, CheckedNodes } from './checked-nodes.ts'
import type { Report } from './findings.ts'

/** The header with the number of a node's slot. */
export const SLOT_HEADER = 'X-SEAT'
/**
 * A canary: each HELLO of a run contains this string, and so does each message of the workload
 * `sealed`.
 */
const SECRET = utf8(SLOT_HEADER)

/** Checks the nodes of all sealed networks. */
export class SealChecks {
  readonly #nodes: CheckedNodes
  readonly #report: Report

  constructor(nodes: CheckedNodes, report: Report) {
    this.#nodes = nodes
    this.#report = report
  }

  /** Checks an event before the node's sessions change. */
  event(node: CheckedNode, event: LyreEvent): void {
    if (event.type !== 'enter' || !node.isSealed) return
    const peer = this.#nodes.withUuid(event.peer.uuid)
    if (peer?.network === node.network) return
    const seen = `enter of ${peer === undefined ? 'a program' : 'a node'} without the key`
    this.#report('I21', { node, peer, expected: 'only members enter', seen })
  }

  /** @returns an observer of everything that passes between nodes. */
  observer(): HistoryObserver {
    return {
      octets: (record) => {
        if (record.type === 'delivered' && contains(record.bytes, SECRET)) this.#checkReader(record)
      },
      message: (record) => this.#checkReader(record),
    }
  }

  #checkReader({ sender, receiver }: OctetsRecord | MessageRecord): void {
    const node = this.#nodes.get(sender)
    if (!node?.isSealed || receiver === undefined) return
    if (this.#nodes.networkOf(receiver) === node.network) return
    const seen = `${receiver.machine} can read a message`
    this.#report('I21', { node, expected: 'only members can read messages', seen })
  }
}

function contains(bytes: Uint8Array, part: Uint8Array): boolean {
  for (let at = bytes.indexOf(part[0] as number); at >= 0; ) {
    if (part.every((octet, index) => octet === bytes[at + index])) return true
    at = bytes.indexOf(part[0] as number, at + 1)
  }
  return false
}
