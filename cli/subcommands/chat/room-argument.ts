// Reads the rooms that a command names, as in IRC: `/topic #ops TEXT`, `/join #ops,#dev`.

/** The arguments of a command. */
export interface RoomArgument {
  /** Undefined if they do not begin with a known `#room`. */
  readonly room: string | undefined
  /** The other arguments. */
  readonly text: string
}

/**
 * Only the exact name of a known room counts, because a text can also begin with `#`. The longest
 * name wins, because names can have spaces. A room without `#` counts only if nothing follows it.
 */
export function splitRoom(typed: string, known: readonly string[]): RoomArgument {
  const isNamed = (room: string): boolean =>
    room === typed ||
    (room.startsWith('#') && typed.startsWith(room) && /^\s/.test(typed.slice(room.length)))
  const [room] = known.filter(isNamed).sort((one, other) => other.length - one.length)
  return { room, text: typed.slice(room?.length ?? 0).trimStart() }
}

/** Splits `#ops,#dev`. Any other comma is part of a name. */
export function splitRoomList(typed: string, known: readonly string[]): string[] {
  const parts = typed.split(',').map((part) => part.trim())
  const isList = parts.every((part) => part.startsWith('#')) && !known.includes(typed)
  return isList ? parts : [typed]
}

/** The rooms of `/part #ops,#dev`. As in IRC, a farewell may follow, and can have commas too. */
export function splitRoomsToLeave(typed: string, known: readonly string[]): string[] {
  const parts = typed.split(',').map((part) => splitRoom(part.trim(), known))
  const last = parts.findIndex(({ room, text }) => room !== undefined && text !== '')
  const list = last < 0 ? typed : typed.split(',', last + 1).join(',')
  return splitRoomList(list, known).map((part) => splitRoom(part, known).room ?? part)
}
