// The socket types that send to a certain peer: REP, ROUTER and STREAM.
// Spec: sockets.md 4 and 5, after 28/REQREP.

import { NO_BYTES, Writer } from '../base/bytes.ts'
import { IDENTITY_BYTES_MAX } from '../zmtp/mechanism.ts'
import { Pattern, type SendResult } from './pattern.ts'
import type { Frames, Pipe } from './pipe.ts'

export class ReplyPattern extends Pattern {
  /** The request that the program has to answer. */
  #request: { readonly pipe: Pipe; readonly envelope: Frames } | undefined

  override get isReadable(): boolean {
    return this.#request === undefined && super.isReadable
  }

  override get isWritable(): boolean {
    return this.#request !== undefined
  }

  override get receiveFailure(): 'EAGAIN' | 'EFSM' {
    return this.#request === undefined ? 'EAGAIN' : 'EFSM'
  }

  override handleMessage(pipe: Pipe, frames: Frames): void {
    const bodyIndex = frames.findIndex(isEmpty) + 1
    if (bodyIndex > 0 && bodyIndex < frames.length) super.handleMessage(pipe, frames)
  }

  override receive(): Frames | undefined {
    const pipe = this.incoming.next
    if (pipe === undefined || this.#request !== undefined) return undefined
    const envelope = super.receive() as Frames
    const body = envelope.splice(envelope.findIndex(isEmpty) + 1)
    this.#request = { pipe, envelope }
    this.handlers.change()
    return body
  }

  override send(frames: Frames): SendResult {
    if (this.#request === undefined) return 'EFSM'
    const { pipe, envelope } = this.#request
    this.#request = undefined
    if (!pipe.isDetached && pipe.canWrite) pipe.write(envelope.concat(frames))
    this.handlers.change()
    return 'sent'
  }
}

export class RouterPattern extends Pattern {
  readonly #pipes = new Map<string, Pipe>()
  #idCount = 0

  override get isWritable(): boolean {
    if (!this.options.mandatory) return true
    for (const pipe of this.#pipes.values()) if (pipe.canWrite) return true
    return false
  }

  override admit(pipe: Pipe, identity: Uint8Array): boolean {
    if (pipe.fixedId !== undefined) return true
    if (identity.length === 0) return pipe.routingId !== undefined || this.name(pipe, this.newId())
    return this.name(pipe, identity.slice())
  }

  override handleMessage(pipe: Pipe, frames: Frames): void {
    super.handleMessage(pipe, [pipe.routingId as Uint8Array].concat(frames))
  }

  override send(frames: Frames): SendResult {
    if (frames.length < 2) return 'sent'
    const pipe = this.find(frames[0] as Uint8Array)
    if (pipe?.canWrite) pipe.write(frames.slice(1))
    else if (this.options.mandatory) return pipe === undefined ? 'EHOSTUNREACH' : 'EAGAIN'
    return 'sent'
  }

  protected override add(pipe: Pipe): boolean {
    return pipe.fixedId === undefined || this.name(pipe, pipe.fixedId)
  }

  protected override remove({ routingId }: Pipe): void {
    if (routingId !== undefined) this.#pipes.delete(keyOf(routingId))
  }

  protected find(id: Uint8Array): Pipe | undefined {
    return id.length > IDENTITY_BYTES_MAX ? undefined : this.#pipes.get(keyOf(id))
  }

  /** @returns false if another peer keeps this id (sockets.md 5.3). */
  protected name(pipe: Pipe, id: Uint8Array): boolean {
    const holder = this.find(id)
    if (holder === pipe) return true
    if (holder !== undefined) {
      const isAbsent = holder.carrier === undefined && holder.fixedId === undefined
      if (!isAbsent && !this.options.handover) return false
      if (isAbsent) this.#unname(holder)
      else {
        this.detach(holder)
        this.handlers.dismiss(holder)
      }
    }
    this.#unname(pipe)
    pipe.routingId = id
    this.#pipes.set(keyOf(id), pipe)
    this.handlers.change()
    return true
  }

  protected newId(): Uint8Array {
    for (;;) {
      this.#idCount = (this.#idCount + 1) >>> 0
      const id = new Writer().u8(0).u32(this.#idCount).finish()
      if (this.find(id) === undefined) return id
    }
  }

  /** The waiting messages were for the peer with the earlier id. */
  #unname(pipe: Pipe): void {
    this.remove(pipe)
    pipe.routingId = undefined
    pipe.dropUnsent()
  }
}

/** Its peers speak plain TCP. Each message is a routing id and some bytes of the stream. */
export class StreamPattern extends RouterPattern {
  override get isWritable(): boolean {
    return true
  }

  override greet(pipe: Pipe): void {
    this.#notify(pipe)
  }

  override handleLoss(pipe: Pipe): void {
    this.#notify(pipe)
  }

  override send(frames: Frames): SendResult {
    const [id, bytes] = frames
    if (id === undefined || bytes === undefined || frames.length > 2) return 'EINVAL'
    const pipe = this.find(id)
    if (pipe === undefined) return 'EHOSTUNREACH'
    if (bytes.length === 0) {
      this.detach(pipe)
      this.handlers.dismiss(pipe)
    } else if (pipe.canWrite) pipe.write([bytes])
    else return 'EAGAIN'
    return 'sent'
  }

  protected override add(pipe: Pipe): boolean {
    return this.name(pipe, pipe.fixedId ?? this.newId())
  }

  #notify(pipe: Pipe): void {
    if (this.options.notify) this.handleMessage(pipe, [NO_BYTES])
  }
}

function isEmpty(frame: Uint8Array): boolean {
  return frame.length === 0
}

function keyOf(id: Uint8Array): string {
  let key = ''
  for (let index = 0; index < id.length; index++) key += String.fromCharCode(id[index] as number)
  return key
}
