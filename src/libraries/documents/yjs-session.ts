// The exchange of a Yjs document with the other members, from connect() of a provider to its
// disconnect().
//
// Each message has one byte as its head, a MessageKind. Nodes ask for documents instead of sending
// them, so that a newcomer gets the document from two members, and not from all.

import type { Awareness } from 'y-protocols/awareness'
import { type Doc, encodeStateAsUpdate, encodeStateVector, type Transaction } from 'yjs'
import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Lyre } from '../kit.ts'
import { DocumentChannel } from './document-channel.ts'
import { costOfStateVector, costOfUpdate } from './memory-cost.ts'
import { SharedAwareness } from './yjs-awareness.ts'
import { isAhead, summarize } from './yjs-summary.ts'
import { ForeignUpdates, type UpdateOutcome } from './yjs-updates.ts'

const MESSAGE_KINDS = {
  /** The awareness of the sender. It is also the first message of each member. */
  awareness: 0,
  /** Asks for what the sender lacks. The body is its state vector. */
  question: 1,
  /** The answer to a question. */
  document: 2,
  /** A change that was just made. */
  change: 3,
  /** The receiver missed changes because it read slowly. It should ask for them. */
  missed: 4,
  /**
   * Another member is gone. The receiver should ask for the document, and pass on what is new to
   * it.
   */
  compare: 5,
  /**
   * A size and checksum of the sender's document after others changed it, because the receiver may
   * be unable to reach them.
   */
  summary: 6,
} as const

type MessageKind = keyof typeof MESSAGE_KINDS

/**
 * How many members are asked at a time: one that does not answer must not keep a newcomer waiting.
 */
const QUESTIONS_MAX = 2
/**
 * The delay from a change to the summary that announces it. Long, because every member sends a
 * summary to every other member.
 */
const SUMMARY_MS = 10_000
/** The state vector of an empty document. */
const NOTHING = Uint8Array.of(0)

/**
 * Why we ask a member for its document. `compare`: another member has left, so we relay the answer
 * to members that may lack it.
 */
type Reason = 'sync' | 'compare'

interface Member {
  /** Set if we still have to ask this member for its document. */
  next?: Reason | undefined
  /** Set while our question to this member is unanswered. */
  asked?: Reason | undefined
  hasSpoken: boolean
  hasAnswered: boolean
  /**
   * Whether we refused an update from this member. We then ignore its summaries, because each would
   * fetch the same refused update.
   */
  isRefused: boolean
  /** Whether we skipped messages to this member because it reads slowly. */
  isBehind: boolean
  /**
   * The state vector from which this member lacks our changes. Undefined if all changes were sent.
   */
  lacksFrom: Uint8Array | undefined
  /**
   * Whether we owe this member an answer. The answer is delayed until the member has read our
   * earlier messages.
   */
  isAsking: boolean
}

/**
 * The document that a session shares. This object is also the Yjs transaction origin of changes
 * received from members.
 */
export interface SharedDocument {
  readonly roomname: string
  readonly doc: Doc
  readonly awareness: Awareness
}

/** Syncs one Yjs document between this node and the other members. */
export class YjsSession {
  readonly #lyre: Lyre
  readonly #shared: SharedDocument
  readonly #changed: () => void
  readonly #channel: DocumentChannel
  readonly #awareness: SharedAwareness
  readonly #updates: ForeignUpdates
  readonly #members = new Map<Uuid, Member>()
  #isClosed = false
  /**
   * Whether the update that is being applied has to be relayed, because other members may lack it.
   */
  #isPassingOn = false
  /** Set while a summary is due. */
  #cancelSummary: (() => void) | undefined

  /**
   * @param changed called when `isConnected` or `isSynced` may have changed.
   * @throws UsageError as DocumentChannel does.
   */
  constructor(lyre: Lyre, shared: SharedDocument, changed: () => void) {
    this.#lyre = lyre
    this.#shared = shared
    this.#changed = changed
    this.#channel = new DocumentChannel(lyre, `yjs/${shared.roomname}`, {
      enter: (uuid) => this.#enter(uuid),
      exit: (uuid) => this.#exit(uuid),
      message: (uuid, head, body) => this.#read(uuid, head, body),
      // An empty body is malformed, but it ends the wait for an answer.
      dropped: (uuid, head) => this.#read(uuid, head, new Uint8Array()),
      free: (uuid) => this.#catchUp(uuid),
      hasContent: () => shared.doc.store.clients.size > 0,
      stopping: async (signal) => {
        while (!signal.aborted && this.#sendLacking()) await this.#channel.sent()
      },
    })
    this.#updates = new ForeignUpdates(shared.doc, shared)
    this.#awareness = new SharedAwareness(shared.awareness, shared, (update) =>
      this.#sendAll('awareness', update),
    )
    shared.doc.on('update', this.#handleUpdate)
    for (const uuid of this.#channel.peers()) this.#enter(uuid)
  }

  /** Whether a member is here. */
  get isConnected(): boolean {
    return [...this.#members.values()].some(({ hasSpoken }) => hasSpoken)
  }

  /** Whether a member is here that has sent its whole document. */
  get isSynced(): boolean {
    return [...this.#members.values()].some(({ hasAnswered }) => hasAnswered)
  }

  /** Members still get all changes that were made until now. */
  close(): void {
    this.#isClosed = true
    this.#shared.doc.off('update', this.#handleUpdate)
    this.#awareness.close()
    this.#sendLacking()
    this.#channel.close()
  }

  readonly #handleUpdate = (update: Uint8Array, origin: unknown, _: Doc, made: Transaction) => {
    if (origin === this.#shared && !this.#isPassingOn) {
      this.#planSummary()
      return
    }
    for (const member of this.#sendAll('change', update)) {
      member.lacksFrom ??= encodeStateVector(made.beforeState)
    }
  }

  /**
   * With only one member no summary is needed, because all remote changes came from that member.
   */
  #planSummary(): void {
    if (this.#members.size < 2) return
    this.#cancelSummary ??= this.#lyre.clock.schedule(SUMMARY_MS, () => {
      this.#cancelSummary = undefined
      if (this.#sendAll('summary', summarize(this.#shared.doc)).length > 0) this.#planSummary()
    })
  }

  #enter(uuid: Uuid): void {
    this.#members.set(uuid, {
      hasSpoken: false,
      hasAnswered: false,
      isRefused: false,
      isBehind: false,
      lacksFrom: NOTHING,
      isAsking: false,
    })
    this.#send(uuid, 'awareness', this.#awareness.encode())
  }

  #exit(uuid: Uuid): void {
    if (!this.#members.delete(uuid)) return
    if (this.#members.size === 0) {
      this.#cancelSummary?.()
      this.#cancelSummary = undefined
    }
    this.#awareness.handleExit(uuid)
    if (!this.#isClosed && this.#lyre.state === 'started') this.#compare()
    this.#ask()
    this.#changed()
  }

  /**
   * Compares documents with the next member in uuid order, because a member that left may have sent
   * its last changes to some members only. All members do this in a ring, so at least one that
   * lacks the changes receives them, and relays them to the rest.
   */
  #compare(): void {
    const uuids = [...this.#members.keys()].sort()
    const neighbour = uuids.find((uuid) => uuid > this.#lyre.uuid) ?? uuids[0]
    const member = this.#members.get(neighbour ?? '')
    if (neighbour === undefined || member === undefined) return
    member.next = 'compare'
    this.#send(neighbour, 'compare')
  }

  #read(uuid: Uuid, head: Uint8Array, body: Uint8Array): void {
    const member = this.#members.get(uuid)
    if (member === undefined || head.length !== 1) return
    try {
      this.#handle(uuid, member, head[0], body)
    } finally {
      // Send the next questions even if an observer of the application has thrown.
      this.#ask()
      if (!member.hasSpoken) {
        member.hasSpoken = true
        this.#changed()
      }
    }
  }

  #handle(uuid: Uuid, member: Member, kind: number | undefined, body: Uint8Array): void {
    switch (kind) {
      case MESSAGE_KINDS.awareness:
        if (!member.hasSpoken) member.next ??= 'sync'
        this.#awareness.apply(uuid, body, this.#channel)
        break

      case MESSAGE_KINDS.question:
        if (!this.#channel.admits(uuid, costOfStateVector(body))) break
        member.lacksFrom = body.slice()
        member.isAsking = true
        this.#answer(uuid, member)
        break

      case MESSAGE_KINDS.document:
        this.#readDocument(uuid, member, body)
        break
      case MESSAGE_KINDS.change:
        if (this.#apply(uuid, member, body) === 'early') member.next ??= 'sync'
        break

      case MESSAGE_KINDS.missed:
        member.next ??= 'sync'
        break
      case MESSAGE_KINDS.compare:
        member.next = 'compare'
        break
      case MESSAGE_KINDS.summary:
        if (!member.isRefused && isAhead(body, this.#shared.doc)) member.next ??= 'sync'
        break
    }
  }

  #readDocument(uuid: Uuid, member: Member, update: Uint8Array): void {
    this.#isPassingOn = member.asked === 'compare'
    member.asked = undefined
    try {
      if (this.#apply(uuid, member, update) !== 'malformed') member.hasAnswered = true
    } finally {
      this.#isPassingOn = false
      this.#changed()
    }
  }

  #apply(uuid: Uuid, member: Member, update: Uint8Array): UpdateOutcome {
    const cost = costOfUpdate(update)
    if (cost !== undefined && this.#channel.admits(uuid, cost))
      return this.#updates.apply(update, cost)
    member.isRefused = true
    return 'malformed'
  }

  /** Asks members for their documents, a few at a time. */
  #ask(): void {
    if (this.#isClosed) return
    const members = [...this.#members]
    let count = members.filter(([, { asked }]) => asked !== undefined).length
    for (const [uuid, member] of members) {
      if (count >= QUESTIONS_MAX) return
      if (member.next === undefined || member.asked !== undefined) continue
      if (this.#channel.isBusy(uuid)) continue
      member.asked = member.next
      member.next = undefined
      count++
      this.#send(uuid, 'question', encodeStateVector(this.#shared.doc))
    }
  }

  /**
   * Answers a member's question unless its send queue is busy, so that repeated questions never
   * queue more than one answer.
   */
  #answer(uuid: Uuid, member: Member): void {
    if (!member.isAsking || this.#channel.isBusy(uuid)) return
    this.#sendDocument(uuid, member)
  }

  #sendDocument(uuid: Uuid, member: Member): void {
    const { isAsking, lacksFrom } = member
    member.isAsking = false
    member.lacksFrom = undefined
    const update = encodeStateAsUpdate(this.#shared.doc, lacksFrom)
    this.#send(uuid, isAsking ? 'document' : 'change', update)
  }

  /**
   * Before this node leaves, sends each member the changes that it lacks, unasked.
   * @returns whether any member lacked changes.
   */
  #sendLacking(): boolean {
    const lacking = [...this.#members].filter(([, { lacksFrom }]) => lacksFrom !== undefined)
    for (const [uuid, member] of lacking) this.#sendDocument(uuid, member)
    return lacking.length > 0
  }

  /**
   * Called when a slow member's send queue has drained. Sends what was delayed, and tells the
   * member if it missed changes.
   */
  #catchUp(uuid: Uuid): void {
    const member = this.#members.get(uuid)
    if (member === undefined) return
    this.#ask()
    this.#answer(uuid, member)
    if (!member.isBehind) return
    member.isBehind = false
    if (member.lacksFrom !== undefined) this.#send(uuid, 'missed')
    this.#send(uuid, 'awareness', this.#awareness.encode())
  }

  #send(uuid: Uuid, kind: MessageKind, body?: Uint8Array): void {
    const isEdit = kind === 'change' || kind === 'document'
    this.#channel.send(uuid, Uint8Array.of(MESSAGE_KINDS[kind]), body, isEdit)
  }

  /**
   * Sends a message to all members.
   * @returns the members that were skipped because they read slowly. They catch up later.
   */
  #sendAll(kind: MessageKind, body: Uint8Array): Member[] {
    const head = Uint8Array.of(MESSAGE_KINDS[kind])
    const slow: Member[] = []
    for (const [uuid, member] of this.#members) {
      if (this.#channel.sendUnlessBusy(uuid, head, body, kind === 'change')) continue
      member.isBehind = true
      slow.push(member)
    }
    return slow
  }
}
