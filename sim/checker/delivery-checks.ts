// Checks each message from the call of the sender to the event of the receiver: it arrives once and
// in order, or the sender counts it as lost. (I4 to I6, I15, I19, I22)
// Spec: docs/guide/guarantees.md.

import type { Uuid } from '../../protocol/base/bytes.ts'
import { decodeMark, isOfLog } from '../../protocol/channels/channels.ts'
import type { Frames } from '../../protocol/zre/zre.ts'
import type { LyreEvent } from '../../src/node/events/events.ts'
import type { Action } from '../../src/node/transport/simulation-hooks.ts'
import type { CheckedNode, CheckedNodes, KnownPeer } from './checked-nodes.ts'
import type { Report } from './findings.ts'
import type { RecentFaults } from './recent-faults.ts'
import type { Conditions } from './session-checks.ts'

/** A whisper, or the copy of a shout for one receiver. */
interface SentMessage {
  readonly hash: number
  readonly at: number
  /** Empty for a whisper. */
  readonly group: string
  /** Whether it is a whisper in a channel, which its sender withdraws when the receiver exits. */
  readonly isWithdrawable: boolean
  /** Withdraws it within a session too, as for a call that times out while it waits. */
  readonly signal?: { readonly aborted: boolean } | undefined
  readonly sender: CheckedNode
  /** The sender's session with the receiver. Undefined before `enter` or after `exit`. */
  readonly session: KnownPeer | undefined
}

/**
 * Messages from one uuid to another since the last checkCalm(). Several nodes may have had the same
 * uuid.
 */
class SentMessages {
  readonly messages: SentMessage[] = []
  /** The index of the first message that can still arrive. */
  next = 0
  /**
   * The index of an identical message sent in a later session. The last message that arrived may
   * have been that copy.
   */
  twin: number | undefined
  missingCount = 0
  /** The sum of `lost` in the sender's `exit` events for this receiver. */
  lostCount = 0
  /** Withdrawable messages that have not arrived. No `lost` has to count them. */
  withdrawableCount = 0
  /**
   * Whether the sender may have dropped messages without an exit, because the receiver was away for
   * too long.
   */
  mayDrop = false
  /** Whether the sender has stopped, which drops its queued messages. */
  hasStopped = false
  lostAt = Number.POSITIVE_INFINITY
  /** When the receiver became evasive, if it did in this session. */
  quietAt: number | undefined
  /** The receiver's session in which the last message arrived. */
  session: KnownPeer | undefined
  /** When the last message arrived. */
  arrivedAt = Number.NEGATIVE_INFINITY
  /**
   * Whispers with logs that have not arrived in the sender's last session. They are not among the
   * `messages`, because log-checks.ts checks them, but a goodbye has to wait behind them too.
   */
  waitingLogCount = 0
}

/** The messages of one node since the last calm. Each shout counts once for each receiver. */
class Account {
  sentCount = 0
  arrivedCount = 0
  missingCount = 0
  /**
   * Shouts that the receiver did not have to report, because it was not in the group when they
   * arrived.
   */
  excusedCount = 0
  lostCount = 0
  /** Messages that the node may have withdrawn, so that they do not count as sent. */
  withdrawableCount = 0
  /** Copies of shouts that a full queue refused. */
  refusedCount = 0
}

/** How late a message may be if nothing is wrong, in addition to its travel time. */
const LATE_MS = 1_000
const AFTERMATH_MS = 60_000
/** Messages to a lost peer are kept at least this long after its last sign of life. */
const KEPT_MS = 20_000
/**
 * Only this many bytes at each end of a frame are hashed. That is enough, because each payload
 * begins with a unique number.
 */
const SAMPLE_BYTES = 16

type SettledCounts = { sent: number; confirmed: number; lost: number; dropped: number }
const NO_COUNTS: SettledCounts = { sent: 0, confirmed: 0, lost: 0, dropped: 0 }

/** Checks the messages of all nodes. */
export class MessageChecks {
  readonly #clock: { readonly now: number }
  readonly #nodes: CheckedNodes
  readonly #recentFaults: RecentFaults
  readonly #conditions: Conditions
  readonly #report: Report
  /** By the uuid of the sender, then that of the receiver. */
  readonly #conversations = new Map<Uuid, Map<Uuid, SentMessages>>()
  readonly #accounts = new Map<CheckedNode, Account>()
  /** The counts of each node at the last calm. */
  readonly #settled = new WeakMap<CheckedNode, SettledCounts>()

  constructor(
    run: {
      readonly clock: { readonly now: number }
      readonly nodes: CheckedNodes
      readonly recentFaults: RecentFaults
    },
    conditions: Conditions,
    report: Report,
  ) {
    this.#clock = run.clock
    this.#nodes = run.nodes
    this.#recentFaults = run.recentFaults
    this.#conditions = conditions
    this.#report = report
  }

  action(node: CheckedNode, action: Action): void {
    if (action.type === 'whisper') this.#whisper(node, action)
    else if (action.type === 'shout') this.#shout(node, action)
    else if (action.type === 'stop') {
      const conversations = this.#conversations.get(node.uuid)?.values() ?? []
      for (const conversation of conversations) conversation.hasStopped = true
    }
  }

  /** Checks an event before the node's sessions change. */
  event(node: CheckedNode, event: LyreEvent): void {
    if (event.type === 'whisper' || event.type === 'shout') {
      if (isOfLog(event.content[0])) this.#receiveLogs(node, event.peer.uuid)
      else this.#receive(node, event)
      return
    }
    if (event.type !== 'exit' && event.type !== 'enter' && event.type !== 'evasive') return
    const conversation = this.#conversations.get(node.uuid)?.get(event.peer.uuid)
    const { now } = this.#clock
    if (event.type === 'exit') {
      this.#accountOf(node).lostCount += event.lost
      if (conversation === undefined) return
      conversation.lostCount += event.lost
      conversation.lostAt = conversation.quietAt ?? now
      this.#countWithdrawable(node, conversation, node.sessions.get(event.peer.uuid))
    } else if (event.type === 'evasive') {
      if (conversation !== undefined) conversation.quietAt = now
    } else if (conversation !== undefined) {
      conversation.mayDrop ||= now - conversation.lostAt > KEPT_MS
      conversation.quietAt = undefined
      conversation.waitingLogCount = 0
    }
  }

  #countWithdrawable(
    sender: CheckedNode,
    conversation: SentMessages,
    endedSession: KnownPeer | undefined,
  ): void {
    const withdrawable = conversation.messages
      .slice(conversation.next)
      .filter(({ isWithdrawable, session }) => isWithdrawable && session === endedSession)
    conversation.withdrawableCount += withdrawable.length
    this.#accountOf(sender).withdrawableCount += withdrawable.length
  }

  #whisper(
    node: CheckedNode,
    { uuid, content, count, signal }: Extract<Action, { type: 'whisper' }>,
  ): void {
    if (count === 0) return
    if (isOfLog(content[0])) {
      this.#conversationOf(node.uuid, uuid).waitingLogCount++
      return
    }
    const isWithdrawable = isInChannel(content)
    this.#send(node, uuid, { hash: hashOf(content), group: '', isWithdrawable, signal })
  }

  #shout(node: CheckedNode, { group, content, count }: Extract<Action, { type: 'shout' }>): void {
    const hash = hashOf(content)
    let members: Uuid[] = []
    for (const { uuid, groups } of node.sessions.values()) if (groups.has(group)) members.push(uuid)
    // A shout from an event handler may see group changes whose events are still to come, so ask
    // the node for the members.
    const isAhead = node.eventAt === this.#clock.now
    if (isAhead) {
      members = (node.simulated.lyre?.peersInGroup(group) ?? []).map(({ uuid }) => uuid)
    }
    for (const uuid of members) this.#send(node, uuid, { hash, group, isWithdrawable: false })
    const missing = members.length - count
    const account = this.#accountOf(node)
    if (missing < 0) account.sentCount -= missing
    else account.refusedCount += missing
    if (missing === 0 || isAhead || (missing > 0 && this.#conditions.hasShortQueues)) return
    const expected = `a shout to the ${members.length} members of ${group}`
    this.#report('I6', { node, expected, seen: `it went to ${count}` })
  }

  #send(
    sender: CheckedNode,
    to: Uuid,
    { hash, group, isWithdrawable, signal }: Omit<SentMessage, 'at' | 'sender' | 'session'>,
  ): void {
    const conversation = this.#conversationOf(sender.uuid, to)
    const session = sender.sessions.get(to)
    conversation.messages.push({
      hash,
      at: this.#clock.now,
      group,
      isWithdrawable,
      signal,
      sender,
      session,
    })
    this.#accountOf(sender).sentCount++
  }

  #receiveLogs(node: CheckedNode, from: Uuid): void {
    const conversation = this.#conversations.get(from)?.get(node.uuid)
    if (conversation !== undefined && conversation.waitingLogCount > 0)
      conversation.waitingLogCount--
  }

  #receive(node: CheckedNode, event: Extract<LyreEvent, { type: 'whisper' | 'shout' }>): void {
    const { uuid } = event.peer
    const peer = this.#nodes.withUuid(uuid)
    if (peer === undefined) return

    const group = event.type === 'shout' ? event.group : ''
    const hash = hashOf(event.content)
    const conversation = this.#conversations.get(uuid)?.get(node.uuid) ?? new SentMessages()
    const { messages, next } = conversation

    const find = (since: number) => {
      const fits = (one?: SentMessage) => isMessage(one, hash, group) && Number(one?.at) >= since
      let index = next
      while (index < messages.length && !fits(messages[index])) index++
      return index
    }

    // Prefer a message sent since both ends of this session started, because channels repeat their
    // first message for each process with the same uuid.
    const session = node.sessions.get(uuid)
    const isWithNewest = session !== undefined && session.at >= peer.startedAt
    const ofThisStart = find(Math.max(node.startedAt, isWithNewest ? peer.startedAt : 0))
    const index = ofThisStart < messages.length ? ofThisStart : find(Number.NEGATIVE_INFINITY)
    const message = messages[index]
    if (message === undefined) {
      if (this.#nodes.isExposed(node)) return
      const isRepeated = messages.some((earlier) => isMessage(earlier, hash, group))
      const seen = isRepeated ? 'one that came before, or was overtaken' : 'something else'
      this.#report('I4', { node, peer, expected: 'each message of the peer once, in order', seen })
      return
    }

    const isSameSession = session !== undefined && session === conversation.session
    for (const skipped of this.#countMissing(conversation, index, node)) {
      const isWithdrawn =
        skipped.isWithdrawable && skipped.session !== skipped.sender.sessions.get(node.uuid)
      if (isSameSession && !isWithdrawn) this.#reportGap(node, peer, skipped)
    }
    this.#accountOf(message.sender).arrivedCount++
    if (index === next) this.#checkDelay(node, message)

    // Channels also repeat their first message in each session. Only later messages show which copy
    // has arrived.
    const isAmbiguous = !isSameSession || conversation.twin !== undefined
    conversation.twin = isAmbiguous ? findTwin(messages, message) : undefined
    conversation.next = index + 1
    conversation.session = session
    conversation.arrivedAt = this.#clock.now
  }

  /**
   * Counts the messages before `end` that did not arrive.
   * @returns those that may be a gap within a session.
   */
  #countMissing(conversation: SentMessages, end: number, receiver: CheckedNode): SentMessage[] {
    const { messages, next, twin = -1 } = conversation
    return messages
      .slice(next, end)
      .filter((one, offset) => this.#isMissing(conversation, one, receiver) && next + offset > twin)
  }

  /**
   * Counts a message that did not arrive.
   * @returns false if the receiver did not have to report it.
   */
  #isMissing(conversation: SentMessages, message: SentMessage, receiver: CheckedNode): boolean {
    const { group, at, sender } = message
    const joinedAt = receiver.groups.get(group) ?? Number.POSITIVE_INFINITY
    const account = this.#accountOf(sender)
    if (group !== '' && joinedAt >= Math.min(conversation.arrivedAt, at)) {
      account.excusedCount++
      return false
    }
    account.missingCount++
    conversation.missingCount++

    // An exit has already counted the withdrawable messages of its session.
    const isOfSession = message.session === sender.sessions.get(receiver.uuid)
    if (!isOfSession || !message.signal?.aborted) return true
    account.withdrawableCount++
    conversation.withdrawableCount++
    return false
  }

  #reportGap(node: CheckedNode, peer: CheckedNode, { group, at }: SentMessage): void {
    if (this.#conditions.hasShortQueues) return
    const what = group === '' ? 'the whisper' : `the shout to ${group}`
    const expected = `${what} of ${at} ms, because the contact went on`
    this.#report('I4', { node, peer, expected, seen: 'it did not arrive' })
  }

  /**
   * Checks how long a message took. It may only be late if something is wrong with its sender, its
   * receiver, or the network between them.
   */
  #checkDelay(node: CheckedNode, { sender, at, session }: SentMessage): void {
    const { travelMs, isSlow, hasShortQueues } = this.#conditions
    const tookMs = this.#clock.now - at
    const limitMs = LATE_MS + 4 * travelMs
    if (tookMs <= limitMs || isSlow || hasShortQueues || session === undefined) return
    // Messages wait until the sender enters at the receiver.
    const enteredAt = node.sessions.get(sender.uuid)?.at ?? at
    if (enteredAt >= at) return
    const since = at - AFTERMATH_MS
    if (this.#recentFaults.has([node.simulated, sender.simulated], since)) return
    const seen = `${Math.round(tookMs)} ms`
    const expected = `a message within ${Math.round(limitMs)} ms`
    this.#report('I15', { node, peer: sender, expected, seen })
  }

  /** Whether a message is still on its way over a connection so slow that it may take any time. */
  isCrawling(sender: CheckedNode, receiver: CheckedNode): boolean {
    const conversation = this.#conversations.get(sender.uuid)?.get(receiver.uuid)
    if (conversation === undefined || !this.#conditions.isSlow) return false
    const { messages, next, waitingLogCount } = conversation
    return waitingLogCount > 0 || messages.slice(next).some((one) => one.sender === sender)
  }

  /**
   * The stalled pairs of sender and receiver: a whisper has waited since `since`, the session is
   * still up, and nothing has arrived. Each pair comes with the time at which it stalled.
   */
  *stalledPairs(since: number): Iterable<readonly [CheckedNode, CheckedNode, number]> {
    for (const [from, conversations] of this.#conversations) {
      for (const [to, { messages, next, arrivedAt }] of conversations) {
        const receiver = this.#nodes.withUuid(to)
        const enteredAt = receiver?.sessions.get(from)?.at ?? Number.POSITIVE_INFINITY
        if (!receiver?.isAwake || arrivedAt > since) continue
        const waits = ({ at, group, sender, session }: SentMessage) =>
          at >= enteredAt && at <= since && group === '' && session === sender.sessions.get(to)
        const oldest = messages.slice(next).find((one) => waits(one) && !one.signal?.aborted)
        if (oldest?.session === undefined || !oldest.sender.isAwake) continue
        yield [oldest.sender, receiver, Math.max(oldest.at, arrivedAt)]
      }
    }
  }

  // After the calm.

  /** Checks that all messages have arrived or count as lost. Counting then starts again. */
  checkCalm(): void {
    for (const [from, conversations] of this.#conversations) {
      for (const [to, conversation] of conversations) this.#checkRest(from, to, conversation)
    }
    for (const node of this.#nodes) {
      if (node.simulated.state !== 'running') continue
      if (node.state === 'started' || node.state === 'stopped') this.#checkAccount(node)
    }
    this.#conversations.clear()
    this.#accounts.clear()
  }

  #checkRest(from: Uuid, to: Uuid, conversation: SentMessages): void {
    const sender = this.#nodes.withUuid(from)
    const receiver = this.#nodes.withUuid(to)
    const { messages, next } = conversation

    // The receiver does not use Lyre, so we cannot know what it received. Excuse its remaining
    // messages.
    if (receiver === undefined) {
      for (const message of messages.slice(next)) this.#accountOf(message.sender).excusedCount++
    } else {
      for (const message of this.#countMissing(conversation, messages.length, receiver)) {
        const session = receiver.sessions.get(from)
        const goesOn = message.sender.sessions.get(to) === message.session
        if (message.session && session && goesOn && message.at >= session.at) {
          this.#reportGap(receiver, message.sender, message)
        }
      }
    }

    const { missingCount, lostCount, withdrawableCount, mayDrop, hasStopped } = conversation
    const unexplainedCount = missingCount - lostCount - withdrawableCount
    // Skip the loss check if an earlier node with the same uuid sent some of the messages: it
    // crashed without reporting its losses.
    if (messages.some((message) => message.sender !== sender)) return
    if (hasStopped || this.#conditions.hasShortQueues || unexplainedCount <= 0) return
    if (sender === undefined || receiver === undefined || !sender.sessions.has(to)) return

    if (mayDrop) {
      this.#checkLoss(sender, receiver, unexplainedCount)
      return
    }
    const expected = `${missingCount} missing messages in the field lost of its exits`
    this.#report('I19', { node: sender, peer: receiver, expected, seen: `${lostCount}` })
  }

  /** Checks that problems() reports the lost messages that no `exit` has counted. */
  #checkLoss(node: CheckedNode, peer: CheckedNode, missingCount: number): void {
    const losses = node.simulated.lyre?.problems() ?? []
    const sum = losses.reduce((total, { count }) => total + (count ?? 0), 0)
    if (sum >= missingCount) return
    const expected = `${missingCount} missing messages in the count of a problem`
    this.#report('I22', { node, peer, expected, seen: `${sum}` })
  }

  #checkAccount(node: CheckedNode): void {
    const messages = node.simulated.lyre?.diagnostics().messages
    if (messages === undefined) return

    const account = this.#accountOf(node)
    const before = this.#settled.get(node) ?? NO_COUNTS
    this.#settled.set(node, { ...messages })

    const { waiting, unconfirmed } = messages
    const sent = messages.sent - before.sent
    const confirmed = messages.confirmed - before.confirmed
    const lost = messages.lost - before.lost
    const dropped = messages.dropped - before.dropped

    const check = (isTrue: boolean, expected: string, seen: string) => {
      if (!isTrue) this.#report('I19', { node, expected, seen })
    }
    const sum = waiting + unconfirmed + confirmed + lost + dropped
    check(sent === sum, `sent ${sent} as the sum of the other counts`, `${sum}`)

    const { sentCount, arrivedCount, excusedCount, missingCount, refusedCount } = account
    const withdrawnCount = Math.min(account.withdrawableCount, Math.max(sentCount - sent, 0))
    const isSent = sent + withdrawnCount === sentCount || this.#conditions.hasShortQueues
    check(isSent, `sent ${sentCount}, as the application did`, `sent ${sent}`)
    check(account.lostCount <= lost, `at least ${account.lostCount} lost, as in exits`, `${lost}`)
    const isCounted = missingCount <= lost + waiting + dropped + refusedCount + withdrawnCount
    check(isCounted, `${missingCount} missing messages in the count of lost ones`, `${lost} lost`)

    const arrived = arrivedCount + excusedCount
    check(confirmed <= arrived, `at most ${arrived} confirmed`, `${confirmed}`)
    const known = confirmed + lost + unconfirmed
    check(
      arrivedCount <= known,
      `${arrivedCount} arrived, so as many confirmed or lost`,
      `${known}`,
    )

    if (node.state !== 'started' || waiting + unconfirmed === 0) return
    if ([...node.sessions.values()].some((session) => this.#nodes.isYetToExpire(session))) return
    const seen = `${waiting} waiting, ${unconfirmed} unconfirmed`
    this.#report('I5', { node, expected: 'all messages arrived or lost', seen })
  }

  #conversationOf(from: Uuid, to: Uuid): SentMessages {
    let conversations = this.#conversations.get(from)
    if (conversations === undefined) {
      conversations = new Map()
      this.#conversations.set(from, conversations)
    }
    let conversation = conversations.get(to)
    if (conversation === undefined) {
      conversation = new SentMessages()
      conversations.set(to, conversation)
    }
    return conversation
  }

  #accountOf(node: CheckedNode): Account {
    let account = this.#accounts.get(node)
    if (account === undefined) {
      account = new Account()
      this.#accounts.set(node, account)
    }
    return account
  }
}

function isInChannel(content: Frames): boolean {
  const mark = decodeMark(content)
  return mark !== undefined && mark.type !== 'plain'
}

function isMessage(message: SentMessage | undefined, hash: number, group: string): boolean {
  return message?.hash === hash && message.group === group
}

/** The index of the last message identical to this one, if it was sent in another session. */
function findTwin(messages: readonly SentMessage[], message: SentMessage): number | undefined {
  const index = messages.findLastIndex((one) => isMessage(one, message.hash, message.group))
  return messages[index]?.session === message.session ? undefined : index
}

function hashOf(content: Frames): number {
  let hash = 0x811c9dc5
  for (const frame of content) {
    const { length } = frame
    hash = Math.imul(hash ^ length, 0x01000193)
    for (let index = 0; index < length; index++) {
      if (index === SAMPLE_BYTES) index = Math.max(index, length - SAMPLE_BYTES)
      hash = Math.imul(hash ^ (frame[index] as number), 0x01000193)
    }
  }
  return hash
}
