// Decides whether the large shouts to one peer leave whole or in pieces, and how many bytes of
// pieces may be in flight. Whole shouts come first, and show what the link can do. Pieces go on
// only while they do nearly as well.
// Spec: links.md 9.3 to 9.7.

import { Queue } from '../base/queue.ts'
import { NEVER } from '../base/time.ts'
import { PIECE_BYTES_MIN } from './pieces.ts'

/** The queue that pieces may keep, beyond what the link itself holds. */
const QUEUE_MS = 8
const WINDOW_BYTES_MIN = 2 * PIECE_BYTES_MIN
const PIECES_PER_QUEUE = 2.5
/** What TCP usually puts into one packet. A piece with its header and its PING fills whole ones. */
const PACKET_BYTES = 1_448
/** A shout of fewer windows gains nothing from pieces. */
const WINDOWS_PER_SHOUT = 1.5
/** The shortest of this many round trips counts, because one may have met a pause. */
const RECENT_COUNT = 4
const BASE_COUNT = 2
/** The base is measured at most this often. */
const BASE_TICK_MS = 1_000
/** That leaves the link idle for two round trips, so it happens at most once in this many. */
const BASE_ROUND_TRIPS = 50

/** A rate is measured for this long. */
const PERIOD_MS = 2_000
/** Pieces that end sooner than this double the time of whole shouts, up to WHOLE_MS_MAX. */
const PROVEN_MS = 10_000
const WHOLE_MS_MAX = 64_000
/** On an overloaded link, pieces may get this far behind or ahead of whole shouts in one period. */
const DRIFT_MS_MAX = 400
/** After this many shouts in a row that did not wait, a link is no longer overloaded. */
const CALM_COUNT = 10

/** A whole shout or a piece, with a PING behind it. */
interface Sent {
  /** Its number among all messages to the peer. */
  readonly number: number
  readonly bytes: number
  /** The bytes that were in flight with it. */
  readonly aheadBytes: number
}

export interface Answer {
  /** The number of the message in front of the PING. */
  readonly number: number
  readonly roundTripMs: number
  /** The link's minimum RTT (links.md 3). */
  readonly minimumMs: number
  /** Whether a shout waits that has not begun. */
  readonly isWaiting: boolean
}

/** The time in which a rate is measured. */
class Period {
  bytes = 0
  /** The most bytes per millisecond that a single round trip has shown. */
  peakRate = 0
  replacedAt = -NEVER
  hasAlwaysWaited = true
  /** Whether the window has been so large that a shout might as well leave whole. */
  hasAlwaysFitted = true
  readonly beganAt: number

  constructor(now: number) {
    this.beganAt = now
  }
}

/** One stretch of time in which shouts leave in pieces. */
class Splitting {
  windowBytes: number
  /** The rate of whole shouts, while the program offers more than that. */
  overloadedRate: number | undefined
  calmCount = 0
  baseDueAt: number
  readonly beganAt: number
  readonly pieceBytes: number
  /** The queue that pieces aim at. */
  readonly #queueBytes: number
  /** The last round trips without any piece in front. */
  #basesMs: number[]
  #recentMs: number[] = []

  /** @param wholeRate that of whole shouts, which is this link's share of its radio. */
  constructor(wholeRate: number, minimumMs: number, now: number) {
    this.#queueBytes = wholeRate * QUEUE_MS
    const packetCount = Math.round(this.#queueBytes / PIECES_PER_QUEUE / PACKET_BYTES)
    this.pieceBytes = PIECE_BYTES_MIN + Math.max(0, packetCount - 1) * PACKET_BYTES
    this.#basesMs = [minimumMs]
    this.windowBytes = Math.max(WINDOW_BYTES_MIN, wholeRate * minimumMs + this.#queueBytes)
    this.baseDueAt = nextTick(now + BASE_TICK_MS / 4, BASE_TICK_MS)
    this.beganAt = now
  }

  handleBase(roundTripMs: number, now: number): void {
    this.#basesMs = [roundTripMs, ...this.#basesMs].slice(0, BASE_COUNT)
    const dueAt = now + BASE_ROUND_TRIPS * Math.min(roundTripMs, BASE_TICK_MS / 10)
    this.baseDueAt = nextTick(dueAt, BASE_TICK_MS)
  }

  /** In each round trip, the window moves half of the way to its goal. */
  handlePiece(bytes: number, roundTripMs: number, bytesMax: number): void {
    this.#recentMs = [roundTripMs, ...this.#recentMs].slice(0, RECENT_COUNT)
    const { windowBytes } = this
    const baseMs = Math.min(...this.#basesMs)
    const linkShare = Math.min(1, baseMs / Math.max(1, Math.min(...this.#recentMs)))
    const goalBytes = windowBytes * linkShare + this.#queueBytes
    const stepBytes = ((goalBytes - windowBytes) * Math.min(1, bytes / windowBytes)) / 2
    this.windowBytes = Math.max(WINDOW_BYTES_MIN, Math.min(bytesMax, windowBytes + stepBytes))
  }
}

export class PieceWindow {
  /** Undefined while shouts leave whole. */
  #splitting: Splitting | undefined
  readonly #sent = new Queue<Sent>()
  #flightBytes = 0
  #confirmedAt = -NEVER
  /** The largest shout of this period, and of the one before. Small ones may take turns with it. */
  #shoutBytes = 0
  #earlierShoutBytes = 0
  /** Undefined until the first answer. */
  #period: Period | undefined
  #wholeMs = PERIOD_MS
  /** Whole shouts on other links of the radio raise each later one. */
  #shortestMs = NEVER

  /** Whether a shout is large enough to be measured, and perhaps split. */
  static isLarge(bytes: number): boolean {
    return bytes > WINDOWS_PER_SHOUT * WINDOW_BYTES_MIN
  }

  get isSplitting(): boolean {
    return this.#splitting !== undefined
  }

  /** Whether something is in flight that has its own PING. */
  get awaitsAnswer(): boolean {
    return this.#flightBytes > 0
  }

  splits(bytes: number): boolean {
    return bytes > (this.#splitting?.windowBytes ?? NEVER)
  }

  /** The size of the piece that may leave now. 0 if the next answer has to come first. */
  nextBytes(now: number): number {
    if (this.#splitting === undefined) return NEVER
    const { windowBytes, pieceBytes, baseDueAt } = this.#splitting
    if (now >= baseDueAt || this.#flightBytes >= windowBytes) return 0
    return pieceBytes
  }

  /** @param shoutBytes the size of the whole shout. */
  handleSent(number: number, bytes: number, shoutBytes: number): void {
    this.#flightBytes += bytes
    this.#shoutBytes = Math.max(this.#shoutBytes, shoutBytes)
    this.#sent.push({ number, bytes, aheadBytes: this.#flightBytes })
  }

  /** The program offers a large shout. `isBusy` says whether the last one has yet to leave. */
  handleOffer(isBusy: boolean, isReplacing: boolean, now: number): void {
    if (isReplacing && this.#period !== undefined) this.#period.replacedAt = now
    const splitting = this.#splitting
    if (splitting === undefined) return

    splitting.calmCount = isBusy ? 0 : splitting.calmCount + 1
    if (splitting.calmCount >= CALM_COUNT) splitting.overloadedRate = undefined
    // The link has been idle, which is not the fault of the pieces.
    if (!isBusy && splitting.overloadedRate !== undefined) this.#period = undefined
    else if (isBusy && splitting.overloadedRate === undefined) this.#endPieces(splitting, now)
  }

  handleAnswer(answer: Answer, now: number): void {
    const splitting = this.#splitting
    const last = this.#confirm(answer.number, now)
    if (last === undefined) {
      // Clocks round, so a PING may seem to have left before the answer that caused it.
      const isBase = !this.awaitsAnswer && now - answer.roundTripMs >= this.#confirmedAt - 1
      if (isBase && now >= (splitting?.baseDueAt ?? NEVER))
        splitting?.handleBase(answer.roundTripMs, now)
    } else if (last.number === answer.number) {
      const period = this.#period ?? this.#beginPeriod(now)
      if (splitting === undefined) this.#followWhole(period, last, answer, now)
      else this.#followPieces(splitting, period, last, answer, now)
    }
  }

  #beginPeriod(now: number): Period {
    if (this.#shoutBytes > 0) this.#earlierShoutBytes = this.#shoutBytes
    this.#shoutBytes = 0
    this.#period = new Period(now)
    return this.#period
  }

  /** @returns the last of the shouts and pieces that an answer confirms. */
  #confirm(number: number, now: number): Sent | undefined {
    let last: Sent | undefined
    while ((this.#sent.first?.number ?? NEVER) <= number) {
      last = this.#sent.shift() as Sent
      this.#flightBytes -= last.bytes
      this.#confirmedAt = now
      if (this.#period !== undefined) this.#period.bytes += last.bytes
    }
    return last
  }

  /** The largest window at which pieces are worth their cost. */
  get #windowBytesMax(): number {
    return Math.max(this.#shoutBytes, this.#earlierShoutBytes) / WINDOWS_PER_SHOUT
  }

  #followWhole(period: Period, sent: Sent, answer: Answer, now: number): void {
    const rate = sent.aheadBytes / Math.max(answer.roundTripMs, 1)
    period.peakRate = Math.max(period.peakRate, rate)
    this.#shortestMs = Math.min(this.#shortestMs, answer.minimumMs)
    period.hasAlwaysWaited &&= answer.isWaiting
    if (now < nextTick(period.beganAt + this.#wholeMs / 2, this.#wholeMs)) return

    this.#period = undefined
    const isOverloaded = period.hasAlwaysWaited || now - period.replacedAt < PERIOD_MS / 2
    const wholeRate = isOverloaded ? period.bytes / (now - period.beganAt) : period.peakRate
    const splitting = new Splitting(wholeRate, this.#shortestMs, now)
    if (splitting.windowBytes >= this.#windowBytesMax) return

    if (isOverloaded) splitting.overloadedRate = wholeRate
    this.#splitting = splitting
  }

  #followPieces(
    splitting: Splitting,
    period: Period,
    sent: Sent,
    answer: Answer,
    now: number,
  ): void {
    splitting.handlePiece(sent.bytes, answer.roundTripMs, this.#windowBytesMax)
    period.hasAlwaysFitted &&= splitting.windowBytes >= this.#windowBytesMax
    const periodMs = now - period.beganAt
    const isOver = periodMs >= PERIOD_MS
    // Pieces that are far ahead show a faster link, for which their queue is too short.
    const { overloadedRate: rate } = splitting
    const hasDrifted = rate !== undefined && Math.abs(period.bytes / rate - periodMs) > DRIFT_MS_MAX
    if (hasDrifted || (isOver && period.hasAlwaysFitted)) this.#endPieces(splitting, now)
    else if (isOver) this.#beginPeriod(now)
  }

  #endPieces({ beganAt }: Splitting, now: number): void {
    const isProven = now - beganAt >= PROVEN_MS
    this.#wholeMs = isProven ? PERIOD_MS : Math.min(WHOLE_MS_MAX, 2 * this.#wholeMs)
    this.#splitting = undefined
    this.#period = undefined
  }
}

/** The links of a node change on common ticks, because they may share one radio. */
function nextTick(after: number, tickMs: number): number {
  return (Math.floor(after / tickMs) + 1) * tickMs
}
