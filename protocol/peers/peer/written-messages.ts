// Numbers the messages that leave for one peer, and tracks how many of them the peer has read. ZRE
// has no acknowledgements, but a peer answers a PING only after it has read all that came before.
// Spec: harmony.md 4.1, 5.7 to 5.10, and 6.12.

import type { BytesInFlight } from '../../links/bytes-in-flight.ts'
import type { ZreCommand } from '../../zre/zre.ts'
import type { MessageCounts, QueuedMessage } from './queued-message.ts'
import type { Row } from './row.ts'

/**
 * A position in everything that was written: how many messages, and how many of them came from the
 * application.
 */
export interface Mark {
  readonly messages: number
  readonly contents: number
  /** The bytes of the application's messages, as links.md 1.1 counts them. */
  readonly bytes?: number
  /** How many of these bytes were not confirmed yet. */
  readonly aheadBytes?: number
}

/** A written ZRE PING: its number in the epoch, and the position just after it. */
interface WrittenPing {
  readonly number: number
  readonly mark: Mark
}

const START: Mark = { messages: 0, contents: 0 }

/** Only this class changes its numbers. They are fields, because each message reads them. */
export class WrittenMessages {
  /** The sequence of the last message of this epoch; 0 before its HELLO. */
  sequence = 0
  /** How many messages were written, over all epochs. */
  count = 0
  /** How many of them came from the application. */
  contentCount = 0
  /** How many messages were written before this epoch. */
  epochStart = 0
  /** The position up to which messages are known to be confirmed or lost. */
  settled = START
  /** The `contents` of the last confirmation. Unlike `settled`, a loss does not raise it. */
  confirmedContentCount = 0
  /** The position in BytesInFlight of the last mark(), which goes with a PING. */
  markedBytes = 0
  /** How many ZRE PINGs were written in this epoch. */
  pingCount = 0
  /** How many of them were answered. */
  answerCount = 0
  /** Up to this `contents`, a confirmation counts as a loss. */
  #unhandledUpTo = 0
  /** How many messages of this session were lost in that way. */
  #unhandledCount = 0
  readonly #counts: MessageCounts
  readonly #inFlight: BytesInFlight
  /**
   * Only the oldest and the newest open PING are remembered, so that their number needs no limit.
   */
  #oldestPing: WrittenPing | undefined
  #newestPing: WrittenPing | undefined

  constructor(counts: MessageCounts, inFlight: BytesInFlight) {
    this.#counts = counts
    this.#inFlight = inFlight
  }

  /**
   * Gives the next sequence to a message that leaves now.
   * @param isContent whether it came from the application.
   */
  add(command: ZreCommand, isContent: boolean): void {
    this.sequence = (this.sequence + 1) & 0xffff
    this.count++
    if (isContent) {
      this.contentCount++
      this.#counts.unconfirmed++
      this.#inFlight.write(command as QueuedMessage)
    } else if (command.type === 'ping') {
      this.#newestPing = { number: ++this.pingCount, mark: this.mark() }
      this.#oldestPing ??= this.#newestPing
    }
  }

  /** Like add() for each message of a row. */
  addRow(row: Row): void {
    const { count } = row
    this.sequence = (this.sequence + count) & 0xffff
    this.count += count
    this.contentCount += count
    this.#counts.unconfirmed += count
    this.#inFlight.write(row, count)
  }

  /** The HELLO of an epoch has the sequence 1. */
  addHello(hello: ZreCommand): void {
    this.sequence = 0
    this.add(hello, false)
  }

  mark(): Mark {
    const { position: bytes, unconfirmedBytes: aheadBytes } = this.#inFlight
    this.markedBytes = bytes
    return { messages: this.count, contents: this.contentCount, bytes, aheadBytes }
  }

  /** The peer has read everything up to a position. */
  confirm(mark: Mark): void {
    if (mark.messages <= this.settled.messages) return
    const contents = mark.contents - this.settled.contents
    const unhandled = Math.min(contents, Math.max(0, this.#unhandledUpTo - this.settled.contents))
    this.#unhandledCount += unhandled
    this.#counts.unconfirmed -= contents
    this.#counts.lost += unhandled
    this.#counts.confirmed += contents - unhandled
    this.settled = mark
    this.confirmedContentCount = mark.contents

    const isAll = mark.contents === this.contentCount
    this.#inFlight.confirm(isAll ? this.#inFlight.position : (mark.bytes ?? 0))
  }

  /** The unconfirmed messages up to this `contents` are lost, even if the peer confirms them. */
  giveUp(contents: number): void {
    this.#unhandledUpTo = contents
  }

  /** The messages of this session that the peer's program has not got, or will not get. */
  get unhandledCount(): number {
    const unconfirmedCount =
      Math.min(this.#unhandledUpTo, this.contentCount) - this.settled.contents
    return this.#unhandledCount + Math.max(0, unconfirmedCount)
  }

  /** The peer's own count replaces our estimate. It cannot exceed what the peer has confirmed. */
  setUnhandledCount(count: number): void {
    const unhandledCount = Math.min(count, this.confirmedContentCount)
    const surplusCount = Math.max(0, unhandledCount - this.#unhandledCount)
    this.#counts.confirmed -= surplusCount
    this.#counts.lost += surplusCount
    this.#unhandledCount = unhandledCount
  }

  /** The position of the oldest ZRE PING that is known to be unanswered. */
  get oldestPingMark(): Mark | undefined {
    return this.#oldestPing?.mark
  }

  /** The peer has answered the oldest open ZRE PING. */
  confirmPing(): void {
    this.answerCount++
    if (this.#oldestPing === undefined || this.answerCount < this.#oldestPing.number) return
    this.confirm(this.#oldestPing.mark)
    this.#oldestPing = this.answerCount < this.pingCount ? this.#newestPing : undefined
  }

  /**
   * The peer leaves, and has read the first `count` messages of this epoch. The position of the
   * application's messages is known only at the end and at a PING, which a stop sends behind them.
   */
  confirmFinalCount(count: number): void {
    const readCount = this.epochStart + count
    const ping = this.#newestPing?.mark
    if (readCount === this.count) this.confirm(this.mark())
    else if (ping !== undefined && readCount >= ping.messages - 1) this.confirm(ping)
  }

  beginEpoch(): void {
    this.epochStart = this.count
  }

  /**
   * No confirmation can come any more, so unconfirmed messages count as lost.
   * @param unsentCount how many of them have never left, and count as not sent instead.
   * @returns how many messages of the application the session has lost.
   */
  endSession(unsentCount = 0): number {
    const lostCount = this.contentCount - this.settled.contents - unsentCount
    this.#counts.sent -= unsentCount
    this.#counts.unconfirmed -= lostCount + unsentCount
    this.#counts.lost += lostCount
    this.settled = this.mark()
    this.#inFlight.confirm(this.#inFlight.position)

    this.pingCount = 0
    this.answerCount = 0
    this.#oldestPing = undefined

    const unhandledCount = this.#unhandledCount
    this.#unhandledUpTo = 0
    this.#unhandledCount = 0
    return lostCount + unhandledCount
  }
}
