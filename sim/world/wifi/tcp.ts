// Simulates one direction of a TCP connection over WiFi: packets, ACKs and a congestion window.
// Packets dropped by a full queue are retransmitted. tcp-connections.ts applies the faults of links
// and machines afterwards.

import { ClockTimer, type VirtualClock } from '../clock.ts'
import type { SimulatedNode } from '../history.ts'
import { DATA_RETRY_TIMES, DIAL_RETRY_TIMES, WAIT_US_MAX } from '../retransmission.ts'
import type { Chunk } from '../tcp-chunks.ts'
import type { Packet, Station } from './shared-channel.ts'
import { airtimeNameOf, isHeartbeat } from './traffic-classifier.ts'

/** The most data in one packet. */
export const SEGMENT_BYTES = 1_448
/** The headers of IPv4 and of TCP with timestamps. */
const HEADER_BYTES = 52
/**
 * The initial congestion window in packets, as on Linux, and the maximum, for buffers of 64 KiB.
 */
const WINDOW_FIRST = 10
const WINDOW_MAX = 45
/**
 * Delayed ACK: the receiver acknowledges every second packet at once, and a single one after this
 * time.
 */
const ACK_DELAY_US = 40_000
const NEVER = Number.POSITIVE_INFINITY

/** The side of a connection whose data a flow carries. */
export interface FlowOwner {
  readonly clock: VirtualClock
  readonly node: SimulatedNode
  /** Whether the other side gets nothing at present, and so acknowledges nothing. */
  isBlocked(): boolean
  /** Gets each chunk that has crossed the air, in order. */
  land(chunk: Chunk): void
}

/** The data of one packet. */
interface Segment {
  readonly bytes: number
  readonly purpose: Packet['purpose']
  /** The chunks whose last byte is in this segment. */
  readonly chunks: readonly Chunk[]
  hasArrived: boolean
}

/**
 * One direction of a connection, with both its sender and receiver state. Each packet gets a new
 * number, even a retransmission.
 */
export class TcpFlow {
  /** The opposite direction. Our ACKs are piggybacked on its packets. */
  #back: TcpFlow | undefined
  readonly #owner: FlowOwner
  readonly #from: Station
  readonly #to: Station | undefined
  /** Head of the linked list of chunks that still have bytes to put into segments. */
  #unsent: Chunk | undefined
  #takenBytes = 0
  #isFlushDue = false
  /** Segments not yet passed to land(), in order. */
  readonly #segments: Segment[] = []
  /** Dropped segments that were not sent again, with the numbers of their packets. */
  readonly #dropped: { readonly number: number; readonly segment: Segment }[] = []
  #window = WINDOW_FIRST
  #threshold = WINDOW_MAX
  #sentNumber = 0
  #ackedNumber = 0
  /** The highest packet number for which the packet or its ACK was dropped. */
  #missedNumber = 0
  /**
   * The number of the last packet sent before the window shrank. Losing that packet or an earlier
   * one does not shrink it again.
   */
  #recoveryNumber = 0
  #timeoutUs = DIAL_RETRY_TIMES.firstUs
  readonly #timeout = new ClockTimer(() => this.#handleTimeout())
  /**
   * The number and send time of the last packet received, and the last packet number for which an
   * ACK was sent.
   */
  #arrivedNumber = 0
  #arrivedSentUs = 0
  #answeredNumber = 0
  #arrivedPurpose: Packet['purpose'] = 'messages'
  readonly #ackDelay = new ClockTimer(() => this.#acknowledge())

  /** @param to undefined if no machine has the address. */
  constructor(owner: FlowOwner, from: Station, to: Station | undefined) {
    this.#owner = owner
    this.#from = from
    this.#to = to
  }

  /** Whether client isolation keeps the two machines apart. */
  get isIsolated(): boolean {
    return this.#from.channel.isolates(this.#to)
  }

  /** Joins the two directions of a connection. */
  pair(back: TcpFlow): void {
    this.#back = back
    back.#back = this
  }

  /**
   * Queues a chunk, which the caller has linked to the previous one. Chunks sent at the same
   * instant share packets.
   */
  send(chunk: Chunk): void {
    this.#unsent ??= chunk
    if (this.#isFlushDue) return
    this.#isFlushDue = true
    this.#owner.clock.defer(() => {
      this.#isFlushDue = false
      this.#flush()
    })
  }

  /** Forgets the data that waits. */
  clear(): void {
    this.#unsent = undefined
    this.#takenBytes = 0
    for (const { segment } of this.#dropped.splice(0)) segment.hasArrived = true
  }

  /** Sends as much as the window allows. Segments that are known to be lost go first. */
  #flush(): void {
    while (this.#sentNumber - this.#ackedNumber < Math.floor(this.#window)) {
      const index = this.#dropped.findIndex(({ number }) => number <= this.#ackedNumber)
      const lost = index < 0 ? undefined : this.#dropped.splice(index, 1)[0]
      if (lost === undefined && this.#unsent === undefined) return
      this.#transmit(lost?.segment ?? this.#cutSegment())
    }
  }

  #cutSegment(): Segment {
    const chunks: Chunk[] = []
    let bytes = 0
    let purpose: Packet['purpose'] = 'heartbeats'
    while (this.#unsent !== undefined && bytes < SEGMENT_BYTES) {
      const chunk: Chunk = this.#unsent
      if (!isHeartbeat(chunk.load)) purpose = 'messages'
      const taken = Math.min(chunk.bytes - this.#takenBytes, SEGMENT_BYTES - bytes)
      bytes += taken
      this.#takenBytes += taken
      if (this.#takenBytes < chunk.bytes) break
      chunks.push(chunk)
      this.#unsent = chunk.next
      this.#takenBytes = 0
    }
    const segment = { bytes, purpose, chunks, hasArrived: false }
    this.#segments.push(segment)
    return segment
  }

  #transmit(segment: Segment): void {
    const number = ++this.#sentNumber
    const sentUs = this.#owner.clock.nowUs
    const ack = this.#back === undefined ? undefined : this.#back.#takeAck()
    this.#from.channel.send(this.#from, {
      bytes: HEADER_BYTES + segment.bytes,
      to: this.#to,
      node: airtimeNameOf(this.#owner.node),
      purpose: segment.purpose,
      arrive: () => {
        this.#receive(segment, number, sentUs)
        ack?.arrive()
      },
      drop: () => {
        this.#dropped.push({ number, segment })
        this.#miss(number)
        ack?.drop()
      },
    })
  }

  #receive(segment: Segment, number: number, sentUs: number): void {
    segment.hasArrived = true
    while (this.#segments[0]?.hasArrived) {
      for (const chunk of (this.#segments.shift() as Segment).chunks) this.#owner.land(chunk)
    }
    this.#arrivedNumber = number
    this.#arrivedSentUs = sentUs
    this.#arrivedPurpose = segment.purpose
    const { clock } = this.#owner
    if (number - this.#answeredNumber > 1) this.#acknowledge()
    else clock.set(this.#ackDelay, clock.nowUs + ACK_DELAY_US)
  }

  /** Sends an acknowledgement in a packet of its own. */
  #acknowledge(): void {
    const ack = this.#takeAck()
    if (ack === undefined) return
    // Skip the channel and just reopen the window, because tcp-connections.ts holds the data back
    // while the receiver is unreachable.
    if (this.#to === undefined || this.#owner.isBlocked()) {
      ack.arrive()
      return
    }
    const node = airtimeNameOf(this.#owner.node)
    const purpose = this.#arrivedPurpose
    this.#to.channel.send(this.#to, { bytes: HEADER_BYTES, to: this.#from, node, purpose, ...ack })
  }

  /** Takes the receiver's pending ACK, if there is one. */
  #takeAck(): Pick<Packet, 'arrive' | 'drop'> | undefined {
    const number = this.#arrivedNumber
    const sentUs = this.#arrivedSentUs
    if (number === this.#answeredNumber) return undefined
    this.#answeredNumber = number
    this.#owner.clock.set(this.#ackDelay, NEVER)
    return { arrive: () => this.#handleAck(number, sentUs), drop: () => this.#miss(number) }
  }

  #handleAck(number: number, sentUs: number): void {
    const { clock } = this.#owner
    this.#timeoutUs = DATA_RETRY_TIMES.firstUs + clock.nowUs - sentUs
    const count = number - this.#ackedNumber
    if (count <= 0) return
    this.#ackedNumber = number
    clock.set(this.#timeout, number < this.#missedNumber ? clock.nowUs + this.#timeoutUs : NEVER)
    if (this.#dropped.some((lost) => lost.number > this.#recoveryNumber && lost.number < number)) {
      this.#shrink()
    } else {
      const growth = this.#window < this.#threshold ? count : count / this.#window
      this.#window = Math.min(WINDOW_MAX, this.#window + growth)
    }
    this.#flush()
  }

  /**
   * Starts the retransmission timer. It only runs after a drop, because spurious timeouts are rare
   * in a real network.
   */
  #miss(number: number): void {
    const { clock } = this.#owner
    this.#missedNumber = Math.max(this.#missedNumber, number)
    if (this.#timeout.at === NEVER) clock.set(this.#timeout, clock.nowUs + this.#timeoutUs)
  }

  #handleTimeout(): void {
    this.#shrink()
    this.#window = 1
    this.#ackedNumber = this.#sentNumber
    this.#timeoutUs = Math.min(WAIT_US_MAX, 2 * this.#timeoutUs)
    this.#flush()
  }

  #shrink(): void {
    this.#threshold = Math.max(2, this.#window / 2)
    this.#window = this.#threshold
    this.#recoveryNumber = this.#sentNumber
  }
}
