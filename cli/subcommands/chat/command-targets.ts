// Finds the room or the person that a typed command is meant for.

import { sanitize } from '../../../src/base/wording.ts'
import { UsageError } from '../../../src/index.ts'
import { NO_GROUP } from './command-output.ts'
import type { Conversation } from './conversation.ts'
import { matchPeople } from './name-lookup.ts'
import type { RoomArgument } from './room-argument.ts'

/**
 * The room that a command names, or else the current one.
 * @throws UsageError if there is none, or if the only argument looks like a misspelt room.
 */
export function roomOf(chat: Conversation, { room, text }: RoomArgument): string {
  if (room !== undefined) return room
  if (/^#\S+$/.test(text))
    throw new UsageError(`there is no room ${sanitize(text)}; /rooms lists them`)
  return currentRoom(chat)
}

/** Like roomOf(), for a command that only a member can use. */
export function ownRoomOf(chat: Conversation, argument: RoomArgument): string {
  const room = roomOf(chat, argument)
  if (chat.rooms.has(room)) return room
  throw new UsageError(`you are not in ${sanitize(room)}; type /join ${sanitize(room)} first`)
}

export function currentRoom(chat: Conversation): string {
  const { current } = chat.rooms
  if (current === undefined) throw new UsageError(NO_GROUP)
  return current
}

/** Absent people count too, so that nothing private reaches a room that has their name. */
export function beginsWithPerson(chat: Conversation, rest: string): boolean {
  return (
    matchPeople(chat, rest).peers.length > 0 ||
    chat.absentPeers.gone(rest) !== undefined ||
    chat.unreached.nameIn(rest) !== undefined
  )
}
