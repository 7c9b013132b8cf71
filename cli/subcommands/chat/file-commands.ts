// The commands /send and /get: decides who gets a file, or who offers it. sent-files.ts and
// received-files.ts do the transfers.

import { sanitize } from '../../../src/base/wording.ts'
import { type Peer, UsageError } from '../../../src/index.ts'
import { FIREWALL_ADVICE } from '../../../src/visitors/incomplete-results.ts'
import { beginsWithPerson, currentRoom, ownRoomOf } from './command-targets.ts'
import type { Conversation } from './conversation.ts'
import { findPerson, matchPeople } from './name-lookup.ts'
import { isPrivateRoom } from './private-rooms.ts'
import type { RoomArgument } from './room-argument.ts'
import { couldBeName, isPath, splitPaths } from './typed-paths.ts'

export function sendFiles(chat: Conversation, rest: string, argument: RoomArgument): void {
  if (argument.room !== undefined && !beginsWithPerson(chat, rest) && !isPath(rest)) {
    chat.sent.toRoom(ownRoomOf(chat, argument), argument.text)
    return
  }

  // The argument is ambiguous if the name of a file begins with the name of a person.
  const { peers, text } = matchPeople(chat, rest)
  if (peers.length > 0 && text !== '' && isPath(rest) && isPath(text)) {
    throw new UsageError(
      `there are both "${sanitize(rest)}" and "${sanitize(text)}": put the one that you mean in quotes`,
    )
  }

  if (peers.length > 0 && !isPath(rest)) {
    const found = findPerson(chat, rest, '/send NAME FILE')
    sendToPerson(chat, found?.peer, found?.text ?? '')
    return
  }

  // The name may belong to a member that has come since the last search.
  for (const group of chat.lyre.ownGroups()) void chat.unreached.find(chat.lyre, group)
  const unreached = chat.unreached.nameIn(rest)
  if (unreached !== undefined && !isPath(rest))
    throw new UsageError(`nothing is sent to ${sanitize(unreached)}: ${FIREWALL_ADVICE}`)

  // A file for one person must not reach the room because a folder has their name.
  const paths = splitPaths(rest)
  const doubtful = paths.length > 1 ? paths.find(couldBeName) : undefined
  if (doubtful !== undefined) {
    const name = sanitize(doubtful)
    throw new UsageError(
      `${name} could be a person: type ./${name} for the path, or /send NAME FILE for somebody who is here`,
    )
  }

  const room = currentRoom(chat)
  if (isPrivateRoom(room)) sendToPerson(chat, chat.whispers.partnerIn(room), rest)
  else chat.sent.toRoom(room, rest)
}

function sendToPerson(chat: Conversation, peer: Peer | undefined, typed: string): void {
  if (peer === undefined) return
  const name = chat.formatter.nameOf(peer)
  if (chat.status.isChat(peer)) chat.sent.toPerson(peer, typed)
  else chat.output.refuse(`${name} cannot get private files: that needs a current lyre chat`)
}

export function getFiles(chat: Conversation, rest: string): void {
  const room = chat.rooms.current
  const from = isPrivateRoom(room) ? chat.whispers.partnerIn(room) : room
  // Hold back further input, because the next line may answer the confirmation prompt.
  if (from !== undefined || room === undefined) chat.options.pause(chat.received.get(from, rest))
}
