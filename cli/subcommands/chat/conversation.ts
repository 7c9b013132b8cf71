// The state of a chat: its node, rooms, private conversations and files. Events change it through
// event-announcer.ts, and typed lines through command-runner.ts. chat-output.ts shows the result.

import type { AgedLine } from '../../../protocol/chat/earlier.ts'
import { pluralize, sanitize } from '../../../src/base/wording.ts'
import type { Lyre, Peer } from '../../../src/index.ts'
import { isVisitor } from '../../../src/visitors/visitor-headers.ts'
import { AbsentPeers } from '../../shared/absent-peers.ts'
import { Rooms } from '../../shared/chat-rooms.ts'
import { EventFormatter } from '../../shared/event-formatter.ts'
import { colourDepth } from '../../terminal/terminal.ts'
import { ChatOutput, type OutputOptions } from './chat-output.ts'
import { type ChatContext, describeAway, describeTopic, NO_GROUP } from './command-output.ts'
import { ChatDeliveryTracker } from './delivery-tracker.ts'
import { EarlierLines } from './earlier.ts'
import { isPrivateRoom } from './private-rooms.ts'
import { ReceivedFiles } from './received-files.ts'
import { maySpeak } from './rights.ts'
import { SentFiles } from './sent-files.ts'
import { ChatStatus } from './status.ts'
import { UnreachedMembers } from './unreached-members.ts'
import { Whispers } from './whispers.ts'

export interface ConversationOptions extends OutputOptions {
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

/** The parts of one chat. They outlive its node, which /nick replaces. */
export class Conversation implements ChatContext {
  readonly options: ConversationOptions
  readonly output: ChatOutput
  readonly rooms = new Rooms()
  readonly absentPeers = new AbsentPeers()
  readonly whispers: Whispers
  /** Topics, and who is away. */
  readonly status: ChatStatus
  readonly deliveries = new ChatDeliveryTracker()
  readonly unreached = new UnreachedMembers((line) => this.notice(line))
  readonly sent: SentFiles
  readonly received: ReceivedFiles

  // enter() replaces these.
  lyre: Lyre
  formatter: EventFormatter
  /** Undefined with the option `liveOnly`. */
  earlier: EarlierLines | undefined

  // These are no methods, because the parts call them without `this`.
  readonly labelOf = (room: string): string => this.whispers.labelOf(room)
  readonly notice = (line: string): void => this.output.notice(line)
  readonly refuse = (line: string): void => this.output.refuse(line)

  /** @throws UsageError if the transcript cannot be written. */
  constructor(lyre: Lyre, options: ConversationOptions) {
    this.options = options
    this.lyre = lyre
    this.formatter = this.#createFormatter(lyre)
    this.output = new ChatOutput(this, options)

    const { notice, refuse } = this
    const isIgnored = (peer: Peer): boolean => this.absentPeers.isIgnored(peer)
    const nameOf = (peer: Peer): string => this.formatter.nameOf(peer)

    this.sent = new SentFiles(lyre, {
      notice,
      refuse,
      nameOf,
      sendLine: (group, line) => this.sendLine(line, group),
    })
    const { interactive } = options
    this.received = new ReceivedFiles(lyre, { notice, refuse, nameOf, isIgnored, interactive })

    this.whispers = new Whispers({
      context: () => this,
      deliveries: this.deliveries,
      echo: (text, room) => this.output.echo(text, room),
    })

    this.status = new ChatStatus(lyre, {
      topic: (room, topic, from) => {
        if (from === undefined) this.output.announce(describeTopic(room, topic), { room })
        else if (!isIgnored(from)) this.output.announce(describeTopic(room, topic), { group: room })
      },
      away: (peer, reason) => {
        if (isIgnored(peer) || !this.isRelevant(peer)) return
        this.output.announce(`${nameOf(peer)} is ${describeAway(reason)}`)
      },
    })

    if (options.transcript !== undefined) this.output.openTranscript(options.transcript)
  }

  /** Attaches to a started node: the first one, or its replacement after /nick. */
  enter(lyre: Lyre): void {
    this.lyre = lyre
    this.formatter = this.#createFormatter(lyre)
    this.sent.enter(lyre)
    this.received.enter(lyre)
    this.status.enter(lyre)
    // The deliveries listen to the node themselves, because EventAnnouncer misses events if the
    // output is read slowly.
    this.deliveries.watch(lyre)

    for (const group of lyre.ownGroups()) {
      this.rooms.add(group)
      this.received.join(group)
      void this.unreached.find(lyre, group)
    }
    if (!this.options.liveOnly) {
      // Show earlier lines only on a terminal, because a program could mistake an old line for a
      // new command.
      const show = this.options.interactive ? this.#showEarlier.bind(this) : undefined
      this.earlier = new EarlierLines(lyre, { show, former: this.earlier })
    }

    const { uuid, name, endpoint, headers } = lyre
    if (this.options.json) {
      this.output.writeJson({ event: 'start', time: Date.now(), uuid, name, endpoint, headers })
    }
    this.output.updatePrompt()
  }

  /** Whether a file transfer, or the search for members that miss a line, is in progress. */
  get isBusy(): boolean {
    return this.sent.isBusy || this.received.isBusy || this.unreached.isBusy
  }

  /** Sends a message to a room, by default the current one. */
  sendLine(body: string, group = this.rooms.current): void {
    if (group === undefined) {
      this.deliveries.add([])
      this.notice(NO_GROUP)
      return
    }
    if (isPrivateRoom(group)) {
      this.whispers.toRoom(group, body)
      return
    }
    if (!this.maySpeak(group)) return

    // Visitors are not announced, but they read messages as all members do.
    const members = this.lyre.peersInGroup(group)
    this.lyre.shout(group, body)
    this.earlier?.recordOwn(group, body)
    this.deliveries.add(members)
    void this.unreached.handleLine(this.lyre, group)
    this.output.echo(this.formatter.own(body, { group }), group)
    if (members.length > 0) return
    // Without a terminal, undelivered messages are reported at exit instead.
    if (this.options.interactive) this.notice(`nobody else is in ${sanitize(group)}`)
  }

  /** Whether this device may shout to a room. If not, it tells the person. */
  maySpeak(room: string): boolean {
    if (maySpeak(this.lyre, room)) return true
    const advice = `An owner allows it with: lyre allow ROLE shout ${sanitize(room)}`
    this.refuse(`not sent: this device may not shout to ${sanitize(room)}. ${advice}`)
    return false
  }

  /** Whether to announce changes of a peer. A terminal announces only the people in our rooms. */
  isRelevant(peer: Pick<Peer, 'groups'> & Partial<Pick<Peer, 'headers' | 'uuid'>>): boolean {
    if (!this.options.interactive) return true
    const { groups, headers = {}, uuid = '' } = peer
    if (this.whispers.roomWith(uuid) !== undefined) return true
    return !isVisitor({ headers }) && groups.some((group) => this.rooms.has(group))
  }

  #showEarlier(group: string, source: Peer, given: readonly AgedLine[]): void {
    const lines = given.filter((line) => !this.absentPeers.isIgnored(line))
    if (lines.length === 0 || this.absentPeers.isIgnored(source)) return
    const what = `${pluralize(lines.length, 'earlier line')} of ${sanitize(group)}`
    const heading = this.formatter.notice(`${this.formatter.nameOf(source)} remembers ${what}`)
    this.output.post(heading, { group })
    for (const line of lines)
      this.output.post(this.formatter.earlier(line, group), { group, message: true })
  }

  #createFormatter(lyre: Lyre): EventFormatter {
    return new EventFormatter(lyre, { depth: this.options.json ? 1 : colourDepth() })
  }
}
