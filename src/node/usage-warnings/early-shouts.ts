// Notices a message that reached nobody because the node was still searching for its peers. The
// uuid of a whisper stands for a group with one member.

import { isUuid } from '../../../protocol/base/bytes.ts'
import { channelOfGroup } from '../../../protocol/channels/channels.ts'
import type { CalledMethod } from '../../base/call-site.ts'
import { type CallSite, captureSite } from '../../base/call-site.ts'
import type { Exit, StopParticipant } from '../lifecycle/stop-participant.ts'
import type { LyreEvent } from '../reporting/events.ts'
import type { UsageWarnings } from './usage-warnings.ts'

/** A program that shouts again within this time repeats its news, and so has lost nothing. */
export const REPEAT_MS = 15_000
const GROUPS_MAX = 64

/** What the early shouts need of their node. */
interface ShoutingNode {
  readonly usageWarnings: UsageWarnings
  now(): number
  isSearching(): boolean
  hasMember(group: string): boolean
}

interface EarlyShout {
  readonly site: CallSite
  readonly at: number
  /** Whether the search has found a member since. */
  hasMissed: boolean
}

/** The shouts that one node has made during the first search of its run. */
export class EarlyShouts implements StopParticipant {
  /** By group. */
  readonly #unheard = new Map<string, EarlyShout>()
  readonly #node: ShoutingNode
  /** The groups whose search has ended. The empty name stands for all. */
  readonly #searched = new Set<string>()

  constructor(node: ShoutingNode) {
    this.#node = node
  }

  /**
   * A shout has reached nobody.
   * @param method the function that the program has called.
   */
  handleUnheard(group: string, method: CalledMethod): void {
    if (this.#isSearched(group) || this.#unheard.has(group)) return
    if (this.#unheard.size >= GROUPS_MAX || !this.#node.isSearching()) return
    this.#unheard.set(group, { site: captureSite(method), at: this.#node.now(), hasMissed: false })
  }

  /** A shout has reached a member. */
  handleHeard(group: string): void {
    if (this.#unheard.size > 0) this.#unheard.delete(group)
  }

  /** The node knows the members of this group, or of all if the name is empty. */
  handleSearched(group: string): void {
    if (this.#isSearched(group)) return
    this.#noteMembers()
    this.#searched.add(group)
    for (const [name, { hasMissed }] of this.#unheard) {
      if (!hasMissed && this.#isSearched(name)) this.#unheard.delete(name)
    }
  }

  /** Call it whenever the node checks its timeouts. */
  poll(): void {
    this.#noteSearchEnd()
    if (this.#unheard.size === 0) return

    this.#noteMembers()
    for (const [group, shout] of this.#unheard) {
      if (shout.hasMissed && this.#node.now() >= shout.at + REPEAT_MS) this.#warn(group, shout)
    }
  }

  leave(): void {
    this.poll()
    for (const [group, shout] of this.#unheard) this.#warn(group, shout)
  }

  exit({ usageWarnings }: Exit): void {
    this.#noteSearchEnd()
    for (const [group, { site }] of this.#unheard) {
      usageWarnings.push({ code: 'shout-early', advice: describe(group), site })
    }
  }

  /** After a stop, the next run searches again. */
  handleEvent({ type }: LyreEvent): void {
    if (type !== 'stop') return
    this.#unheard.clear()
    this.#searched.clear()
  }

  #isSearched(group: string): boolean {
    return this.#searched.has('') || this.#searched.has(group)
  }

  #noteSearchEnd(): void {
    if (!this.#searched.has('') && !this.#node.isSearching()) this.handleSearched('')
  }

  #noteMembers(): void {
    for (const [group, shout] of this.#unheard) shout.hasMissed ||= this.#node.hasMember(group)
  }

  #warn(group: string, { site }: EarlyShout): void {
    this.#unheard.delete(group)
    this.#node.usageWarnings.warn('shout-early', describe(group), site)
  }
}

function describe(group: string): string {
  const kind = isUuid(group) ? 'whisper' : 'shout'
  return `a ${kind} to ${channelOfGroup(group) ?? group} reached nobody, because this node was still searching for its peers: await lyre.synced() before the first ${kind}`
}
