// Earlier lines: a chat remembers what was shouted in its rooms, and passes it on to latecomers
// over a channel. Spec: earlier.md.

import {
  type AgedLine,
  decodeEarlier,
  type EarlierMessage,
} from '../../../protocol/chat/earlier.ts'
import type { Channel, Lyre, Peer } from '../../../src/index.ts'
import { beginningOf, shortened } from '../../shared/event-formatter.ts'
import { CatchUp } from './catch-up.ts'
import { RecentRoomLines, type StoredLine } from './recent-lines.ts'

const CHANNEL = 'lyre/chat'

/**
 * Shows lines of a room that this chat has missed.
 * @param source the member that supplied them.
 */
export type ShowEarlier = (group: string, source: Peer, lines: readonly AgedLine[]) => void

interface Room {
  readonly recentLines: RecentRoomLines
  /** The uuids of the members to which we have sent our stored lines. */
  readonly served: Set<string>
  readonly catchUp: CatchUp | undefined
}

/** The earlier lines of all rooms of one node. */
export class EarlierLines {
  readonly #lyre: Lyre
  readonly #channel: Channel
  readonly #show: ShowEarlier | undefined
  readonly #rooms = new Map<string, Room>()

  /**
   * Attaches to a started node and its groups, until the node stops.
   * @param options without `show`, the chat stores lines for others but requests none. `former` is
   *   the instance from before /nick, whose lines are taken over.
   */
  constructor(
    lyre: Lyre,
    options: { readonly show: ShowEarlier | undefined; readonly former?: EarlierLines | undefined },
  ) {
    const { show, former } = options
    this.#lyre = lyre
    this.#show = show

    this.#channel = lyre.channel(CHANNEL)
    this.#channel.on('message', ({ peer, content }) => this.#handle(peer, content))
    this.#channel.on('enter', ({ peer }) => {
      for (const [group, { catchUp }] of this.#rooms) {
        if (this.#isMember(peer, group)) catchUp?.meet(peer.uuid)
      }
    })

    lyre.on('shout', ({ peer, group, content }) => this.#keep(group, peer, beginningOf(content)))
    lyre.on('join', ({ peer, group }) => this.#rooms.get(group)?.catchUp?.meet(peer.uuid))
    lyre.on('leave', ({ peer, group }) => this.#part(peer, group))
    lyre.on('exit', ({ peer }) => {
      for (const group of this.#rooms.keys()) this.#part(peer, group)
    })
    lyre.on('stop', () => {
      for (const { catchUp } of this.#rooms.values()) catchUp?.close()
    })

    for (const group of lyre.ownGroups()) {
      this.join(group, former === undefined ? undefined : former.#rooms.get(group)?.recentLines)
    }
  }

  /**
   * Starts storing the lines of a room that the node has joined, and fetches the missed ones if
   * `show` was given.
   */
  join(room: string, recentLines = new RecentRoomLines()): void {
    const lyre = this.#lyre
    const show = this.#show
    const catchUp =
      show &&
      new CatchUp({
        clock: lyre.clock,
        recentLines,
        send: (uuid, type) => this.#send(uuid, { type, room }),
        synced: (signal) => lyre.synced({ group: room, signal }),
        show: (source, lines) => show(room, source, this.#withAges(lines)),
      })
    this.#rooms.set(room, { recentLines, served: new Set(), catchUp })
    for (const { uuid } of lyre.peersInGroup(room)) catchUp?.meet(uuid)
  }

  /** Forgets the lines of a room that the node has left. */
  leave(group: string): void {
    this.#rooms.get(group)?.catchUp?.close()
    this.#rooms.delete(group)
  }

  /** Keeps a line that this node has shouted. */
  recordOwn(group: string, text: string): void {
    // Copy the text, because a substring keeps its whole parent string in memory.
    this.#keep(group, this.#lyre, structuredClone(shortened(text)))
  }

  #keep(group: string, { uuid, name }: Pick<Peer, 'uuid' | 'name'>, text: string): void {
    this.#rooms.get(group)?.recentLines.add({ uuid, name, text, at: this.#lyre.clock.uptime() })
  }

  #part({ uuid }: Peer, group: string): void {
    const room = this.#rooms.get(group)
    room?.served.delete(uuid)
    room?.catchUp?.part(uuid)
  }

  #handle(peer: Peer, content: readonly Uint8Array[]): void {
    const message = decodeEarlier(content)
    const room = message && this.#rooms.get(message.room)
    if (message === undefined || room === undefined || !this.#isMember(peer, message.room)) return
    const { lines } = room.recentLines
    if (message.type === 'has') room.catchUp?.handleHas(peer.uuid, message.count)
    else if (message.type === 'lines') room.catchUp?.handleLines(peer, message.lines)
    else if (lines.length === 0 || room.served.has(peer.uuid)) return
    else if (message.type === 'ask') {
      this.#send(peer.uuid, { type: 'has', room: message.room, count: lines.length })
    } else {
      room.served.add(peer.uuid)
      this.#send(peer.uuid, { type: 'lines', room: message.room, lines: this.#withAges(lines) })
    }
  }

  #isMember({ uuid }: Peer, group: string): boolean {
    return this.#lyre.peer(uuid)?.groups.includes(group) === true
  }

  #send(uuid: string, message: EarlierMessage): boolean {
    return this.#channel.send(uuid, JSON.stringify(message)) > 0
  }

  #withAges(lines: readonly StoredLine[]): AgedLine[] {
    const now = this.#lyre.clock.uptime()
    return lines.map(({ at, ...line }) => {
      const ageMs = Math.min(Math.max(0, Math.round(now - at)), Number.MAX_SAFE_INTEGER)
      return { ...line, ageMs }
    })
  }
}
