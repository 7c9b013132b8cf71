// The chat of this tab: its node, its current recipient, and its messages.

import { readableContent } from '../../protocol/services/exact-shouts.ts'
import { VISITOR_HEADER } from '../../protocol/zre/zre.ts'
import { text } from '../../src/node/events/events.ts'
import type * as client from '../client/index.ts'
import type { BrowserLyre, Peer } from '../client/index.ts'
import { storageKey } from '../client/server-url-and-token.ts'
import { type Recipient, readLine } from './chat-commands.ts'
import { importScript } from './import-script.ts'
import { label, plain } from './text-formatting.ts'

const STORAGE_KEY = storageKey('lyre-chat')
const LINES_MAX = 300
const FRAME_BYTES_MAX = 16_000
/**
 * For this long after joining, joins are not announced, because they come from peers that were
 * already there.
 */
const MEETING_MS = 3_000

export interface ChatLine {
  readonly id: number
  readonly at: number
  readonly kind: 'own' | 'other' | 'notice'
  readonly who?: string
  /** The name of the group, or a note that the message was private. */
  readonly where?: string
  readonly text: string
  /** The delivery problem of a message that the user sent. */
  problem?: string
}

export class ChatSession {
  lyre: BrowserLyre | undefined
  lines: ChatLine[] = []
  room = ''
  /** The recipient, while the user writes to a single peer. */
  partner: Recipient | undefined
  unread = 0
  isJoining = false
  error = ''
  /** How many people have left the chat in this tab. */
  leaveCount = 0
  #count = 0
  readonly #update: () => void

  constructor(update: () => void) {
    this.#update = update
    const [name, room, partner] =
      remembered((storage) => JSON.parse(storage.getItem(STORAGE_KEY) ?? '[]')) ?? []
    this.partner = partner ?? undefined
    if (name !== undefined) void this.join(name, room)
  }

  async join(name: string, room: string): Promise<void> {
    if (this.isJoining) return
    this.#change({ isJoining: true, room, error: '' })
    const error = 'Still waiting: the server may be full (--peers-max), or lack its network'
    const timer = setTimeout(() => this.#change({ error }), MEETING_MS)
    try {
      const { join } = await importScript<typeof client>('lyre.js')
      const lyre = await join({ name, groups: [room], reload: false })
      this.#follow(lyre)
      this.#change({ lyre, isJoining: false, error: '' })
    } catch (error) {
      this.#change({ error: (error as Error).message, isJoining: false })
    }
    clearTimeout(timer)
  }

  /**
   * The next person at a shared panel must not find this conversation, even without a connection.
   */
  leave(): void {
    void this.lyre?.removeAllListeners().stop()
    const leaveCount = this.leaveCount + 1
    this.#change({ lyre: undefined, partner: undefined, lines: [], unread: 0, leaveCount })
  }

  async enter(room: string): Promise<void> {
    const former = this.room
    this.#change({ room, partner: undefined })
    if (room === former) return
    try {
      await this.lyre?.join(room)
      if (this.room !== former) await this.lyre?.leave(former)
    } catch (error) {
      this.room = former
      this.#add({ kind: 'notice', text: (error as Error).message })
    }
  }

  whisperTo(partner: ChatSession['partner']): void {
    this.#change({ partner })
  }

  /** @returns false if the line is refused. */
  submit(typed: string): boolean {
    const line = readLine(typed, this.lyre?.peers() ?? [])
    if ('refusal' in line) {
      this.#add({ kind: 'notice', text: `Not sent: ${line.refusal}` })
      return false
    }
    void this.#send(line.text, line.to ?? this.partner)
    return true
  }

  async #send(message: string, partner: Recipient | undefined): Promise<void> {
    const { lyre, room } = this
    const where = partner ? `only to ${label(partner.name)}` : label(room)
    const shown = withActor(message, label(lyre?.name ?? ''))
    const line = this.#add({ kind: 'own', who: 'You', where, text: shown, problem: 'Sending…' })
    try {
      const count = await (partner
        ? lyre?.whisper(partner.uuid, message)
        : lyre?.shout(room, message))
      const receivers = lyre
        ?.peers()
        .filter(({ uuid, groups }) => (partner ? uuid === partner.uuid : groups.includes(room)))
      // Make the user choose the partner again, because a node that returns under the same name may
      // be another person.
      if (partner && !count)
        line.problem = `Not sent: ${label(partner.name)} is not here. If it returns, choose it again`
      else line.problem = count && receivers?.some(isReader) ? '' : 'No one is there to read it'
    } catch (error) {
      line.problem = `May not have arrived: ${(error as Error).message}`
    }
    this.#update()
  }

  #follow(lyre: BrowserLyre): void {
    let joinedAt = Date.now()
    const notice = (peer: Peer, what: string): void => {
      const isNotable = Date.now() - joinedAt > MEETING_MS && isReader(peer)
      if (isNotable) this.#add({ kind: 'notice', who: label(peer.name), text: what })
    }
    lyre.on('shout', ({ peer, group, content }) => this.#receive(peer, label(group), content))
    lyre.on('whisper', ({ peer, content }) => this.#receive(peer, 'only to you', content))
    lyre.on('join', ({ peer, group }) => group === this.room && notice(peer, 'joined'))
    lyre.on('leave', ({ peer, group }) => group === this.room && notice(peer, 'left'))
    lyre.on('exit', ({ peer, cause }) => {
      if (cause === 'stop') return
      // A tab that was disconnected loses all peers at once, even its server. One notice replaces
      // their exits.
      if (lyre.peers().length === 0) {
        joinedAt = Date.now()
        this.#add({ kind: 'notice', text: 'The connection was lost. You may have missed messages' })
      } else if (peer.groups.includes(this.room)) queueMicrotask(() => notice(peer, 'left'))
    })
    lyre.on('connection', ({ refusal = '' }) => this.#change({ error: refusal }))
    lyre.on('stop', () => this.leave())
  }

  #receive(peer: Peer, where: string, content: readonly Uint8Array[]): void {
    const message = plain(
      text(readableContent(content).map((frame) => frame.subarray(0, FRAME_BYTES_MAX))),
    ).trim()
    const who = label(peer.name)
    this.unread++
    this.#add({ kind: 'other', who, where, text: withActor(message, who) })
  }

  #add(fields: Omit<ChatLine, 'id' | 'at'>): ChatLine {
    const line = { id: ++this.#count, at: Date.now(), ...fields }
    if (this.lines.push(line) > LINES_MAX) this.lines.shift()
    this.#update()
    return line
  }

  #change(changes: Partial<ChatSession>): void {
    const { lyre, room, partner, isJoining } = Object.assign(this, changes)
    if (!isJoining)
      remembered((storage) =>
        storage.setItem(STORAGE_KEY, JSON.stringify(lyre ? [lyre.name, room, partner] : [])),
      )
    this.#update()
  }
}

/** Turns `/me waves` into `ada waves`. */
function withActor(message: string, who: string): string {
  return message.replace(/^\/me\b/, () => who)
}

/** Visitors, such as the node of `lyre web`, only observe, and do not read the chat. */
function isReader({ headers }: Peer): boolean {
  return !(VISITOR_HEADER in headers)
}

/**
 * Runs `act` on sessionStorage, which keeps a reloaded tab in the chat. Returns undefined if the
 * user has blocked storage.
 */
function remembered<Result>(act: (storage: Storage) => Result): Result | undefined {
  try {
    return act(sessionStorage)
  } catch {
    return undefined
  }
}
