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
  /**
   * Connected pipes whose routing id was taken over by another pipe. They are still read
   * (sockets.md 5.3).
   */
  readonly #displaced = new Set<Pipe>()
  #idCount = 0

  override get isWritable(): boolean {
    if (!this.options.mandatory) return true
    for (const pipe of this.#pipes.values()) if (pipe.canWrite) return true
    return false
  }

  override admit(pipe: Pipe, identity: Uint8Array): boolean {
    if (pipe.fixedId !== undefined) return this.name(pipe, pipe.fixedId)
    if (identity.length === 0) return pipe.routingId !== undefined || this.name(pipe, this.newId())
    return this.name(pipe, identity.slice())
  }

  override handleLoss(pipe: Pipe): void {
    if (this.#displaced.has(pipe)) this.#unname(pipe)
    else this.#passOn(pipe)
  }

  override handleMessage(pipe: Pipe, frames: Frames): void {
    super.handleMessage(pipe, [pipe.routingId as Uint8Array].concat(frames))
  }

  override mayMiss([id]: Frames): boolean {
    return !this.options.mandatory && id !== undefined && this.find(id) === undefined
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

  protected override remove(pipe: Pipe): void {
    const wasDisplaced = this.#displaced.has(pipe)
    this.#forget(pipe)
    if (!wasDisplaced) this.#passOn(pipe)
  }

  protected find(id: Uint8Array): Pipe | undefined {
    return id.length > IDENTITY_BYTES_MAX ? undefined : this.#pipes.get(keyOf(id))
  }

  /**
   * Assigns a routing id to a pipe.
   * @returns false if another peer keeps this id (sockets.md 5.3).
   */
  protected name(pipe: Pipe, id: Uint8Array): boolean {
    const holder = this.find(id)
    if (holder === pipe) return true
    if (holder !== undefined) {
      const isAbsent = holder.carrier === undefined && holder.fixedId === undefined
      if (!isAbsent && !this.options.handover) return false
      if (holder.carrier === undefined) this.#unname(holder)
      else this.#displaced.add(holder)
    }
    if (!this.#displaced.delete(pipe)) this.#unname(pipe)
    pipe.routingId = id
    this.#pipes.set(keyOf(id), pipe)
    if (holder !== undefined) this.#dismissDisplaced()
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

  /**
   * Removes the routing id of a pipe, and drops its queued messages, which were meant for the peer
   * with that id.
   */
  #unname(pipe: Pipe): void {
    this.#forget(pipe)
    pipe.routingId = undefined
    pipe.dropUnsent()
  }

  #forget(pipe: Pipe): void {
    const { routingId } = pipe
    this.#displaced.delete(pipe)
    if (routingId !== undefined && this.find(routingId) === pipe) {
      this.#pipes.delete(keyOf(routingId))
    }
  }

  /**
   * Closes displaced pipes, except those with unread messages, and dialled ones, which would
   * reconnect and take the id back.
   */
  #dismissDisplaced(): void {
    for (const pipe of this.#displaced) {
      if (pipe.isDialled || pipe.first !== undefined) continue
      this.detach(pipe)
      this.handlers.dismiss(pipe)
    }
  }

  /** Gives a departed peer's routing id back to a dialled pipe that it had displaced. */
  #passOn({ routingId: id }: Pipe): void {
    if (id === undefined) return
    for (const pipe of this.#displaced) {
      if (pipe.isDialled && keyOf(pipe.routingId as Uint8Array) === keyOf(id)) {
        this.name(pipe, id)
        return
      }
    }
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
