// Joins and leaves rooms, and changes the current one.

import { sanitize } from '../../../src/base/wording.ts'
import type { RoomSummary } from '../../shared/chat-rooms.ts'
import type { ChatOutput } from './chat-output.ts'
import { describeLookalikes, NO_GROUP, peopleIn } from './command-output.ts'
import type { Conversation } from './conversation.ts'
import { isPrivateRoom } from './private-rooms.ts'

/** Moves the person between the rooms of one chat. */
export class RoomNavigator {
  readonly #chat: Conversation
  readonly #output: ChatOutput

  constructor(chat: Conversation) {
    this.#chat = chat
    this.#output = chat.output
  }

  /** Joins a group, or goes to it if we are a member. */
  join(typed: string): void {
    const group = this.#roomCalled(typed)
    if (group === '') {
      this.#output.refuse('type a group, too: /join GROUP')
      return
    }
    if (this.#chat.rooms.has(group) || !this.#chat.lyre.join(group)) {
      this.go(group)
      return
    }
    this.#chat.received.join(group)
    this.#chat.earlier?.join(group)
    void this.#chat.unreached.find(this.#chat.lyre, group)
    this.#chat.rooms.add(group)
    this.#chat.rooms.enter(group)
    this.#chat.received.dismiss()
    this.#output.updatePrompt()
    this.#output.notice(
      `you join ${sanitize(group)}; others there: ${peopleIn(this.#chat.lyre, group).length}`,
    )
    for (const line of describeLookalikes(this.#chat.lyre, group)) this.#output.notice(line)
  }

  /** Goes to a room that exists, and shows what was missed there. */
  go(group: string): void {
    const { lines, droppedCount } = this.#chat.rooms.enter(group)
    this.#chat.received.dismiss()
    this.#output.updatePrompt()
    if (isPrivateRoom(group)) {
      this.#chat.whispers.introduce(group)
      return
    }
    const count = peopleIn(this.#chat.lyre, group).length
    this.#output.notice(`you are back in ${sanitize(group)}; others there: ${count}`)
    if (droppedCount > 0) this.#output.notice(`${droppedCount} older lines were not kept`)
    for (const { at, text } of lines) this.#output.show(text, at)
  }

  /** Goes to the next room with unread lines. */
  next(): void {
    const group = this.#chat.rooms.nextUnread()
    if (group === undefined) this.#output.notice('there is nothing unread')
    else this.go(group)
  }

  /** Leaves the room with this name, or without a name the current one. */
  leave(rest: string): void {
    const before = this.#chat.rooms.current
    // As in IRC, the name of a person closes the private room.
    const meant = [rest, `@${rest}`].map((typed) => this.#roomCalled(typed))
    const room =
      rest === '' ? (before ?? '') : (meant.find((one) => this.#chat.rooms.has(one)) ?? rest)
    const label = sanitize(this.#chat.whispers.labelOf(room))
    if (!this.#chat.rooms.has(room)) {
      this.#output.refuse(room === '' ? NO_GROUP : `you are not in ${label}`)
      return
    }

    this.#chat.rooms.remove(room)
    this.#chat.received.leave(room)
    if (isPrivateRoom(room)) this.#chat.sent.withdrawFrom(this.#chat.whispers.close(room))
    else {
      this.#chat.lyre.leave(room)
      this.#chat.sent.leave(room)
      this.#chat.earlier?.leave(room)
      this.#chat.status.leave(room)
    }

    const { current } = this.#chat.rooms
    if (current !== undefined && current !== before && this.#chat.options.interactive) {
      this.#output.notice(`you leave ${label}`)
      this.go(current)
    } else {
      const next =
        current === undefined ? 'no group' : sanitize(this.#chat.whispers.labelOf(current))
      this.#output.notice(`you leave ${label}; your lines go to ${next}`)
      this.#output.updatePrompt()
    }
  }

  /** Resolves a typed group name, or the label `@bob` of a private room, to the key of the room. */
  #roomCalled(typed: string): string {
    const isMeant = ({ group }: RoomSummary): boolean =>
      this.#chat.whispers.labelOf(group) === typed
    return this.#chat.rooms.list().find(isMeant)?.group ?? typed
  }
}
