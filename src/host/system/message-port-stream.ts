// A MessagePort as a Stream between two threads. It does not keep its thread alive.

import type { MessagePort } from 'node:worker_threads'
import type { Stream, StreamHandlers } from '../host.ts'
import { allocate } from './allocate.ts'

/** A port has no limit of its own. So the writer waits while this many bytes are unread. */
const WINDOW_BYTES = 1_048_576
/** The reader reports its progress in steps of this size. */
const ACK_BYTES = WINDOW_BYTES / 4

/**
 * The port carries bytes as an `ArrayBuffer`, and the count of bytes that were read as a number.
 */
export class PortStream implements Stream {
  readonly localAddress = ''
  readonly remoteAddress = ''
  readonly #port: MessagePort
  #handlers: StreamHandlers | undefined
  /** What has arrived during a pause. */
  readonly #arrived: Uint8Array[] = []
  #unreadBytes = 0
  #unreportedBytes = 0
  #isPaused = false

  constructor(port: MessagePort) {
    this.#port = port
  }

  /**
   * The port also closes when the other thread ends or is terminated, after everything that it has
   * written.
   */
  start(handlers: StreamHandlers): void {
    this.#handlers = handlers
    this.#port.on('message', (message: ArrayBuffer | number) => {
      if (typeof message === 'number') this.#handleAck(message)
      else {
        this.#arrived.push(new Uint8Array(message))
        this.#read()
      }
    })
    this.#port.once('close', () => {
      for (const bytes of this.#arrived.splice(0)) handlers.receive(bytes)
      handlers.close('closed by one of the threads')
    })
    this.#port.unref()
  }

  get backlogBytes(): number {
    return Math.max(0, this.#unreadBytes - WINDOW_BYTES)
  }

  write(...parts: readonly Uint8Array[]): boolean {
    const bytes = allocate(parts.reduce((sum, part) => sum + part.length, 0))
    let offset = 0
    for (const part of parts) {
      bytes.set(part, offset)
      offset += part.length
    }
    this.#unreadBytes += offset
    this.#port.postMessage(bytes.buffer, [bytes.buffer as ArrayBuffer])
    return this.backlogBytes === 0
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    // The caller is in the middle of reading, and expects no bytes during this call.
    if (this.#arrived.length > 0) queueMicrotask(() => this.#read())
  }

  end(): void {
    this.#port.close()
  }

  destroy(): void {
    this.#arrived.length = 0
    this.#port.close()
  }

  #read(): void {
    while (!this.#isPaused && this.#arrived.length > 0) {
      const bytes = this.#arrived.shift() as Uint8Array
      this.#unreportedBytes += bytes.length
      this.#handlers?.receive(bytes)
    }
    if (this.#unreportedBytes < ACK_BYTES) return
    this.#port.postMessage(this.#unreportedBytes)
    this.#unreportedBytes = 0
  }

  #handleAck(count: number): void {
    const wasFull = this.backlogBytes > 0
    this.#unreadBytes -= count
    if (wasFull && this.backlogBytes === 0) this.#handlers?.drain()
  }
}
