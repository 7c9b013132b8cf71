// Turns events into lines, and typed lines into messages and commands. On a terminal only the current room is shown, with times,
// and only people in our rooms are announced; a program gets everything at once. chat.ts starts and stops the node.

import {
  type Lyre,
  type LyreEvent,
  type OverrunEvent,
  type Peer,
  UsageError,
} from '../../../src/index.ts'
import { encodeLine, eventToJson, type JsonLine } from '../../../src/json/json.ts'
import { sorted } from '../../shared/order.ts'
import { Presence } from '../../shared/presence.ts'
import { ROOM_LINES_MAX, Rooms } from '../../shared/rooms.ts'
import { isVisitor } from '../../shared/visitors.ts'
import { counted, formatTime, Words } from '../../shared/words.ts'
import { clean } from '../../terminal/controls.ts'
import type { Completion } from '../../terminal/editor.ts'
import { colourDepth, type Terminal } from '../../terminal/terminal.ts'
import {
  companyOf,
  describeCompany,
  describeNames,
  describePeers,
  describeRooms,
  describeSelf,
  NO_GROUP,
} from './answers.ts'
import {
  type Addressee,
  type CommandName,
  completeLine,
  findAddressees,
  HELP,
  parseCommand,
} from './commands.ts'
import { Deliveries } from './deliveries.ts'
import { EarlierLines } from './earlier.ts'
import type { AgedLine } from './earlier-messages.ts'
import { ChatFiles } from './files.ts'
import { Transcript } from './transcript.ts'

/** How many lines /history shows by default. */
const HISTORY_LINES = 20

export type ChatEvent = LyreEvent | OverrunEvent

/** Shows lines and the prompt. */
export type Display = Pick<Terminal, 'print' | 'printLong' | 'prompt' | 'ring' | 'clear'>

export interface ConversationOptions {
  /** Whether a person reads it on a terminal. */
  readonly interactive: boolean
  readonly json: boolean
  readonly bell: boolean
  /** Neither show earlier lines, nor keep any for others. */
  readonly liveOnly: boolean
  /** A file to write everything to. */
  readonly transcript?: string | undefined
  /** Starts a node with another name. @throws UsageError if nobody can have that name. */
  nick(name: string): void
  quit(): void
}

export class Conversation {
  readonly deliveries = new Deliveries()
  readonly #options: ConversationOptions
  readonly #rooms = new Rooms()
  readonly #presence = new Presence()
  #display: Display | undefined
  readonly #files: ChatFiles
  #earlier: EarlierLines | undefined
  #transcript: Transcript | undefined
  #lyre: Lyre
  #words: Words
  /** While our node is replaced by one with another name. */
  #renaming = false
  /** Groups of peers that were here before, by uuid. They join these again, which is not reported. */
  readonly #returning = new Map<string, Set<string>>()
  #whisperer: string | undefined
  #namesakeReported = false

  /** @throws UsageError if the transcript cannot be written. */
  constructor(lyre: Lyre, options: ConversationOptions) {
    this.#options = options
    this.#lyre = lyre
    this.#words = this.#wordsOf(lyre)
    this.#files = new ChatFiles(lyre, {
      notice: (line) => this.notice(line),
      say: (group, line) => this.#shout(line, group),
      isIgnored: (peer) => this.#presence.isIgnored(peer),
    })
    if (options.transcript !== undefined) this.#openTranscript(options.transcript)
  }

  /** Sets where lines are shown. */
  show(display: Display): void {
    this.#display = display
  }

  /** Continues with another node, which has started. */
  enter(lyre: Lyre): void {
    this.#lyre = lyre
    this.#words = this.#wordsOf(lyre)
    this.#files.enter(lyre)
    // Not in handleEvent(), which misses events if the reader is slow.
    lyre.on('exit', ({ peer, lost }) => this.deliveries.settle(peer.uuid, lost))
    for (const group of lyre.ownGroups()) {
      this.#rooms.add(group)
      this.#files.join(group)
    }
    if (!this.#options.liveOnly) {
      // A program could take an old line for an order.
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

  close(): void {
    this.#transcript?.close()
    this.#transcript = undefined
  }

  /** Shows a line of the command itself. */
  notice(line: string): void {
    if (this.#options.json) this.#write({ event: 'notice', time: Date.now(), text: line })
    else this.#print(this.#words.notice(line), Date.now())
  }

  // A new name takes a new node, because a node sends its name only once.

  /** Our node is about to stop. One with another name follows. */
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
      .filter((peer) => this.#isNear(peer))
      .map((peer) => this.#words.nameOf(peer))
    const rest = names.length === 0 ? '' : `; not found again yet: ${sorted(names).join(', ')}`
    this.notice(`you are now ${clean(this.#lyre.name)}${rest}`)
  }

  // Events.

  handleEvent(given: ChatEvent): void {
    // The node also counts its messages about files, which the person has not written.
    const event =
      given.type === 'exit'
        ? { ...given, lost: Math.min(given.lost, this.deliveries.lostAt(given.peer.uuid)) }
        : given
    // Files are offered as live values, which are not for people.
    if (event.type === 'value') return
    const now = Date.now()
    const { json, bell } = this.#options
    const message = event.type === 'shout' || event.type === 'whisper'
    if (message && this.#presence.isIgnored(event.peer)) return
    // ChatFiles shows it.
    if (event.type === 'warning' && event.code === 'offer-failed') return
    this.#presence.handleEvent(event, now)
    this.look(now)
    if (event.type === 'whisper') this.#whisperer = event.peer.uuid
    if (event.type === 'stop') this.#reportDepartures(Number.POSITIVE_INFINITY)
    if (json) this.#write(eventToJson(event, now))
    const text = this.#describe(event, now)
    if (text === undefined || !this.#isAnnounced(event)) return
    const named = message && this.#words.isNamed(event.content)
    this.#post(text, { group: 'group' in event ? event.group : undefined, message, named })
    if (bell && (named || event.type === 'whisper')) this.#display?.ring()
    if (event.type === 'enter' || event.type === 'join') this.#reportNamesake(event.peer)
  }

  /** Reports peers that are heard again or have left for good. There are no events for that, so call it once a second. */
  look(now: number): void {
    this.#reportDepartures(now)
    for (const peer of this.#presence.takeReturned(this.#lyre)) {
      const back = `${this.#words.nameOf(peer)} is back`
      if (this.#options.json) this.notice(back)
      else if (this.#isNear(peer)) this.#post(this.#words.notice(back))
    }
  }

  #reportDepartures(now: number): void {
    for (const { peer, text, at } of this.#presence.takeDepartures(now)) {
      if (this.#isNear(peer)) this.#post(text, { at })
    }
  }

  /** Whether the reader cares about a peer. On a terminal, these are only the people in our rooms. */
  #isNear(peer: Pick<Peer, 'groups'> & Partial<Pick<Peer, 'headers'>>): boolean {
    if (!this.#options.interactive) return true
    const { groups, headers = {} } = peer
    return !isVisitor({ headers }) && groups.some((group) => this.#rooms.has(group))
  }

  /** Messages and lost messages are always shown, also those of peers outside our rooms. */
  #isAnnounced(event: ChatEvent): boolean {
    if (!('peer' in event) || event.type === 'shout' || event.type === 'whisper') return true
    if (event.type === 'exit' && event.lost > 0) return true
    return this.#isNear('group' in event ? { groups: [event.group ?? ''] } : event.peer)
  }

  /** @returns undefined if the event does not interest a person, or is reported later. */
  #describe(event: ChatEvent, now: number): string | undefined {
    // Also makes the colour of somebody who has left available.
    const text = this.#words.describe(event)
    if (this.#options.json) return text
    if (event.type === 'stop') return this.#renaming ? undefined : text
    if (event.type === 'warning') return event.afterGoodbye ? undefined : text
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
    if (lost > 0 && !this.#isNear(peer)) return text
    return this.#presence.postpone(peer, { cause, at: now, text }) ? undefined : text
  }

  #describeEnter(peer: Peer, text: string): string | undefined {
    if (isVisitor(peer) || this.#returning.has(peer.uuid)) return undefined
    const former = this.#presence.takeFormer(peer)
    if (former === undefined) return text
    const isRenamed = former.peer.name !== peer.name
    if (!isRenamed && former.reported) return text
    this.#returning.set(peer.uuid, new Set(former.peer.groups))
    if (this.#whisperer === former.peer.uuid) this.#whisperer = peer.uuid
    const name = this.#words.nameOf(peer)
    if (!isRenamed) return this.#words.notice(`${name} is back`)
    return this.#words.notice(`${this.#words.nameOf(former.peer)} is now ${name}`)
  }

  #isReturning({ uuid }: Peer, group: string): boolean {
    const groups = this.#returning.get(uuid)
    const isReturning = groups?.delete(group) === true
    if (groups?.size === 0) this.#returning.delete(uuid)
    return isReturning
  }

  #showEarlier(group: string, witness: Peer, given: readonly AgedLine[]): void {
    const lines = given.filter((line) => !this.#presence.isIgnored(line))
    if (lines.length === 0 || this.#presence.isIgnored(witness)) return
    const what = `${counted(lines.length, 'earlier line')} of ${clean(group)}`
    this.#post(this.#words.notice(`${this.#words.nameOf(witness)} remembers ${what}`), { group })
    for (const line of lines) this.#post(this.#words.earlier(line, group), { group, message: true })
  }

  /** Two terminals of one user have the same name by default. */
  #reportNamesake({ name }: Peer): void {
    if (this.#namesakeReported || this.#options.json || name !== this.#lyre.name) return
    this.#namesakeReported = true
    this.notice(`somebody else is called ${clean(name)}, too; /nick NAME changes your name`)
  }

  // Typed lines.

  handleLine(line: string): void {
    try {
      if (line.startsWith('//')) this.#shout(line.slice(1))
      else if (line.startsWith('/')) this.#command(line)
      else if (line.trim() !== '' && !this.#files.answer(line)) this.#shout(line)
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
      this.notice(error.message)
    }
  }

  handleShortcut(key: string): void {
    const room = this.#rooms.list()[(Number(key) + 9) % 10]
    if (key === 'a') this.#next()
    else if (room !== undefined) this.#go(room.group)
  }

  complete(before: string): Completion {
    return completeLine(before, {
      addressees: this.#addressees(),
      ownGroups: this.#lyre.ownGroups(),
      groups: this.#lyre.peerGroups(),
    })
  }

  #command(line: string): void {
    const { verb, names, rest } = parseCommand(line)
    const [name, ...others] = names
    if (name === undefined) {
      this.notice(`there is no command /${clean(verb)}; /help lists them`)
    } else if (others.length > 0) {
      this.notice(`/${clean(verb)} can be ${names.map((each) => `/${each}`).join(' or ')}`)
    } else {
      this.#execute(name, rest)
    }
  }

  #execute(name: CommandName, rest: string): void {
    const subject = {
      lyre: this.#lyre,
      words: this.#words,
      rooms: this.#rooms,
      presence: this.#presence,
    }
    const tell = (lines: readonly string[]) => {
      for (const line of lines) this.notice(line)
    }
    const acts: Readonly<Record<CommandName, () => void>> = {
      join: () => this.#join(rest),
      leave: () => this.#leave(rest),
      next: () => this.#next(),
      rooms: () => tell(describeRooms(subject)),
      names: () => this.#inRoom((group) => this.notice(describeNames(subject, group))),
      peers: () => tell(describePeers(subject, Date.now())),
      whisper: () => this.#whisperTo(rest, describeCompany(subject)),
      reply: () => this.#reply(rest),
      me: () =>
        rest === '' ? this.notice('type what you do: /me waves') : this.#shout(`/me ${rest}`),
      send: () => this.#inRoom((group) => this.#files.send(group, rest)),
      get: () => this.#inRoom((group) => this.#files.get(group, rest)),
      ignore: () => this.#ignore(rest, describeCompany(subject)),
      nick: () => this.#nick(rest),
      history: () => this.#showHistory(rest),
      transcript: () => this.#keep(rest),
      clear: () => this.#display?.clear(),
      help: () => (this.#options.json ? this.notice(HELP) : this.#display?.print(HELP)),
      quit: () => this.#options.quit(),
    }
    acts[name]()
  }

  #inRoom(act: (group: string) => void): void {
    const group = this.#rooms.current
    if (group === undefined) this.notice(NO_GROUP)
    else act(group)
  }

  #shout(said: string, group = this.#rooms.current): void {
    if (group === undefined) {
      this.deliveries.add([])
      this.notice(NO_GROUP)
      return
    }
    // Visitors are not announced, but they read messages as all members do.
    const members = this.#lyre.peersInGroup(group)
    this.#lyre.shout(group, said)
    this.#earlier?.said(group, said)
    this.deliveries.add(members)
    this.#echo(this.#words.own(said, { group }), group)
    if (members.length > 0) return
    // A program gets this at its end.
    if (this.#options.interactive) this.notice(`nobody else is in ${clean(group)}`)
  }

  #join(group: string): void {
    if (group === '') {
      this.notice('type a group, too: /join GROUP')
      return
    }
    if (!this.#lyre.join(group)) {
      this.#go(group)
      return
    }
    this.#files.join(group)
    this.#earlier?.join(group)
    this.#rooms.add(group)
    this.#rooms.enter(group)
    this.#prompt()
    this.notice(`you join ${clean(group)}; others there: ${companyOf(this.#lyre, group).length}`)
  }

  /** Goes to a room that exists, and shows what was missed there. */
  #go(group: string): void {
    const { lines, droppedCount } = this.#rooms.enter(group)
    this.#prompt()
    const count = companyOf(this.#lyre, group).length
    this.notice(`you are back in ${clean(group)}; others there: ${count}`)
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
    const group = rest === '' ? (before ?? '') : rest
    if (!this.#lyre.leave(group)) {
      this.notice(group === '' ? NO_GROUP : `you are not in ${clean(group)}`)
      return
    }
    this.#rooms.remove(group)
    this.#files.leave(group)
    this.#earlier?.leave(group)
    const { current } = this.#rooms
    if (current !== undefined && current !== before && this.#options.interactive) {
      this.notice(`you leave ${clean(group)}`)
      this.#go(current)
    } else {
      const next = current === undefined ? 'no group' : clean(current)
      this.notice(`you leave ${clean(group)}; your lines go to ${next}`)
      this.#prompt()
    }
  }

  #whisperTo(rest: string, company: string): void {
    const peer = this.#findPeer(rest, { usage: '/whisper NAME TEXT', company })
    if (peer === undefined) {
      this.deliveries.add([])
    } else {
      const { text } = this.#findAddressees(rest)
      if (text === '') this.notice('type the message, too: /whisper NAME TEXT')
      else this.#whisper(peer, text)
    }
  }

  /** The peer whose name a line begins with. If there is none or several, this prints a notice. */
  #findPeer(
    line: string,
    { usage, company }: { readonly usage: string; readonly company: string },
  ): Peer | undefined {
    const { peers } = this.#findAddressees(line)
    const [peer, ...others] = peers
    if (others.length > 0) {
      const names = sorted(peers.map((each) => this.#words.nameOf(each))).join(', ')
      this.notice(`several people have that name; type one of these: ${names}`)
      return undefined
    }
    if (peer !== undefined) return peer
    const [wanted = ''] = line.split(/\s/)
    const gone = this.#presence.gone(line)
    if (gone !== undefined) {
      const time = formatTime({ at: gone.at, now: Date.now() })
      const cause = gone.cause === 'goodbye' ? '' : `: ${this.#words.causeOf(gone.cause)}`
      this.notice(`${clean(gone.name)} left at ${time}${cause}. ${company}`)
    } else if (wanted === '') this.notice(`type a name, too: ${usage}. ${company}`)
    else this.notice(`${clean(wanted)} is not here. ${company}`)
    return undefined
  }

  #reply(text: string): void {
    const peer = this.#lyre.peer(this.#whisperer ?? '')
    if (this.#whisperer === undefined) this.notice('you have got no whisper yet')
    else if (peer === undefined) this.notice('the person who whispered to you has left')
    else if (text === '')
      this.notice(`type the answer to ${this.#words.nameOf(peer)}, too: /reply TEXT`)
    else this.#whisper(peer, text)
  }

  #whisper(peer: Peer, text: string): void {
    const name = this.#words.nameOf(peer)
    if (this.#lyre.whisper(peer, text) === 0) {
      this.deliveries.add([])
      this.notice(`${name} has just left and did not get this`)
      return
    }
    this.deliveries.add([peer])
    this.#echo(this.#words.own(text, { peer }))
    if (peer.state !== 'entered') {
      this.notice(`${name} is ${peer.state} and may get this later, or never`)
    }
  }

  #ignore(name: string, company: string): void {
    if (name === '') {
      const ignored = companyOf(this.#lyre).filter((peer) => this.#presence.isIgnored(peer))
      const names = ignored.map((peer) => this.#words.nameOf(peer)).join(', ') || 'nobody'
      this.notice(`you ignore ${names}; /ignore NAME changes that`)
      return
    }
    const peer = this.#findPeer(name, { usage: '/ignore NAME', company })
    if (peer === undefined) return
    const shown = this.#words.nameOf(peer)
    const isIgnored = this.#presence.toggleIgnored(peer)
    this.notice(
      isIgnored
        ? `you ignore ${shown}; /ignore ${shown} shows their messages again`
        : `you see the messages of ${shown} again`,
    )
  }

  #nick(name: string): void {
    const own = clean(this.#lyre.name)
    if (name === '') this.notice(`you are ${own}; /nick NAME changes your name`)
    else if (name === this.#lyre.name) this.notice(`you are ${own} already`)
    else this.#options.nick(name)
  }

  #showHistory(rest: string): void {
    const count = rest === '' ? HISTORY_LINES : /^\d{1,6}$/.test(rest) ? Number(rest) : 0
    const group = this.#rooms.current
    if (count === 0) {
      this.notice(`type a number up to ${ROOM_LINES_MAX}: /history N`)
      return
    }
    const lines = group === undefined ? [] : this.#rooms.newest(group, count)
    if (lines.length === 0) this.notice('this room has no messages yet')
    const now = Date.now()
    for (const { at, text } of lines) {
      if (this.#options.json) this.notice(`${formatTime({ at, now })} ${text}`)
      else this.#display?.print(this.#words.timed(text, { at, now }))
    }
  }

  #keep(path: string): void {
    const before = this.#transcript
    if (path !== '') {
      this.#openTranscript(path)
      this.notice(`the transcript ${clean(path)} begins, whispers included; /transcript ends it`)
    } else if (before === undefined) {
      this.notice('there is no transcript; /transcript FILE begins one')
    } else {
      this.close()
      this.notice(`the transcript ${clean(before.path)} ends here`)
    }
  }

  #openTranscript(path: string): void {
    const next = new Transcript(path, (message) => this.notice(message))
    this.close()
    this.#transcript = next
  }

  // Shown lines.

  /** Adds a line to its room, or to the current one, and shows it if that is the current room. */
  #post(
    text: string,
    about: {
      readonly group?: string | undefined
      readonly message?: boolean
      readonly named?: boolean
      readonly at?: number
    } = {},
  ): void {
    const { interactive, json } = this.#options
    const line = { at: about.at ?? Date.now(), text }
    const group = about.group ?? this.#rooms.current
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
    this.#display?.print(interactive ? this.#words.timed(text, { at, now: Date.now() }) : text)
  }

  #write(line: JsonLine): void {
    const json = encodeLine(line)
    if (typeof json === 'string') this.#display?.print(json.trimEnd())
    else this.#display?.printLong(json)
  }

  #prompt(): void {
    const { current } = this.#rooms
    this.#display?.prompt(this.#words.prompt(current, this.#rooms.list()))
  }

  /** People come first, because a visitor such as `lyre send` often has the name of its user. */
  #findAddressees(line: string): ReturnType<typeof findAddressees> {
    const people = findAddressees(line, this.#addressees())
    if (people.peers.length > 0) return people
    return findAddressees(line, this.#addressees(this.#lyre.peers()))
  }

  #addressees(peers = companyOf(this.#lyre)): Addressee[] {
    return peers.map((peer) => ({ peer, handle: this.#words.nameOf(peer) }))
  }

  #wordsOf(lyre: Lyre): Words {
    return new Words(lyre, { depth: this.#options.json ? 1 : colourDepth() })
  }
}
