// Each group that we are in is a room. One of them is the current room; messages in the others are
// kept and counted as unread. Every room keeps its newest lines, including those that were shown.

/** A room keeps at most this many lines, and at most ROOM_LENGTH_MAX characters in total. */
export const ROOM_LINES_MAX = 1_000
const ROOM_LENGTH_MAX = 500_000

export interface RoomLine {
  /** When the line arrived, in milliseconds since the epoch. */
  readonly at: number
  readonly text: string
}

interface Room {
  readonly group: string
  readonly lines: RoomLine[]
  length: number
  /** How many of the last lines were not shown yet. */
  unseenCount: number
  /** How many lines were deleted before they were shown. */
  droppedCount: number
  /** How many of the unseen lines are messages. */
  unreadCount: number
  /** Whether an unseen line mentions our name. */
  named: boolean
}

/** The part of a room that lists and the prompt show. */
export type RoomSummary = Readonly<Pick<Room, 'group' | 'unreadCount' | 'named'>>

/** The lines of a room that were not shown. */
export interface Missed {
  /** Oldest first. */
  readonly lines: readonly RoomLine[]
  /** How many older lines were missed and are not kept. */
  readonly droppedCount: number
}

interface KeepOptions {
  readonly message?: boolean
  readonly named?: boolean
  readonly shown?: boolean
}

/** All rooms, in the order in which they were joined. */
export class Rooms {
  readonly #rooms = new Map<string, Room>()
  #current: string | undefined

  /** The group of the current room; undefined if we are in no group. */
  get current(): string | undefined {
    return this.#current
  }

  /** All rooms. */
  list(): RoomSummary[] {
    return [...this.#rooms.values()]
  }

  has(group: string): boolean {
    return this.#rooms.has(group)
  }

  /** Adds a room unless it exists. The first one becomes the current room. */
  add(group: string): void {
    if (this.#rooms.has(group)) return
    const room = { group, lines: [], length: 0 }
    this.#rooms.set(group, {
      ...room,
      unseenCount: 0,
      droppedCount: 0,
      unreadCount: 0,
      named: false,
    })
    this.#current ??= group
  }

  /**
   * Deletes a room. If it was the current one, the room before it becomes the current one, or the
   * next if it was the first.
   */
  remove(group: string): void {
    const groups = [...this.#rooms.keys()]
    const index = groups.indexOf(group)
    this.#rooms.delete(group)
    if (this.#current === group) this.#current = groups[index === 0 ? 1 : index - 1]
  }

  /** Makes an existing room the current one. */
  enter(group: string): Missed {
    const room = this.#rooms.get(group)
    if (room === undefined) return { lines: [], droppedCount: 0 }
    this.#current = group
    const lines = room.unseenCount === 0 ? [] : room.lines.slice(-room.unseenCount)
    const { droppedCount } = room
    Object.assign(room, { unseenCount: 0, droppedCount: 0, unreadCount: 0, named: false })
    return { lines, droppedCount }
  }

  /**
   * Adds a line to a room, if the room exists.
   * @param options `message`: the line is a message; `named`: it mentions our name; `shown`: show
   *   it even if the room is not the current one.
   * @returns whether to show the line now.
   */
  keep(group: string, line: RoomLine, options: KeepOptions = {}): boolean {
    const { message = false, named = false } = options
    const room = this.#rooms.get(group)
    const shown = options.shown === true || group === this.#current
    if (room === undefined) return shown
    // Copy the line, because a substring keeps its whole parent string in memory.
    room.lines.push(structuredClone(line))
    room.length += line.text.length
    // The unseen lines are counted from the end, so a shown line behind them is shown again.
    if (!shown || room.unseenCount > 0) room.unseenCount++
    if (!shown) {
      if (message) room.unreadCount++
      if (named) room.named = true
    }
    while (room.lines.length > ROOM_LINES_MAX || room.length > ROOM_LENGTH_MAX) {
      const oldest = room.lines.shift()
      if (oldest === undefined) break
      room.length -= oldest.text.length
      if (room.unseenCount > room.lines.length) {
        room.unseenCount--
        room.droppedCount++
      }
    }
    return shown
  }

  /** The next room with unread messages. Rooms in which somebody wrote our name come first. */
  nextUnread(): string | undefined {
    const rooms = [...this.#rooms.values()]
    const index = rooms.findIndex(({ group }) => group === this.#current)
    const others = [...rooms.slice(index + 1), ...rooms.slice(0, Math.max(index, 0))]
    const next =
      others.find(({ named }) => named) ??
      others.find(({ unreadCount }) => unreadCount > 0) ??
      others.find(({ unseenCount }) => unseenCount > 0)
    return next?.group
  }

  /** The newest lines of a room, oldest first. */
  newest(group: string, count: number): readonly RoomLine[] {
    return count === 0 ? [] : (this.#rooms.get(group)?.lines.slice(-count) ?? [])
  }
}
