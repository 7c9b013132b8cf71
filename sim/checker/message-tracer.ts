// Adds the messages between nodes to a journal. Only a trace needs them, because decoding them
// takes longer than all checks.
// Spec: zmtp.md 2 and 3; zre.md.

import { concatenate, NO_BYTES } from '../../protocol/base/bytes.ts'
import { decodeZre, type ZreMessage } from '../../protocol/zre/zre.ts'
import type {
  ConnectionRecord,
  FaultRecord,
  HistoryObserver,
  MessageRecord,
  OctetsRecord,
  SimulatedNode,
} from '../world/history.ts'
import { carriesValues } from '../world/live-value-filter.ts'
import type { RecentHistory } from './recent-history.ts'

const GREETING_BYTES = 64
const MORE = 1
const LONG = 2
const COMMAND = 4
/** Longer frames are payload, and are not parsed. */
const READ_BYTES_MAX = 70_000
/**
 * The second frame of a whisper may name a channel. A longer frame is payload, and is not parsed.
 */
const PREFIX_BYTES_MAX = 256

/** One connection. Only the side that dialled sends messages. */
interface TracedConnection {
  readonly dialler: SimulatedNode
  readonly reader: MessageReader
  deliveredBytes: number
  /** Messages that were sent and have not fully arrived. */
  inFlight: {
    readonly message: ZreMessage | undefined
    readonly endsAt: number
    readonly id: number
  }[]
}

/** Observes the connections of a run. */
export class MessageTracer implements HistoryObserver {
  readonly #recentHistory: RecentHistory
  readonly #connections = new Map<number, TracedConnection>()
  /** Connections to these endpoints of collectors carry logs. */
  readonly #logEndpoints = new Set<string>()

  constructor(recentHistory: RecentHistory) {
    this.#recentHistory = recentHistory
  }

  fault({ fault }: FaultRecord): void {
    if (fault.type !== 'create' || fault.node.logPort === undefined) return
    const { addresses, logPort } = fault.node
    for (const address of addresses) this.#logEndpoints.add(`${address}:${logPort}`)
  }

  connection({ type, connection, node, other, reason }: ConnectionRecord): void {
    if (type === 'dialled' && !this.#logEndpoints.has(reason)) {
      const reader = new MessageReader()
      this.#connections.set(connection, { dialler: node, reader, deliveredBytes: 0, inFlight: [] })
    }
    // Keep tracing after the dialler closes, because the accepting side may still read data in
    // flight.
    const isOver = other === undefined || this.#connections.get(connection)?.dialler !== node
    if (type === 'closed' && isOver) this.#connections.delete(connection)
  }

  message(record: MessageRecord): void {
    const traced = this.#connections.get(record.connection)
    if (traced === undefined) return
    if (record.type === 'written') this.#write(traced, record, record.message)
    else this.#deliver(traced, record)
  }

  octets(record: OctetsRecord): void {
    const { type, connection, sender, bytes } = record
    const traced = this.#connections.get(connection)
    if (traced === undefined || sender !== traced.dialler) return
    if (type === 'written') {
      traced.reader.read(bytes, (message) => this.#write(traced, record, message))
      return
    }
    traced.deliveredBytes += bytes.length
    while ((traced.inFlight[0]?.endsAt ?? Number.POSITIVE_INFINITY) <= traced.deliveredBytes) {
      this.#deliver(traced, record)
    }
  }

  #write(
    { reader, inFlight }: TracedConnection,
    record: MessageRecord | OctetsRecord,
    message: ZreMessage | undefined,
  ): void {
    const { at, sender, receiver } = record
    const cause = this.#recentHistory.causeOf(sender, at)
    const id = this.#add('written', record, { node: sender, peer: receiver, message, cause })
    inFlight.push({ message, endsAt: reader.readBytes, id })
  }

  #deliver({ inFlight }: TracedConnection, record: MessageRecord | OctetsRecord): void {
    const { sender, receiver } = record
    const first = inFlight.shift()
    if (first === undefined) return
    const { message, id } = first
    this.#add('delivered', record, { node: receiver, peer: sender, message, cause: id })
  }

  #add(
    kind: 'written' | 'delivered',
    { at, connection }: MessageRecord | OctetsRecord,
    about: {
      readonly node: SimulatedNode | undefined
      readonly peer: SimulatedNode | undefined
      readonly message: ZreMessage | undefined
      readonly cause: number
    },
  ): number {
    const { message, ...rest } = about
    const group = message !== undefined && 'group' in message ? ` ${message.group}` : ''
    const { type = 'noise', sequence = -1 } = message ?? {}
    const command = message !== undefined && carriesValues(message) ? 'value' : type
    return this.#recentHistory.add({
      at,
      kind,
      ...rest,
      command,
      sequence,
      detail: `#${connection}${group}`,
    })
  }
}

/** Decodes the messages of one connection from its bytes, in pieces of any size. */
class MessageReader {
  /** All bytes so far. */
  readBytes = 0
  /** How many more bytes to skip. The greeting, commands and payload are not parsed. */
  #skips = GREETING_BYTES
  /**
   * The buffered start of an incomplete frame header, or of an incomplete frame that is to be
   * parsed.
   */
  #kept = NO_BYTES
  #isHeader = true
  #needs = 1
  #flags = COMMAND
  /** How many frames of the message have ended. */
  #frameCount = 0
  #message: ZreMessage | undefined

  /** @param found receives each complete message, or undefined for one that is malformed. */
  read(bytes: Uint8Array, found: (message: ZreMessage | undefined) => void): void {
    for (let at = 0; at < bytes.length; ) {
      const isSkipped = this.#skips > 0
      const missing = isSkipped ? this.#skips : this.#needs - this.#kept.length
      const part = bytes.subarray(at, at + missing)
      at += part.length
      this.readBytes += part.length
      if (isSkipped) {
        this.#skips -= part.length
        if (this.#skips === 0) this.#endFrame(found)
        continue
      }
      this.#kept = concatenate([this.#kept, part])
      if (this.#kept.length < this.#needs) return
      if (this.#isHeader) this.#readHeader(found)
      else {
        const message = this.#message
        this.#message =
          message?.type === 'whisper' ? { ...message, content: [this.#kept] } : decoded(this.#kept)
        this.#endFrame(found)
      }
    }
  }

  /** The next frame is parsed only if it has at most this many bytes. */
  get #readBytesMax(): number {
    if (this.#frameCount === 0) return READ_BYTES_MAX
    return this.#frameCount === 1 && this.#message?.type === 'whisper' ? PREFIX_BYTES_MAX : 0
  }

  #readHeader(found: (message: ZreMessage | undefined) => void): void {
    const [flags = 0, ...sizes] = this.#kept
    this.#needs = (flags & LONG) === 0 ? 2 : 9
    if (this.#kept.length < this.#needs) return
    const size = sizes.reduce((sum, byte) => 256 * sum + byte, 0)
    this.#flags = flags
    this.#kept = NO_BYTES
    if (size === 0) this.#endFrame(found)
    else if ((flags & COMMAND) === 0 && size <= this.#readBytesMax) {
      this.#isHeader = false
      this.#needs = size
    } else this.#skips = size
  }

  #endFrame(found: (message: ZreMessage | undefined) => void): void {
    this.#isHeader = true
    this.#needs = 1
    this.#kept = NO_BYTES
    if ((this.#flags & COMMAND) !== 0) return
    this.#frameCount = (this.#flags & MORE) === 0 ? 0 : this.#frameCount + 1
    if (this.#frameCount > 0) return
    found(this.#message)
    this.#message = undefined
  }
}

/** Decodes the first frame, which has everything except the content. */
function decoded(frame: Uint8Array): ZreMessage | undefined {
  try {
    return decodeZre([frame])
  } catch {
    return undefined
  }
}
