// Gets the lines that a chat has missed in one room from the other members. Spec: earlier.md.

import type { AgedLine } from '../../../protocol/chat/earlier.ts'
import { BoundedCache } from '../../../src/base/bounded-cache.ts'
import type { Lyre, Peer } from '../../../src/index.ts'
import type { RecentRoomLines, StoredLine } from './recent-lines.ts'

/**
 * How long to collect `has` replies before choosing the member with the most lines. A late member
 * is asked only if it has more lines.
 */
const CHOICE_MS = 300
/** If a member has not sent its lines within this time, the next member is asked. */
const ANSWER_TIMEOUT_MS = 3_000
/** How many members are asked for their lines. */
const GETS_MAX = 3
/** How many former members are remembered. */
const FORMER_MAX = 1_024

/** The dependencies of CatchUp. */
export interface CatchUpOptions {
  readonly clock: Lyre['clock']
  readonly recentLines: RecentRoomLines
  /** @returns whether the member is in the channel. */
  send(uuid: string, type: 'ask' | 'get'): boolean
  /**
   * Resolves when everything that the members have sent so far has arrived. Rejects on abort, and
   * if the node stops.
   */
  synced(signal: AbortSignal): Promise<unknown>
  /** Shows lines that a member remembers. */
  show(source: Peer, lines: readonly StoredLine[]): void
}

interface Member {
  /**
   * When the member's `has` reply arrived. From then on the member is connected to this chat, so
   * its new lines arrive directly.
   */
  answeredAt?: number
  state: 'met' | 'asked' | 'counted' | 'awaited' | 'done'
  /** How many lines the member has stored. */
  count: number
  /**
   * Whether the member was here before. It may have other lines than this chat then, even if it has
   * no more.
   */
  readonly isBack: boolean
}

/** Fetches the missed lines of one room from its members. Call close() at the end. */
export class CatchUp {
  readonly #options: CatchUpOptions
  readonly #members = new Map<string, Member>()
  readonly #former = new BoundedCache<string, true>(FORMER_MAX)
  #getsLeft = GETS_MAX
  /** Whether a member has sent its lines since this chat was last alone. */
  #hasLines = false
  #cancelNext: (() => void) | undefined
  readonly #closing = new AbortController()

  constructor(options: CatchUpOptions) {
    this.#options = options
  }

  /**
   * Adds a member of the room, and asks how many lines it has. Call it again when that member
   * enters the channel.
   */
  meet(uuid: string): void {
    const { send } = this.#options
    const isBack = this.#former.get(uuid) === true
    if (isBack) this.#getsLeft = GETS_MAX
    const member = this.#members.get(uuid) ?? { state: 'met', count: 0, isBack }
    this.#members.set(uuid, member)
    if (member.state === 'met' && this.#getsLeft > 0 && send(uuid, 'ask')) member.state = 'asked'
  }

  /**
   * Removes a member. If it was the last one, catching up starts over, because this chat may miss
   * lines while it is alone.
   */
  part(uuid: string): void {
    if (!this.#members.delete(uuid)) return
    this.#former.set(uuid, true)
    if (this.#members.size > 0) return
    this.#getsLeft = GETS_MAX
    this.#hasLines = false
  }

  handleHas(uuid: string, count: number): void {
    const member = this.#members.get(uuid)
    if (member?.state !== 'asked') return
    member.state = 'counted'
    member.count = count
    member.answeredAt = this.#options.clock.uptime()
    if (this.#cancelNext === undefined) this.#continueIn(CHOICE_MS)
  }

  handleLines(source: Peer, aged: readonly AgedLine[]): void {
    const { clock, recentLines, synced, show } = this.#options
    const member = this.#members.get(source.uuid)
    if (member?.state !== 'awaited') return
    member.state = 'done'
    this.#hasLines = true
    const now = clock.uptime()
    const lines = aged.map(({ uuid, name, text, ageMs }) => ({ uuid, name, text, at: now - ageMs }))
    const merge = (): void => {
      const news = recentLines.merge(lines, (line) => !this.#comesLive(line))
      if (news.length > 0) show(source, news)
      this.#continueIn(0)
    }
    // Wait before merging, because some of these lines may still be in flight from their authors.
    synced(this.#closing.signal).then(merge, () => {})
  }

  close(): void {
    this.#cancelNext?.()
    this.#closing.abort()
  }

  #comesLive({ uuid, at }: StoredLine): boolean {
    return at > (this.#members.get(uuid)?.answeredAt ?? Number.POSITIVE_INFINITY)
  }

  #continueIn(ms: number): void {
    this.#cancelNext?.()
    this.#cancelNext = this.#options.clock.schedule(ms, () => {
      this.#cancelNext = undefined
      this.#getNext()
    })
  }

  #getNext(): void {
    const { recentLines, send } = this.#options
    const known = this.#hasLines ? recentLines.lines.length : 0
    const [best] = [...this.#members]
      .filter(([, { state, count, isBack }]) => state === 'counted' && (isBack || count > known))
      .sort(([, one], [, other]) => other.count - one.count)
    if (best === undefined || this.#getsLeft === 0) return
    const [uuid, member] = best
    member.state = 'awaited'
    this.#getsLeft--
    send(uuid, 'get')
    this.#continueIn(ANSWER_TIMEOUT_MS)
  }
}
