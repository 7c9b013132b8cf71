// Lines for one person: /whisper, /reply, and the private rooms of /query. On the wire they are all
// plain whispers.

import { sanitize } from '../../../src/base/wording.ts'
import type { Peer } from '../../../src/index.ts'
import { type ChatContext, describeAway } from './command-output.ts'
import type { ChatDeliveryTracker } from './delivery-tracker.ts'
import { findPerson } from './name-lookup.ts'
import { privateRoom } from './private-rooms.ts'

/** The dependencies of Whispers. */
export interface WhispersOptions {
  readonly deliveries: ChatDeliveryTracker
  context(): ChatContext
  /** Shows a message that we sent, and stores it in `room` (by default the current room). */
  echo(text: string, room: string | undefined): void
}

/** The person in a private room. */
interface Partner {
  /** Undefined if /query has failed, as for a name that matches no peer, or several. */
  readonly uuid: string | undefined
  /** The display name. */
  readonly name: string
}

/** The private conversations of one chat. */
export class Whispers {
  readonly #options: WhispersOptions
  /** The partner in each private room. */
  readonly #partners = new Map<string, Partner>()
  #openedCount = 0
  #whisperer: string | undefined
  /**
   * The uuid of the last whisperer at the time when the user began the current line. /reply refuses
   * to go to anybody else.
   */
  #meant: string | undefined

  constructor(options: WhispersOptions) {
    this.#options = options
  }

  /**
   * A whisper has arrived.
   * @returns the private room with its sender, if there is one.
   */
  handleWhisper({ uuid }: Peer): string | undefined {
    this.#whisperer = uuid
    return this.roomWith(uuid)
  }

  /** Call it when the user starts a line. Records who a /reply in that line is meant for. */
  handleTyping(): void {
    this.#meant = this.#whisperer
  }

  /** Moves the private room and the /reply target to a person's new node, as after /nick. */
  handleReturn(formerUuid: string, peer: Peer): void {
    if (this.#whisperer === formerUuid) this.#whisperer = peer.uuid
    const room = this.roomWith(formerUuid)
    const name = this.#options.context().formatter.nameOf(peer)
    if (room !== undefined) this.#partners.set(room, { uuid: peer.uuid, name })
  }

  roomWith(uuid: string): string | undefined {
    return this.#findRoom((partner) => partner.uuid === uuid)
  }

  /** `@bob` for a private room, and otherwise the group. */
  labelOf(room: string): string {
    const partner = this.#partners.get(room)
    return partner === undefined ? room : `@${partner.name}`
  }

  /**
   * Finds or opens the room with the person whose name a line begins with. A wrong name gets a room
   * too, because the next lines would otherwise go to a whole group.
   * @returns the room, and the rest of the line.
   */
  open(line: string): { readonly room: string; readonly text: string } {
    const context = this.#options.context()
    const found = findPerson(context, line, '/query NAME')
    const [word = ''] = line.split(/\s/)
    const uuid = found?.peer.uuid
    const name = found === undefined ? sanitize(word) : context.formatter.nameOf(found.peer)
    const room =
      this.roomWith(uuid ?? '') ??
      this.#findRoom((partner) => partner.name === name && this.#peerOf(partner) === undefined) ??
      privateRoom(++this.#openedCount)
    this.#partners.set(room, { uuid: uuid ?? this.#partners.get(room)?.uuid, name })
    return { room, text: found?.text ?? line.slice(word.length).trim() }
  }

  /** Finds or opens a room whose lines reach nobody, named after the first word of `line`. */
  openEmpty(line: string): string {
    const name = sanitize(line.split(/\s/)[0] || 'nobody')
    const room =
      this.#findRoom((partner) => partner.name === name && partner.uuid === undefined) ??
      privateRoom(++this.#openedCount)
    this.#partners.set(room, { uuid: undefined, name })
    return room
  }

  /**
   * Closes a private room.
   * @returns the uuid of its partner.
   */
  close(room: string): string | undefined {
    const uuid = this.#partners.get(room)?.uuid
    this.#partners.delete(room)
    return uuid
  }

  /**
   * The partner in a private room. If they have left, this prints a notice: a peer with the same
   * name may be somebody else.
   */
  partnerIn(room: string): Peer | undefined {
    const peer = this.#peerOf(this.#partners.get(room))
    if (peer !== undefined) return peer
    const remedy = '/query NAME chooses a person, and /part closes this room'
    this.#options
      .context()
      .refuse(`nothing is sent, because you are alone in ${this.labelOf(room)}; ${remedy}`)
    return undefined
  }

  /** Says where the lines in a private room go. */
  introduce(room: string): void {
    const peer = this.partnerIn(room)
    if (peer === undefined) return
    const { formatter, notice } = this.#options.context()
    notice(`your lines go to ${formatter.nameOf(peer)} alone; /part closes this room`)
  }

  toRoom(room: string, text: string): void {
    const peer = this.partnerIn(room)
    if (peer === undefined) this.#options.deliveries.add([])
    else this.#send(peer, text)
  }

  /** @param line a name and the message. */
  toName(line: string): void {
    const context = this.#options.context()
    const found = findPerson(context, line, '/whisper NAME TEXT')
    if (found === undefined) this.#options.deliveries.add([])
    else if (found.text === '') context.refuse('type the message, too: /whisper NAME TEXT')
    else this.#send(found.peer, found.text)
  }

  reply(text: string): void {
    const { lyre, formatter, refuse } = this.#options.context()
    const peer = lyre.peer(this.#whisperer ?? '')
    if (this.#whisperer === undefined) refuse('you have got no whisper yet')
    else if (peer === undefined) refuse('the person who whispered to you has left')
    else if (text === '') refuse(`type the answer to ${formatter.nameOf(peer)}, too: /reply TEXT`)
    else if ((this.#meant ?? peer.uuid) !== peer.uuid) {
      refuse(
        `nothing is sent, because ${formatter.nameOf(peer)} whispered while you typed; use /msg NAME TEXT`,
      )
    } else this.#send(peer, text)
  }

  #send(peer: Peer, text: string): void {
    const { deliveries, echo, context } = this.#options
    const { lyre, formatter, status, notice } = context()
    const name = formatter.nameOf(peer)
    if (lyre.whisper(peer, text) === 0) {
      deliveries.add([])
      notice(`${name} has just left and did not get this`)
      return
    }
    deliveries.add([peer])
    echo(formatter.own(text, { peer }), this.roomWith(peer.uuid))
    const reason = status.awayOf(peer)
    if (peer.state !== 'entered')
      notice(`${name} is ${peer.state} and may get this later, or never`)
    else if (reason !== undefined) notice(`${name} is ${describeAway(reason)}`)
  }

  #peerOf(partner: Partner | undefined): Peer | undefined {
    return this.#options.context().lyre.peer(partner?.uuid ?? '')
  }

  #findRoom(isWanted: (partner: Partner) => boolean): string | undefined {
    return [...this.#partners].find(([, partner]) => isWanted(partner))?.[0]
  }
}
