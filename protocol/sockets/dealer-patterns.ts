// The socket types that send round-robin: DEALER, PUSH, PAIR and REQ. Spec: sockets.md 3 and 4,
// after 28/REQREP, 30/PIPELINE and 31/EXPAIR.

import { isEqual, NO_BYTES, Writer } from '../base/bytes.ts'
import { RoundRobin } from './fair-queue.ts'
import { Pattern, type SendResult } from './pattern.ts'
import type { Frames, Pipe } from './pipe.ts'

export class DealerPattern extends Pattern {
  protected readonly outgoing: RoundRobin = new RoundRobin()

  override get isWritable(): boolean {
    return this.outgoing.hasRoom
  }

  override send(frames: Frames): SendResult {
    const pipe = this.outgoing.choose()
    if (pipe === undefined) return 'EAGAIN'
    pipe.write(frames)
    return 'sent'
  }

  protected override add(pipe: Pipe): boolean {
    this.outgoing.add(pipe)
    return true
  }

  protected override remove(pipe: Pipe): void {
    this.outgoing.remove(pipe)
  }
}

export class PushPattern extends DealerPattern {
  override handleMessage(): void {}
}

export class PairPattern extends DealerPattern {
  override get takesPeer(): boolean {
    return this.outgoing.size === 0
  }

  protected override add(pipe: Pipe): boolean {
    return this.takesPeer && super.add(pipe)
  }
}

export class RequestPattern extends DealerPattern {
  /** The request that waits for its reply. */
  #asked: { readonly pipe: Pipe; readonly envelope: Frames } | undefined
  #reply: Frames | undefined
  #requestCount = 0

  override get isReadable(): boolean {
    return this.#reply !== undefined
  }

  override get isWritable(): boolean {
    return this.#mayAsk && super.isWritable
  }

  override get receiveFailure(): 'EAGAIN' | 'EFSM' {
    return this.#asked === undefined ? 'EFSM' : 'EAGAIN'
  }

  get #mayAsk(): boolean {
    return this.#asked === undefined || this.options.relaxed
  }

  override send(frames: Frames): SendResult {
    if (!this.#mayAsk) return 'EFSM'
    const pipe = this.outgoing.choose()
    if (pipe === undefined) return 'EAGAIN'
    const envelope = this.options.correlate ? [this.#nextId(), NO_BYTES] : [NO_BYTES]
    this.#asked = { pipe, envelope }
    this.#reply = undefined
    pipe.write(envelope.concat(frames))
    return 'sent'
  }

  override handleMessage(pipe: Pipe, frames: Frames): void {
    if (this.#asked?.pipe !== pipe || this.#reply !== undefined) return
    const { envelope } = this.#asked
    if (frames.length <= envelope.length) return
    if (!envelope.every((frame, index) => isEqual(frame, frames[index] as Uint8Array))) return
    this.#reply = frames.slice(envelope.length)
    this.handlers.change()
  }

  override receive(): Frames | undefined {
    const reply = this.#reply
    if (reply === undefined) return undefined
    this.#reply = undefined
    this.#asked = undefined
    this.handlers.change()
    return reply
  }

  #nextId(): Uint8Array {
    this.#requestCount = (this.#requestCount + 1) >>> 0
    return new Writer().u32(this.#requestCount).finish()
  }
}
