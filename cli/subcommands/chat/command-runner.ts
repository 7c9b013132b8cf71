// Turns typed lines into messages and commands. commands.ts has their names and syntax.

import { sanitize } from '../../../src/base/wording.ts'
import { UsageError } from '../../../src/index.ts'
import { ROOM_LINES_MAX } from '../../shared/chat-rooms.ts'
import type { Completion } from '../../terminal/line-editor.ts'
import type { ChatOutput } from './chat-output.ts'
import {
  describeAway,
  describeNames,
  describePeers,
  describePeopleHere,
  describePerson,
  describeRooms,
  describeTopic,
  describeWho,
  knownGroups,
  peopleIn,
} from './command-output.ts'
import { beginsWithPerson, ownRoomOf, roomOf } from './command-targets.ts'
import {
  type CommandName,
  completeLine,
  HELP,
  isBlockOfText,
  isIndentedCommand,
  mayMeanQuery,
  PRIVATE_COMMANDS,
  parseCommand,
  resemblesQuery,
} from './commands.ts'
import type { Conversation } from './conversation.ts'
import { getFiles, sendFiles } from './file-commands.ts'
import { addresseesOf, findPerson, matchPeople } from './name-lookup.ts'
import { isPrivateRoom } from './private-rooms.ts'
import { type RoomArgument, splitRoom, splitRoomList, splitRoomsToLeave } from './room-argument.ts'
import { RoomNavigator } from './room-navigator.ts'
import { unquote } from './typed-paths.ts'

/** How many lines /history shows by default. */
const HISTORY_LINES = 20

/** Handles the input of one chat. */
export class CommandRunner {
  readonly #chat: Conversation
  readonly #output: ChatOutput
  readonly #navigator: RoomNavigator

  constructor(chat: Conversation) {
    this.#chat = chat
    this.#output = chat.output
    this.#navigator = new RoomNavigator(chat)
  }

  handleLine(line: string): void {
    try {
      // Do not send an indented command to the room: it could be a /msg with a secret. A script may
      // pass on any other text.
      const isIndented = this.#chat.options.interactive
        ? isIndentedCommand(line)
        : isIndentedCommand(line, PRIVATE_COMMANDS) || (/^\s/.test(line) && resemblesQuery(line))
      if (isIndented) {
        const reason = 'nothing is sent: remove the space before the command, or begin with //'
        this.#refuseCommand(line, reason)
        return
      }
      // A script's `/query $NAME` with an empty variable must not close its private room.
      if (!this.#chat.options.interactive && /^\/query +$/.test(line)) {
        this.#refuseCommand(line, 'the name after /query is empty')
        return
      }
      if (line.trim() === '' || this.#chat.received.answer(line)) return
      // A second /get confirms or replaces the question of the first.
      if (!line.startsWith('/') || parseCommand(line).names.join() !== 'get')
        this.#chat.received.dismiss()

      if (isBlockOfText(line)) this.#chat.sendLine(line)
      else if (line.startsWith('//')) this.#chat.sendLine(line.slice(1))
      else if (line.startsWith('/')) this.#runCommand(line)
      else this.#chat.sendLine(line)
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
      this.#output.refuse(error.message)
    }
  }

  handleShortcut(key: string): void {
    const room = this.#chat.rooms.list()[(Number(key) + 9) % 10]
    if (key === 'a') this.#navigator.next()
    else if (room !== undefined) this.#navigator.go(room.group)
  }

  complete(before: string): Completion {
    return completeLine(before, {
      addressees: addresseesOf(this.#chat),
      ownGroups: this.#chat.lyre.ownGroups(),
      groups: this.#chat.lyre.peerGroups(),
    })
  }

  #runCommand(line: string): void {
    const { keyword, names, rest } = parseCommand(line)
    const [name, ...others] = names
    if (name === undefined) {
      this.#refuseCommand(
        line,
        `there is no command /${sanitize(keyword)}; /help lists them, and // sends a slash`,
      )
    } else if (others.length > 0) {
      this.#refuseCommand(
        line,
        `/${sanitize(keyword)} can be ${names.map((each) => `/${each}`).join(' or ')}`,
      )
    } else {
      this.#execute(name, rest)
    }
  }

  /**
   * A script does not read the refusal, and its next lines may be meant for one person. So a failed
   * /query takes it to an empty private room, as a wrong name does.
   */
  #refuseCommand(line: string, reason: string): void {
    this.#output.refuse(reason)
    if (this.#chat.options.interactive || !mayMeanQuery(line, addresseesOf(this.#chat))) return
    const room = this.#chat.whispers.openEmpty(parseCommand(line.trimStart()).rest)
    this.#chat.rooms.add(room)
    this.#navigator.go(room)
  }

  #execute(name: CommandName, rest: string): void {
    const chat = this.#chat
    const known = knownGroups(chat.lyre)
    // A stranger's group must not turn the count of /history or the text of /topic into a room.
    const unmistakable = known.filter((room) => room.startsWith('#') || chat.rooms.has(room))
    const argument = splitRoom(rest, unmistakable)
    const leave = (): void => {
      for (const room of splitRoomsToLeave(rest, unmistakable)) this.#navigator.leave(room)
    }
    const printAll = (lines: readonly string[]) => {
      for (const line of lines) this.#output.notice(line)
    }

    const acts: Readonly<Record<CommandName, () => void>> = {
      join: () => {
        for (const room of splitRoomList(rest, known)) this.#navigator.join(room)
      },
      leave,
      part: leave,
      query: () => this.#query(rest),
      next: () => this.#navigator.next(),
      rooms: () => printAll(describeRooms(chat)),
      names: () => this.#names(roomOf(chat, splitRoom(rest, known))),
      who: () => this.#who(rest),
      topic: () => this.#topic(ownRoomOf(chat, argument), argument.text),
      away: () => this.#away(rest),
      peers: () => printAll(describePeers(chat, Date.now())),
      whisper: () => this.#message(rest, argument),
      reply: () => chat.whispers.reply(rest),
      me: () =>
        rest === ''
          ? this.#output.refuse('type what you do: /me waves')
          : chat.sendLine(`/me ${rest}`),
      send: () => sendFiles(chat, rest, argument),
      get: () => getFiles(chat, rest),
      ignore: () => this.#ignore(rest),
      nick: () => this.#nick(rest),
      history: () => this.#showHistory(argument),
      transcript: () => this.#transcript(unquote(rest)),
      clear: () => this.#output.display?.clear(),
      help: () =>
        chat.options.json ? this.#output.notice(HELP) : this.#output.display?.print(HELP),
      quit: () => chat.options.quit(),
    }

    acts[name]()
  }

  // Single commands.

  #message(rest: string, argument: RoomArgument): void {
    if (argument.room === undefined || beginsWithPerson(this.#chat, rest))
      this.#chat.whispers.toName(rest)
    else if (argument.text === '') this.#output.refuse('type the message, too: /msg #ROOM TEXT')
    else this.#chat.sendLine(argument.text, ownRoomOf(this.#chat, argument))
  }

  /** As in IRC, /query without a name closes the private room. */
  #query(rest: string): void {
    const { current } = this.#chat.rooms
    if (rest === '') {
      if (isPrivateRoom(current)) this.#navigator.leave('')
      else
        this.#refuseCommand(
          '/query',
          `type a name, too: /query NAME. ${describePeopleHere(this.#chat)}`,
        )
      return
    }
    const { room, text } = this.#chat.whispers.open(rest)
    this.#chat.rooms.add(room)
    this.#navigator.go(room)
    if (text !== '') this.#chat.sendLine(text)
  }

  #names(room: string): void {
    if (isPrivateRoom(room)) this.#who('')
    else this.#output.notice(describeNames(this.#chat, room))
  }

  #who(rest: string): void {
    const room = rest === '' ? this.#chat.rooms.current : rest
    if (room === undefined || this.#isRoomForWho(room)) {
      for (const line of describeWho(this.#chat, room)) this.#output.notice(line)
      return
    }
    const peer =
      rest === ''
        ? this.#chat.whispers.partnerIn(room)
        : findPerson(this.#chat, rest, '/who NAME')?.peer
    if (peer !== undefined) this.#output.notice(describePerson(this.#chat, peer))
  }

  /** A stranger's group must not hide a person who has its name. */
  #isRoomForWho(word: string): boolean {
    if (!knownGroups(this.#chat.lyre).includes(word)) return false
    if (word.startsWith('#') || this.#chat.rooms.has(word)) return true
    const { peers, text } = matchPeople(this.#chat, word)
    return peers.length === 0 || text !== ''
  }

  #topic(room: string, text: string): void {
    if (isPrivateRoom(room)) this.#output.refuse('a private room has no topic')
    else if (text === '') this.#output.notice(describeTopic(room, this.#chat.status.topicOf(room)))
    else if (this.#chat.maySpeak(room)) {
      this.#chat.deliveries.add(this.#chat.status.setTopic(room, text === '-' ? '' : text))
    }
  }

  #away(reason: string): void {
    const isBack = reason === '' && this.#chat.status.away !== undefined
    this.#chat.status.setAway(isBack ? undefined : reason)
    this.#output.notice(
      `you are ${describeAway(this.#chat.status.away)}${isBack ? '' : '; /away ends that'}`,
    )
    this.#output.updatePrompt()
  }

  #ignore(name: string): void {
    if (name === '') {
      const ignored = peopleIn(this.#chat.lyre).filter((peer) =>
        this.#chat.absentPeers.isIgnored(peer),
      )
      const names = ignored.map((peer) => this.#chat.formatter.nameOf(peer)).join(', ') || 'nobody'
      this.#output.notice(`you ignore ${names}; /ignore NAME changes that`)
      return
    }
    const peer = findPerson(this.#chat, name, '/ignore NAME')?.peer
    if (peer === undefined) return
    const shown = this.#chat.formatter.nameOf(peer)
    const isIgnored = this.#chat.absentPeers.toggleIgnored(peer)
    this.#output.notice(
      isIgnored
        ? `you ignore ${shown}; /ignore ${shown} shows their messages again`
        : `you see the messages of ${shown} again`,
    )
  }

  #nick(name: string): void {
    const own = sanitize(this.#chat.lyre.name)
    if (name === '') this.#output.notice(`you are ${own}; /nick NAME changes your name`)
    else if (name === this.#chat.lyre.name) this.#output.notice(`you are ${own} already`)
    else this.#chat.options.nick(name)
  }

  #showHistory(argument: RoomArgument): void {
    const { room, text: typed } = argument
    const count = typed === '' ? HISTORY_LINES : /^\d{1,6}$/.test(typed) ? Number(typed) : 0
    const group = room === undefined ? this.#chat.rooms.current : ownRoomOf(this.#chat, argument)
    if (count === 0) {
      this.#output.refuse(`type a number up to ${ROOM_LINES_MAX}: /history N`)
      return
    }
    const lines = group === undefined ? [] : this.#chat.rooms.newest(group, count)
    if (lines.length === 0) this.#output.notice('this room has no messages yet')
    this.#output.showHistory(lines)
  }

  #transcript(path: string): void {
    const before = this.#output.transcriptPath
    if (path !== '') {
      this.#output.openTranscript(path)
      this.#output.notice(
        `the transcript ${sanitize(path)} begins, whispers included; /transcript ends it`,
      )
    } else if (before === undefined) {
      this.#output.notice('there is no transcript; /transcript FILE begins one')
    } else {
      this.#output.closeTranscript()
      this.#output.notice(`the transcript ${sanitize(before)} ends here`)
    }
  }
}
