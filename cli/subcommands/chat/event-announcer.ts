// Turns the events of the node into lines. It hides what would only distract a person: visitors,
// peers that reconnect at once, and on a terminal the people outside our rooms.

import { sorted } from '../../../src/base/sort-order.ts'
import { sanitize } from '../../../src/base/wording.ts'
import type { LyreEvent, OverrunEvent, Peer } from '../../../src/index.ts'
import { eventToJson } from '../../../src/json-lines/event-lines.ts'
import { isVisitor } from '../../../src/visitors/visitor-headers.ts'
import type { ChatOutput } from './chat-output.ts'
import type { Conversation } from './conversation.ts'

export type ChatEvent = LyreEvent | OverrunEvent

/** Decides which events one chat shows, and in which words. */
export class EventAnnouncer {
  readonly #chat: Conversation
  readonly #output: ChatOutput
  /** The former groups of reconnecting peers, by uuid. Joining these again is not announced. */
  readonly #returning = new Map<string, Set<string>>()
  /** True while /nick is replacing our node. */
  #isRenaming = false
  #hasReportedNamesake = false

  constructor(chat: Conversation) {
    this.#chat = chat
    this.#output = chat.output
  }

  // Events.

  handleEvent(given: ChatEvent): void {
    // `lost` also counts internal messages about files, so limit it to the messages that the person
    // wrote.
    const event =
      given.type === 'exit'
        ? { ...given, lost: Math.min(given.lost, this.#chat.deliveries.lostAt(given.peer.uuid)) }
        : given
    // Live values are not shown. The chat only uses them to offer files.
    if (event.type === 'value') return

    const now = Date.now()
    const { json, bell } = this.#chat.options
    const isMessage = event.type === 'shout' || event.type === 'whisper'
    if (isMessage && this.#chat.absentPeers.isIgnored(event.peer)) return
    if (event.type === 'warning' && event.code === 'offer-failed') {
      this.#output.notice(sanitize(event.text))
      return
    }

    this.#chat.absentPeers.handleEvent(event, now)
    this.pollPresence(now)
    const room =
      event.type === 'whisper' ? this.#chat.whispers.handleWhisper(event.peer) : undefined
    if (event.type === 'overrun') this.#output.hasFailed = true
    if (event.type === 'stop') this.#reportDepartures(Number.POSITIVE_INFINITY)
    if (json) this.#output.writeJson(eventToJson(event, now))

    const text = this.#describe(event, now)
    if (text === undefined || !this.#isAnnounced(event)) return
    const isNamed = isMessage && this.#chat.formatter.isNamed(event.content)
    const group = 'group' in event ? event.group : undefined
    this.#output.post(text, { group, room, message: isMessage, named: isNamed })
    if (bell && (isNamed || event.type === 'whisper')) this.#output.display?.ring()
    if (event.type === 'enter' || event.type === 'join') this.#reportNamesake(event.peer)
  }

  /**
   * Reports quiet peers that respond again, and departed peers that have not returned. Neither has
   * an event, so call it once a second.
   */
  pollPresence(now: number): void {
    this.#reportDepartures(now)
    for (const peer of this.#chat.absentPeers.takeReturned(this.#chat.lyre)) {
      if (this.#chat.isRelevant(peer))
        this.#output.announce(`${this.#chat.formatter.nameOf(peer)} is back`)
    }
  }

  #reportDepartures(now: number): void {
    for (const { peer, text, at } of this.#chat.absentPeers.takeDepartures(now)) {
      if (this.#chat.isRelevant(peer)) this.#output.post(text, { at })
    }
  }

  /** Messages and lost messages are always shown, also those of peers outside our rooms. */
  #isAnnounced(event: ChatEvent): boolean {
    if (!('peer' in event) || event.type === 'shout' || event.type === 'whisper') return true
    if (event.type === 'exit' && event.lost > 0) return true
    return this.#chat.isRelevant('group' in event ? { groups: [event.group ?? ''] } : event.peer)
  }

  /** @returns undefined if the event does not interest a person, or is reported later. */
  #describe(event: ChatEvent, now: number): string | undefined {
    // As a side effect, this frees the colour of a peer that has left.
    const text = this.#chat.formatter.describe(event)
    if (this.#chat.options.json) return text
    if (event.type === 'stop') return this.#isRenaming ? undefined : text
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
    if (lost > 0 && !this.#chat.isRelevant(peer)) return text
    return this.#chat.absentPeers.postpone(peer, { cause, at: now, text }) ? undefined : text
  }

  #describeEnter(peer: Peer, text: string): string | undefined {
    if (isVisitor(peer) || this.#returning.has(peer.uuid)) return undefined
    const former = this.#chat.absentPeers.takeFormer(peer)
    if (former === undefined) return text
    const isRenamed = former.peer.name !== peer.name
    if (!isRenamed && former.reported) return text
    this.#returning.set(peer.uuid, new Set(former.peer.groups))
    this.#chat.whispers.handleReturn(former.peer.uuid, peer)
    this.#output.updatePrompt()
    const name = this.#chat.formatter.nameOf(peer)
    if (!isRenamed) return this.#chat.formatter.notice(`${name} is back`)
    return this.#chat.formatter.notice(`${this.#chat.formatter.nameOf(former.peer)} is now ${name}`)
  }

  #isReturning({ uuid }: Peer, group: string): boolean {
    const groups = this.#returning.get(uuid)
    const isReturning = groups?.delete(group) === true
    if (groups?.size === 0) this.#returning.delete(uuid)
    return isReturning
  }

  /** Warns once if a peer has our name, which is the default for two terminals of one user. */
  #reportNamesake({ name }: Peer): void {
    if (this.#hasReportedNamesake || this.#chat.options.json || name !== this.#chat.lyre.name)
      return
    this.#hasReportedNamesake = true
    this.#output.notice(
      `somebody else is called ${sanitize(name)}, too; /nick NAME changes your name`,
    )
  }

  // Renaming. It needs a new node, because a node sends its name only once.

  /**
   * Call it before /nick stops our node. Remembers the peers' groups, so that their rejoining is
   * not announced.
   */
  beginRenaming(): void {
    this.#isRenaming = true
    for (const { uuid, groups } of this.#chat.lyre.peers())
      this.#returning.set(uuid, new Set(groups))
  }

  /** @param peers the peers that were here before. */
  endRenaming(peers: readonly Peer[]): void {
    this.#isRenaming = false
    const missing = peers.filter(
      (peer) => !isVisitor(peer) && this.#chat.lyre.peer(peer.uuid) === undefined,
    )
    for (const { uuid } of missing) this.#returning.delete(uuid)
    const names = missing
      .filter((peer) => this.#chat.isRelevant(peer))
      .map((peer) => this.#chat.formatter.nameOf(peer))
    const rest = names.length === 0 ? '' : `; not found again yet: ${sorted(names).join(', ')}`
    this.#output.notice(`you are now ${sanitize(this.#chat.lyre.name)}${rest}`)
  }
}
