// Remembers the leaders of our groups. C Zyre nodes elect leaders, and their elections end only
// when every member of the group has answered. Lyre nodes answer, but never stand for election.
// Spec: elections.md, after `zyre_election.c` of C Zyre.

import { isUuid, type Uuid } from '../base/bytes.ts'
import type { ZreCommand } from '../zre/zre.ts'

/** ELECT names a node that stands for election, LEADER one that has won. */
export type ElectionMessage = ZreCommand & { readonly type: 'elect' | 'leader' }

/**
 * The node that a message names, or undefined if that is not a uuid. C Zyre writes the digits in
 * upper case.
 */
export function candidateOf(message: ElectionMessage): Uuid | undefined {
  const name = message.type === 'elect' ? message.challenger : message.leader
  const uuid = name.toLowerCase()
  return isUuid(uuid) ? uuid : undefined
}

/** The answer that C Zyre waits for: the same message again. */
export function answerTo(message: ElectionMessage): ElectionMessage {
  const { type, group } = message
  return type === 'elect'
    ? { type, group, challenger: message.challenger }
    : { type, group, leader: message.leader }
}

/** The leaders of our groups, at most one for each group. */
export class Elections {
  readonly #leaders = new Map<string, Uuid>()

  /** The leader of a group. */
  of(group: string): Uuid | undefined {
    return this.#leaders.get(group)
  }

  /** @returns false if the node already leads the group. */
  elect(group: string, uuid: Uuid): boolean {
    if (this.#leaders.get(group) === uuid) return false
    this.#leaders.set(group, uuid)
    return true
  }

  /**
   * A member has left the group. If it was the leader, the group has none until the next election.
   */
  handleLeave(group: string, uuid: Uuid): void {
    if (this.#leaders.get(group) === uuid) this.#leaders.delete(group)
  }

  /** This node has left the group. */
  forget(group: string): void {
    this.#leaders.delete(group)
  }
}
