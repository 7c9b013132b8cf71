// Turns events into displayed lines, and typed lines into messages and commands. A terminal shows
// only the current room, with times, and announces only people in our rooms. Non-interactive output
// includes everything. chat.ts starts and stops the node.

import type { AgedLine } from '../../../protocol/chat/earlier.ts'
import { sorted } from '../../../src/base/sort-order.ts'
import { pluralize, sanitize } from '../../../src/base/wording.ts'
import {
  type Lyre,
  type LyreEvent,
  type OverrunEvent,
  type Peer,
  UsageError,
} from '../../../src/index.ts'
import { encodeLine, eventToJson, type JsonLine } from '../../../src/json-lines/event-lines.ts'
import { FIREWALL_ADVICE } from '../../../src/visitors/incomplete-results.ts'
import { isVisitor } from '../../../src/visitors/visitor-headers.ts'
import { AbsentPeers } from '../../shared/absent-peers.ts'
import { ROOM_LINES_MAX, type RoomSummary, Rooms } from '../../shared/chat-rooms.ts'
import { EventFormatter, formatTime } from '../../shared/event-formatter.ts'
import type { Completion } from '../../terminal/line-editor.ts'
import { colourDepth, type Terminal } from '../../terminal/terminal.ts'
import {
  type ChatContext,
  describeAway,
  describeLookalikes,
  describeNames,
  describePeers,
  describePeopleHere,
  describePerson,
  describeRooms,
  describeSelf,
  describeTopic,
  describeWho,
  knownGroups,
  NO_GROUP,
  peopleIn,
} from './command-output.ts'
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
import { ChatDeliveryTracker } from './delivery-tracker.ts'
import { EarlierLines } from './earlier.ts'
import { addresseesOf, findPerson, matchPeople } from './name-lookup.ts'
import { isPrivateRoom } from './private-rooms.ts'
import { ReceivedFiles } from './received-files.ts'
import { maySpeak } from './rights.ts'
import { type RoomArgument, splitRoom, splitRoomList, splitRoomsToLeave } from './room-argument.ts'
import { SentFiles } from './sent-files.ts'
import { ChatStatus } from './status.ts'
import { Transcript } from './transcript.ts'
import { couldBeName, isPath, splitPaths, unquote } from './typed-paths.ts'
import { UnreachedMembers } from './unreached-members.ts'
import { Whispers } from './whispers.ts'

/** How many lines /history shows by default. */
const HISTORY_LINES = 20

export type ChatEvent = LyreEvent | OverrunEvent

/** Shows lines and the prompt. */
export type Display = Pick<Terminal, 'print' | 'printLong' | 'prompt' | 'ring' | 'clear'>

export interface ConversationOptions {
  /** Whether the chat runs on a terminal, as opposed to being driven by a program. */
  readonly interactive: boolean
  readonly json: boolean
  readonly bell: boolean
  /** Neither show earlier lines, nor keep any for others. */
  readonly liveOnly: boolean
  /** The file to which the conversation is appended. */
  readonly transcript?: string | undefined
  /**
   * Restarts the node under a new name.
   * @throws UsageError if the name is invalid.
   */
  nick(name: string): void
  /** Queues typed lines until `work` is done. */
  pause(work: Promise<void>): void
  quit(): void
}

/** The room that stores a line. */
interface LinePlace {
  /** For a line that waits until its room is the current one. */
  readonly group?: string | undefined
  /** For a line that is printed at once, such as a whisper or our own topic. */
  readonly room?: string | undefined
}

export class Conversation {
  readonly deliveries = new ChatDeliveryTracker()
  readonly unreached = new UnreachedMembers((line) => this.notice(line))
  readonly sent: SentFiles
  readonly #options: ConversationOptions
  readonly #rooms = new Rooms()
  readonly #absentPeers = new AbsentPeers()
  #display: Display | undefined
  readonly #received: ReceivedFiles
  readonly #whispers: Whispers
  readonly #status: ChatStatus
  #earlier: EarlierLines | undefined
  #transcript: Transcript | undefined
  #lyre: Lyre
  #formatter: EventFormatter
  /** True while /nick is replacing our node. */
  #renaming = false
  /** The former groups of reconnecting peers, by uuid. Joining these again is not announced. */
  readonly #returning = new Map<string, Set<string>>()
  #namesakeReported = false
  #hasFailed = false

  /** @throws UsageError if the transcript cannot be written. */
  constructor(lyre: Lyre, options: ConversationOptions) {
    this.#options = options
    this.#lyre = lyre
    this.#formatter = this.#createFormatter(lyre)

    const notice = (line: string): void => this.notice(line)
    const refuse = (line: string): void => this.#refuse(line)
    const isIgnored = (peer: Peer): boolean => this.#absentPeers.isIgnored(peer)
    const nameOf = (peer: Peer): string => this.#formatter.nameOf(peer)

    this.sent = new SentFiles(lyre, {
      notice,
      refuse,
      nameOf,
      sendLine: (group, line) => this.#sendLine(line, group),
    })
    const { interactive } = options
    this.#received = new ReceivedFiles(lyre, { notice, refuse, nameOf, isIgnored, interactive })

    this.#whispers = new Whispers({
      context: () => this.#context,
      deliveries: this.deliveries,
      echo: (text, room) => this.#echo(text, room),
    })

    this.#status = new ChatStatus(lyre, {
      topic: (room, topic, from) => {
        if (from === undefined) this.#announce(describeTopic(room, topic), { room })
        else if (!isIgnored(from)) this.#announce(describeTopic(room, topic), { group: room })
      },
      away: (peer, reason) => {
        if (isIgnored(peer) || !this.#isRelevant(peer)) return
        this.#announce(`${nameOf(peer)} is ${describeAway(reason)}`)
      },
    })

    if (options.transcript !== undefined) this.#openTranscript(options.transcript)
  }

  /** Sets where lines are shown. */
  show(display: Display): void {
    this.#display = display
  }

  /** Attaches to a started node: the first one, or its replacement after /nick. */
  enter(lyre: Lyre): void {
    this.#lyre = lyre
    this.#formatter = this.#createFormatter(lyre)
    this.sent.enter(lyre)
    this.#received.enter(lyre)
    this.#status.enter(lyre)
    // The deliveries listen to the node themselves, because handleEvent() misses events if the
    // output is read slowly.
    this.deliveries.watch(lyre)
    for (const group of lyre.ownGroups()) {
      this.#rooms.add(group)
      this.#received.join(group)
      void this.unreached.find(lyre, group)
    }
    if (!this.#options.liveOnly) {
      // Show earlier lines only on a terminal, because a program could mistake an old line for a
      // new command.
      const show = this.#options.interactive ? this.#showEarlier.bind(this) : undefined
      this.#earlier = new EarlierLines(lyre, { show, former: this.#earlier })
    }
    const { uuid, name, endpoint, headers } = lyre
    if (this.#options.json) {
      this.#write({ event: 'start', time: Date.now(), uuid, name, endpoint, headers })
    }
    this.#prompt()
  }

  greet(): void {
    for (const line of describeSelf(this.#lyre)) this.notice(line)
  }

  /** Whether a file transfer, or the search for members that miss a line, is in progress. */
  get isBusy(): boolean {
    return this.sent.isBusy || this.#received.isBusy || this.unreached.isBusy
  }

  /** Whether a command has failed, a file has not arrived, or events were dropped. */
  get hasFailed(): boolean {
    return this.#hasFailed
  }

  close(): void {
    this.#transcript?.close()
    this.#transcript = undefined
  }

  /** Shows a status line, as opposed to a message. */
  notice(line: string): void {
    if (this.#options.json) this.#write({ event: 'notice', time: Date.now(), text: line })
    else this.#print(this.#formatter.notice(line), Date.now())
  }

  #refuse(line: string): void {
    this.#hasFailed = true
    this.notice(line)
  }

  // Renaming. It needs a new node, because a node sends its name only once.

  /**
   * Call it before /nick stops our node. Remembers the peers' groups, so that their rejoining is
   * not announced.
   */
  beginRenaming(): void {
    this.#renaming = true
    for (const { uuid, groups } of this.#lyre.peers()) this.#returning.set(uuid, new Set(groups))
  }

  /** @param peers the peers that were here before. */
  endRenaming(peers: readonly Peer[]): void {
    this.#renaming = false
    const missing = peers.filter(
      (peer) => !isVisitor(peer) && this.#lyre.peer(peer.uuid) === undefined,
    )
    for (const { uuid } of missing) this.#returning.delete(uuid)
    const names = missing
      .filter((peer) => this.#isRelevant(peer))
      .map((peer) => this.#formatter.nameOf(peer))
    const rest = names.length === 0 ? '' : `; not found again yet: ${sorted(names).join(', ')}`
    this.notice(`you are now ${sanitize(this.#lyre.name)}${rest}`)
  }

  // Events.

  handleEvent(given: ChatEvent): void {
    // `lost` also counts internal messages about files, so limit it to the messages that the person
    // wrote.
    const event =
      given.type === 'exit'
        ? { ...given, lost: Math.min(given.lost, this.deliveries.lostAt(given.peer.uuid)) }
        : given
    // Live values are not shown. The chat only uses them to offer files.
    if (event.type === 'value') return

    const now = Date.now()
    const { json, bell } = this.#options
    const message = event.type === 'shout' || event.type === 'whisper'
    if (message && this.#absentPeers.isIgnored(event.peer)) return
    if (event.type === 'warning' && event.code === 'offer-failed') {
      this.notice(sanitize(event.text))
      return
    }

    this.#absentPeers.handleEvent(event, now)
    this.pollPresence(now)
    const room = event.type === 'whisper' ? this.#whispers.handleWhisper(event.peer) : undefined
    if (event.type === 'overrun') this.#hasFailed = true
    if (event.type === 'stop') this.#reportDepartures(Number.POSITIVE_INFINITY)
    if (json) this.#write(eventToJson(event, now))

    const text = this.#describe(event, now)
    if (text === undefined || !this.#isAnnounced(event)) return
    const named = message && this.#formatter.isNamed(event.content)
    this.#post(text, { group: 'group' in event ? event.group : undefined, room, message, named })
    if (bell && (named || event.type === 'whisper')) this.#display?.ring()
    if (event.type === 'enter' || event.type === 'join') this.#reportNamesake(event.peer)
  }

  /**
   * Reports quiet peers that respond again, and departed peers that have not returned. Neither has
   * an event, so call it once a second.
   */
  pollPresence(now: number): void {
    this.#reportDepartures(now)
    for (const peer of this.#absentPeers.takeReturned(this.#lyre)) {
      if (this.#isRelevant(peer)) this.#announce(`${this.#formatter.nameOf(peer)} is back`)
    }
  }

  #reportDepartures(now: number): void {
    for (const { peer, text, at } of this.#absentPeers.takeDepartures(now)) {
      if (this.#isRelevant(peer)) this.#post(text, { at })
    }
  }

  /** Whether to announce changes of a peer. A terminal announces only the people in our rooms. */
  #isRelevant(peer: Pick<Peer, 'groups'> & Partial<Pick<Peer, 'headers' | 'uuid'>>): boolean {
    if (!this.#options.interactive) return true
    const { groups, headers = {}, uuid = '' } = peer
    if (this.#whispers.roomWith(uuid) !== undefined) return true
    return !isVisitor({ headers }) && groups.some((group) => this.#rooms.has(group))
  }

  /** Messages and lost messages are always shown, also those of peers outside our rooms. */
  #isAnnounced(event: ChatEvent): boolean {
    if (!('peer' in event) || event.type === 'shout' || event.type === 'whisper') return true
    if (event.type === 'exit' && event.lost > 0) return true
    return this.#isRelevant('group' in event ? { groups: [event.group ?? ''] } : event.peer)
  }

  /** @returns undefined if the event does not interest a person, or is reported later. */
  #describe(event: ChatEvent, now: number): string | undefined {
    // As a side effect, this frees the colour of a peer that has left.
    const text = this.#formatter.describe(event)
    if (this.#options.json) return text
    if (event.type === 'stop') return this.#renaming ? undefined : text
    // Hide `list-incomplete`: the chat waits for complete lists itself, and the advice is meant for
    // programmers.
    if (event.type === 'warning')
      return event.afterGoodbye || event.code === 'list-incomplete' ? undefined : text
    if (event.type === 'exit') return this.#describeExit(event, { text, now })
    if (event.type === 'enter') return this.#describeEnter(event.peer, text)
    if (event.type === 'join' && this.#isReturning(event.peer, event.group)) return undefined
    const isPresence = event.type !== 'shout' && event.type !== 'whisper' && 'peer' in event
    return isPresence && isVisitor(event.peer) ? undefined : text
  }

  #describeExit(
    { peer, cause, lost }: Extract<ChatEvent, { type: 'exit' }>,
    { text, now }: { readonly text: string; readonly now: number },
  ): string | undefined {
    if (cause === 'stop') return lost === 0 ? undefined : text
    this.#returning.delete(peer.uuid)
    if (isVisitor(peer) && lost === 0) return undefined
    if (lost > 0 && !this.#isRelevant(peer)) return text
    return this.#absentPeers.postpone(peer, { cause, at: now, text }) ? undefined : text
  }

  #describeEnter(peer: Peer, text: string): string | undefined {
    if (isVisitor(peer) || this.#returning.has(peer.uuid)) return undefined
    const former = this.#absentPeers.takeFormer(peer)
    if (former === undefined) return text
    const isRenamed = former.peer.name !== peer.name
    if (!isRenamed && former.reported) return text
    this.#returning.set(peer.uuid, new Set(former.peer.groups))
    this.#whispers.handleReturn(former.peer.uuid, peer)
    this.#prompt()
    const name = this.#formatter.nameOf(peer)
    if (!isRenamed) return this.#formatter.notice(`${name} is back`)
    return this.#formatter.notice(`${this.#formatter.nameOf(former.peer)} is now ${name}`)
  }

  #isReturning({ uuid }: Peer, group: string): boolean {
    const groups = this.#returning.get(uuid)
    const isReturning = groups?.delete(group) === true
    if (groups?.size === 0) this.#returning.delete(uuid)
    return isReturning
  }

  #showEarlier(group: string, source: Peer, given: readonly AgedLine[]): void {
    const lines = given.filter((line) => !this.#absentPeers.isIgnored(line))
    if (lines.length === 0 || this.#absentPeers.isIgnored(source)) return
    const what = `${pluralize(lines.length, 'earlier line')} of ${sanitize(group)}`
    this.#post(this.#formatter.notice(`${this.#formatter.nameOf(source)} remembers ${what}`), {
      group,
    })
    for (const line of lines)
      this.#post(this.#formatter.earlier(line, group), { group, message: true })
  }

  /** Warns once if a peer has our name, which is the default for two terminals of one user. */
  #reportNamesake({ name }: Peer): void {
    if (this.#namesakeReported || this.#options.json || name !== this.#lyre.name) return
    this.#namesakeReported = true
    this.notice(`somebody else is called ${sanitize(name)}, too; /nick NAME changes your name`)
  }

  // Typed lines.

  /** A person begins to type a line. */
  handleTyping(): void {
    this.#whispers.handleTyping()
  }

  handleLine(line: string): void {
    try {
      // Do not send an indented command to the room: it could be a /msg with a secret. A script may
      // pass on any other text.
      const isIndented = this.#options.interactive
        ? isIndentedCommand(line)
        : isIndentedCommand(line, PRIVATE_COMMANDS) || (/^\s/.test(line) && resemblesQuery(line))
      if (isIndented) {
        const reason = 'nothing is sent: remove the space before the command, or begin with //'
        this.#refuseCommand(line, reason)
        return
      }
      // A script's `/query $NAME` with an empty variable must not close its private room.
      if (!this.#options.interactive && /^\/query +$/.test(line)) {
        this.#refuseCommand(line, 'the name after /query is empty')
        return
      }
      if (line.trim() === '' || this.#received.answer(line)) return
      // A second /get confirms or replaces the question of the first.
      if (!line.startsWith('/') || parseCommand(line).names.join() !== 'get')
        this.#received.dismiss()

      if (isBlockOfText(line)) this.#sendLine(line)
      else if (line.startsWith('//')) this.#sendLine(line.slice(1))
      else if (line.startsWith('/')) this.#command(line)
      else this.#sendLine(line)
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
      this.#refuse(error.message)
    }
  }

  handleShortcut(key: string): void {
    const room = this.#rooms.list()[(Number(key) + 9) % 10]
    if (key === 'a') this.#next()
    else if (room !== undefined) this.#go(room.group)
  }

  complete(before: string): Completion {
    return completeLine(before, {
      addressees: addresseesOf(this.#context),
      ownGroups: this.#lyre.ownGroups(),
      groups: this.#lyre.peerGroups(),
    })
  }

  #command(line: string): void {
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
    this.#refuse(reason)
    if (this.#options.interactive || !mayMeanQuery(line, addresseesOf(this.#context))) return
    const room = this.#whispers.openEmpty(parseCommand(line.trimStart()).rest)
    this.#rooms.add(room)
    this.#go(room)
  }

  #execute(name: CommandName, rest: string): void {
    const context = this.#context
    const known = knownGroups(this.#lyre)
    // A stranger's group must not turn the count of /history or the text of /topic into a room.
    const unmistakable = known.filter((room) => room.startsWith('#') || this.#rooms.has(room))
    const argument = splitRoom(rest, unmistakable)
    const leave = (): void => {
      for (const room of splitRoomsToLeave(rest, unmistakable)) this.#leave(room)
    }
    const printAll = (lines: readonly string[]) => {
      for (const line of lines) this.notice(line)
    }

    const acts: Readonly<Record<CommandName, () => void>> = {
      join: () => {
        for (const room of splitRoomList(rest, known)) this.#join(this.#roomCalled(room))
      },
      leave,
      part: leave,
      query: () => this.#query(rest),
      next: () => this.#next(),
      rooms: () => printAll(describeRooms(context)),
      names: () => this.#names(this.#roomOf(splitRoom(rest, known))),
      who: () => this.#who(rest),
      topic: () => this.#topic(this.#ownRoomOf(argument), argument.text),
      away: () => this.#away(rest),
      peers: () => printAll(describePeers(context, Date.now())),
      whisper: () => this.#message(rest, argument),
      reply: () => this.#whispers.reply(rest),
      me: () =>
        rest === '' ? this.#refuse('type what you do: /me waves') : this.#sendLine(`/me ${rest}`),
      send: () => this.#send(rest, argument),
      get: () => this.#get(rest),
      ignore: () => this.#ignore(rest),
      nick: () => this.#nick(rest),
      history: () => this.#showHistory(argument),
      transcript: () => this.#keep(unquote(rest)),
      clear: () => this.#display?.clear(),
      help: () => (this.#options.json ? this.notice(HELP) : this.#display?.print(HELP)),
      quit: () => this.#options.quit(),
    }

    acts[name]()
  }

  /**
   * The room that a command names, or else the current one.
   * @throws UsageError if there is none, or if the only argument looks like a misspelt room.
   */
  #roomOf({ room, text }: RoomArgument): string {
    if (room !== undefined) return room
    if (/^#\S+$/.test(text))
      throw new UsageError(`there is no room ${sanitize(text)}; /rooms lists them`)
    return this.#currentRoom()
  }

  /** Like #roomOf(), for a command that only a member can use. */
  #ownRoomOf(argument: RoomArgument): string {
    const room = this.#roomOf(argument)
    if (this.#rooms.has(room)) return room
    throw new UsageError(`you are not in ${sanitize(room)}; type /join ${sanitize(room)} first`)
  }

  #currentRoom(): string {
    const { current } = this.#rooms
    if (current === undefined) throw new UsageError(NO_GROUP)
    return current
  }

  /** Absent people count too, so that nothing private reaches a room that has their name. */
  #beginsWithPerson(rest: string): boolean {
    return (
      matchPeople(this.#context, rest).peers.length > 0 ||
      this.#absentPeers.gone(rest) !== undefined ||
      this.unreached.nameIn(rest) !== undefined
    )
  }

  #message(rest: string, argument: RoomArgument): void {
    if (argument.room === undefined || this.#beginsWithPerson(rest)) this.#whispers.toName(rest)
    else if (argument.text === '') this.#refuse('type the message, too: /msg #ROOM TEXT')
    else this.#sendLine(argument.text, this.#ownRoomOf(argument))
  }

  #sendLine(body: string, group = this.#rooms.current): void {
    if (group === undefined) {
      this.deliveries.add([])
      this.notice(NO_GROUP)
      return
    }
    if (isPrivateRoom(group)) {
      this.#whispers.toRoom(group, body)
      return
    }
    if (!this.#maySpeak(group)) return
    // Visitors are not announced, but they read messages as all members do.
    const members = this.#lyre.peersInGroup(group)
    this.#lyre.shout(group, body)
    this.#earlier?.recordOwn(group, body)
    this.deliveries.add(members)
    void this.unreached.handleLine(this.#lyre, group)
    this.#echo(this.#formatter.own(body, { group }), group)
    if (members.length > 0) return
    // Without a terminal, undelivered messages are reported at exit instead.
    if (this.#options.interactive) this.notice(`nobody else is in ${sanitize(group)}`)
  }

  #join(group: string): void {
    if (group === '') {
      this.#refuse('type a group, too: /join GROUP')
      return
    }
    if (this.#rooms.has(group) || !this.#lyre.join(group)) {
      this.#go(group)
      return
    }
    this.#received.join(group)
    this.#earlier?.join(group)
    void this.unreached.find(this.#lyre, group)
    this.#rooms.add(group)
    this.#rooms.enter(group)
    this.#received.dismiss()
    this.#prompt()
    this.notice(`you join ${sanitize(group)}; others there: ${peopleIn(this.#lyre, group).length}`)
    for (const line of describeLookalikes(this.#lyre, group)) this.notice(line)
  }

  /** Goes to a room that exists, and shows what was missed there. */
  #go(group: string): void {
    const { lines, droppedCount } = this.#rooms.enter(group)
    this.#received.dismiss()
    this.#prompt()
    if (isPrivateRoom(group)) {
      this.#whispers.introduce(group)
      return
    }
    const count = peopleIn(this.#lyre, group).length
    this.notice(`you are back in ${sanitize(group)}; others there: ${count}`)
    if (droppedCount > 0) this.notice(`${droppedCount} older lines were not kept`)
    for (const { at, text } of lines) this.#show(text, at)
  }

  #next(): void {
    const group = this.#rooms.nextUnread()
    if (group === undefined) this.notice('there is nothing unread')
    else this.#go(group)
  }

  #leave(rest: string): void {
    const before = this.#rooms.current
    // As in IRC, the name of a person closes the private room.
    const meant = [rest, `@${rest}`].map((typed) => this.#roomCalled(typed))
    const room = rest === '' ? (before ?? '') : (meant.find((one) => this.#rooms.has(one)) ?? rest)
    const label = sanitize(this.#whispers.labelOf(room))
    if (!this.#rooms.has(room)) {
      this.#refuse(room === '' ? NO_GROUP : `you are not in ${label}`)
      return
    }

    this.#rooms.remove(room)
    this.#received.leave(room)
    if (isPrivateRoom(room)) this.sent.withdrawFrom(this.#whispers.close(room))
    else {
      this.#lyre.leave(room)
      this.sent.leave(room)
      this.#earlier?.leave(room)
      this.#status.leave(room)
    }

    const { current } = this.#rooms
    if (current !== undefined && current !== before && this.#options.interactive) {
      this.notice(`you leave ${label}`)
      this.#go(current)
    } else {
      const next = current === undefined ? 'no group' : sanitize(this.#whispers.labelOf(current))
      this.notice(`you leave ${label}; your lines go to ${next}`)
      this.#prompt()
    }
  }

  /** Resolves a typed group name, or the label `@bob` of a private room, to the key of the room. */
  #roomCalled(typed: string): string {
    const isMeant = ({ group }: RoomSummary): boolean => this.#whispers.labelOf(group) === typed
    return this.#rooms.list().find(isMeant)?.group ?? typed
  }

  /** As in IRC, /query without a name closes the private room. */
  #query(rest: string): void {
    const { current } = this.#rooms
    if (rest === '') {
      if (isPrivateRoom(current)) this.#leave('')
      else
        this.#refuseCommand(
          '/query',
          `type a name, too: /query NAME. ${describePeopleHere(this.#context)}`,
        )
      return
    }
    const { room, text } = this.#whispers.open(rest)
    this.#rooms.add(room)
    this.#go(room)
    if (text !== '') this.#sendLine(text)
  }

  #names(room: string): void {
    if (isPrivateRoom(room)) this.#who('')
    else this.notice(describeNames(this.#context, room))
  }

  #who(rest: string): void {
    const room = rest === '' ? this.#rooms.current : rest
    if (room === undefined || this.#isRoomForWho(room)) {
      for (const line of describeWho(this.#context, room)) this.notice(line)
      return
    }
    const peer =
      rest === ''
        ? this.#whispers.partnerIn(room)
        : findPerson(this.#context, rest, '/who NAME')?.peer
    if (peer !== undefined) this.notice(describePerson(this.#context, peer))
  }

  /** A stranger's group must not hide a person who has its name. */
  #isRoomForWho(word: string): boolean {
    if (!knownGroups(this.#lyre).includes(word)) return false
    if (word.startsWith('#') || this.#rooms.has(word)) return true
    const { peers, text } = matchPeople(this.#context, word)
    return peers.length === 0 || text !== ''
  }

  #topic(room: string, text: string): void {
    if (isPrivateRoom(room)) this.#refuse('a private room has no topic')
    else if (text === '') this.notice(describeTopic(room, this.#status.topicOf(room)))
    else if (this.#maySpeak(room)) {
      this.deliveries.add(this.#status.setTopic(room, text === '-' ? '' : text))
    }
  }

  #maySpeak(room: string): boolean {
    if (maySpeak(this.#lyre, room)) return true
    const advice = `An owner allows it with: lyre allow ROLE shout ${sanitize(room)}`
    this.#refuse(`not sent: this device may not shout to ${sanitize(room)}. ${advice}`)
    return false
  }

  #away(reason: string): void {
    const isBack = reason === '' && this.#status.away !== undefined
    this.#status.setAway(isBack ? undefined : reason)
    this.notice(`you are ${describeAway(this.#status.away)}${isBack ? '' : '; /away ends that'}`)
    this.#prompt()
  }

  #send(rest: string, argument: RoomArgument): void {
    if (argument.room !== undefined && !this.#beginsWithPerson(rest) && !isPath(rest)) {
      this.sent.toRoom(this.#ownRoomOf(argument), argument.text)
      return
    }

    // The argument is ambiguous if the name of a file begins with the name of a person.
    const { peers, text } = matchPeople(this.#context, rest)
    if (peers.length > 0 && text !== '' && isPath(rest) && isPath(text)) {
      throw new UsageError(
        `there are both "${sanitize(rest)}" and "${sanitize(text)}": put the one that you mean in quotes`,
      )
    }

    if (peers.length > 0 && !isPath(rest)) {
      const found = findPerson(this.#context, rest, '/send NAME FILE')
      this.#sendTo(found?.peer, found?.text ?? '')
      return
    }

    // The name may belong to a member that has come since the last search.
    for (const group of this.#lyre.ownGroups()) void this.unreached.find(this.#lyre, group)
    const unreached = this.unreached.nameIn(rest)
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

    const room = this.#currentRoom()
    if (isPrivateRoom(room)) this.#sendTo(this.#whispers.partnerIn(room), rest)
    else this.sent.toRoom(room, rest)
  }

  #sendTo(peer: Peer | undefined, typed: string): void {
    if (peer === undefined) return
    const name = this.#formatter.nameOf(peer)
    if (this.#status.isChat(peer)) this.sent.toPerson(peer, typed)
    else this.#refuse(`${name} cannot get private files: that needs a current lyre chat`)
  }

  #get(rest: string): void {
    const room = this.#rooms.current
    const from = isPrivateRoom(room) ? this.#whispers.partnerIn(room) : room
    // Hold back further input, because the next line may answer the confirmation prompt.
    if (from !== undefined || room === undefined)
      this.#options.pause(this.#received.get(from, rest))
  }

  #ignore(name: string): void {
    if (name === '') {
      const ignored = peopleIn(this.#lyre).filter((peer) => this.#absentPeers.isIgnored(peer))
      const names = ignored.map((peer) => this.#formatter.nameOf(peer)).join(', ') || 'nobody'
      this.notice(`you ignore ${names}; /ignore NAME changes that`)
      return
    }
    const peer = findPerson(this.#context, name, '/ignore NAME')?.peer
    if (peer === undefined) return
    const shown = this.#formatter.nameOf(peer)
    const isIgnored = this.#absentPeers.toggleIgnored(peer)
    this.notice(
      isIgnored
        ? `you ignore ${shown}; /ignore ${shown} shows their messages again`
        : `you see the messages of ${shown} again`,
    )
  }

  #nick(name: string): void {
    const own = sanitize(this.#lyre.name)
    if (name === '') this.notice(`you are ${own}; /nick NAME changes your name`)
    else if (name === this.#lyre.name) this.notice(`you are ${own} already`)
    else this.#options.nick(name)
  }

  #showHistory(argument: RoomArgument): void {
    const { room, text: typed } = argument
    const count = typed === '' ? HISTORY_LINES : /^\d{1,6}$/.test(typed) ? Number(typed) : 0
    const group = room === undefined ? this.#rooms.current : this.#ownRoomOf(argument)
    if (count === 0) {
      this.#refuse(`type a number up to ${ROOM_LINES_MAX}: /history N`)
      return
    }
    const lines = group === undefined ? [] : this.#rooms.newest(group, count)
    if (lines.length === 0) this.notice('this room has no messages yet')
    const now = Date.now()
    for (const { at, text } of lines) {
      if (this.#options.json) this.notice(`${formatTime({ at, now })} ${text}`)
      else this.#display?.print(this.#formatter.timed(text, { at, now }))
    }
  }

  #keep(path: string): void {
    const before = this.#transcript
    if (path !== '') {
      this.#openTranscript(path)
      this.notice(`the transcript ${sanitize(path)} begins, whispers included; /transcript ends it`)
    } else if (before === undefined) {
      this.notice('there is no transcript; /transcript FILE begins one')
    } else {
      this.close()
      this.notice(`the transcript ${sanitize(before.path)} ends here`)
    }
  }

  #openTranscript(path: string): void {
    const next = new Transcript(path, (message) => this.#refuse(message))
    this.close()
    this.#transcript = next
  }

  // Output.

  /**
   * Stores a line in its room (by default the current room), and prints it if that room is the
   * current one.
   */
  #post(
    text: string,
    about: LinePlace & {
      readonly message?: boolean
      readonly named?: boolean
      readonly at?: number
    } = {},
  ): void {
    const { interactive, json } = this.#options
    const line = { at: about.at ?? Date.now(), text }
    const group = about.group ?? about.room ?? this.#rooms.current
    const shown = !interactive || about.group === undefined
    const here = group === undefined || this.#rooms.keep(group, line, { ...about, shown })
    this.#transcript?.add(text, line.at)
    if (json) return
    if (here) this.#show(text, line.at)
    else this.#prompt()
  }

  /** Shows a message of our own to a person. */
  #echo(text: string, group = this.#rooms.current): void {
    const at = Date.now()
    if (group !== undefined) this.#rooms.keep(group, { at, text }, { shown: true })
    this.#transcript?.add(text, at)
    if (this.#options.interactive) this.#show(text, at)
  }

  #print(text: string, at: number): void {
    this.#transcript?.add(text, at)
    this.#show(text, at)
  }

  #show(text: string, at: number): void {
    const { interactive } = this.#options
    this.#display?.print(interactive ? this.#formatter.timed(text, { at, now: Date.now() }) : text)
  }

  #write(line: JsonLine): void {
    const json = encodeLine(line)
    if (typeof json === 'string') this.#display?.print(json.trimEnd())
    else this.#display?.printLong(json)
  }

  #prompt(): void {
    const { current } = this.#rooms
    const label = current === undefined ? undefined : this.#whispers.labelOf(current)
    const isAway = this.#status.away !== undefined
    this.#display?.prompt(this.#formatter.prompt(label, this.#rooms.list(), { isAway }))
  }

  /** Shows a change that is not a node event, such as a new topic. */
  #announce(line: string, place: LinePlace = {}): void {
    if (this.#options.json) this.notice(line)
    else this.#post(this.#formatter.notice(line), place)
  }

  get #context(): ChatContext {
    return {
      lyre: this.#lyre,
      formatter: this.#formatter,
      rooms: this.#rooms,
      absentPeers: this.#absentPeers,
      status: this.#status,
      labelOf: (room) => this.#whispers.labelOf(room),
      notice: (line) => this.notice(line),
      refuse: (line) => this.#refuse(line),
    }
  }

  #createFormatter(lyre: Lyre): EventFormatter {
    return new EventFormatter(lyre, { depth: this.#options.json ? 1 : colourDepth() })
  }
}
