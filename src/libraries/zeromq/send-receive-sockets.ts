// Sockets that send, sockets that receive, and sockets that do both.

import { coreOf } from './core-socket-lookup.ts'
import { iterate } from './iteration.ts'
import { type Message, type MessageLike, messagesOf } from './messages.ts'
import { defineProperties } from './properties.ts'
import { Socket } from './socket.ts'
import { RECEIVE_OPTIONS, SEND_OPTIONS } from './socket-options.ts'

/** A socket that can send. */
export interface Writable<Sent = MessageLike | MessageLike[]> {
  /** The most unsent messages for each peer, or 0 for no limit. Default: 1,000. */
  sendHighWaterMark: number
  /** How long `send()` may wait. Default: -1, for ever. */
  sendTimeout: number
  /** Ignored. */
  sendBufferSize: number
  /** Ignored. */
  multicastHops: number
  /**
   * Queues a message of one frame or several. It resolves when the socket has taken the message,
   * not when that has arrived. It rejects with `EAGAIN` after `sendTimeout`, and throws `EBUSY`
   * while an earlier call waits.
   */
  send(message: Sent): Promise<void>
}

/** A socket that can receive. */
export interface Readable<Received = Message[]> {
  /** The most unread messages of each peer, or 0 for no limit. Default: 1,000. */
  receiveHighWaterMark: number
  /** How long `receive()` may wait. Default: -1, for ever. */
  receiveTimeout: number
  /** Ignored. */
  receiveBufferSize: number
  /**
   * Returns the frames of the next message. It rejects with `EAGAIN` after `receiveTimeout`, and
   * throws `EBUSY` while an earlier call waits.
   */
  receive(): Promise<Received>
  /** Receives until the socket is closed. */
  [Symbol.asyncIterator](): AsyncIterator<Received, undefined>
}

/** The base of the types that only send. */
export abstract class SendingSocket extends Socket implements Writable {
  declare sendHighWaterMark: number
  declare sendTimeout: number
  declare sendBufferSize: number
  declare multicastHops: number

  override send(message: MessageLike | MessageLike[]): Promise<void> {
    return super.send(message)
  }
}

/** The base of the types that receive. */
export abstract class ReceivingSocket<Received = Message[]>
  extends Socket
  implements Readable<Received>
{
  declare receiveHighWaterMark: number
  declare receiveTimeout: number
  declare receiveBufferSize: number

  receive(): Promise<Received> {
    return coreOf(this).receive(messagesOf) as Promise<Received>
  }

  [Symbol.asyncIterator](): AsyncIterator<Received, undefined> {
    return iterate(this)
  }
}

/** The base of the types that send and receive. */
export abstract class DuplexSocket<
    Sent extends MessageLike | MessageLike[] = MessageLike | MessageLike[],
    Received = Message[],
  >
  extends ReceivingSocket<Received>
  implements Writable<Sent>
{
  declare sendHighWaterMark: number
  declare sendTimeout: number
  declare sendBufferSize: number
  declare multicastHops: number

  override send(message: Sent): Promise<void> {
    return super.send(message)
  }
}

defineProperties(SendingSocket, SEND_OPTIONS, coreOf)
defineProperties(ReceivingSocket, RECEIVE_OPTIONS, coreOf)
defineProperties(DuplexSocket, SEND_OPTIONS, coreOf)
