/**
 * Plain ZMTP connections on a simulated machine, which send what a test wants, and a host that
 * records dials.
 */

import type { Test } from 'tap'
import type { SocketType } from '../../protocol/zmtp/zmtp.ts'
import type { Address, Host, Stream, StreamHandlers } from '../../src/host/host.ts'
import type { World } from './world.ts'
import { connectionOf, eventsOf, type KeptEvent, outputOf } from './zmtp.ts'

/** The socket type of an end, and its port on 127.0.0.1. */
export interface RawOptions {
  readonly socketType: SocketType
  readonly port: number
  /** The identity in its handshake. By default it has none. */
  readonly identity?: Uint8Array
}

/** An end that sends what a test wants. */
export class Raw implements StreamHandlers {
  readonly zmtp
  readonly events: KeptEvent[] = []
  stream!: Stream
  over = ''
  #isOpen = false

  constructor(socketType: SocketType, identity?: Uint8Array) {
    this.zmtp = connectionOf(identity === undefined ? { socketType } : { socketType, identity })
  }

  static connect(world: World, { socketType, port, identity }: RawOptions): Raw {
    const raw = new Raw(socketType, identity)
    raw.stream = world.host().streams.connect({ address: '127.0.0.1', port }, raw)
    return raw
  }

  /** Accepts connections, and adds each to the returned list. */
  static async listen(world: World, { socketType, port }: RawOptions): Promise<Raw[]> {
    const raws: Raw[] = []
    await world.host().streams.listen({ address: '127.0.0.1', port }, (stream) => {
      const raw = new Raw(socketType)
      raw.stream = stream
      raws.push(raw)
      world.defer(() => raw.open())
      return raw
    })
    return raws
  }

  open(): void {
    this.#isOpen = true
    this.flush()
  }

  receive(bytes: Uint8Array): void {
    this.zmtp.handleBytes(bytes.slice(), 0)
    this.events.push(...eventsOf(this.zmtp))
    this.flush()
  }

  drain(): void {}

  close(reason: string): void {
    this.over = reason
  }

  /** Sends messages of one frame. */
  send(...messages: readonly Uint8Array[]): void {
    for (const message of messages) this.zmtp.send([message])
    this.flush()
  }

  /** The received messages. */
  get messages(): Uint8Array[] {
    return this.events.flatMap((event) => (event.type === 'message' ? event.frames : []))
  }

  flush(): void {
    const octets = this.#isOpen ? outputOf(this.zmtp) : new Uint8Array(0)
    if (octets.length > 0) this.stream.write(octets)
  }
}

/** A host that records the times of its dials. */
export function watchedHost(world: World): { readonly host: Host; readonly dials: number[] } {
  const dials: number[] = []
  const host = world.host()
  const connect = (to: Address, handlers: StreamHandlers) => {
    dials.push(world.now)
    return host.streams.connect(to, handlers)
  }
  return { host: { ...host, streams: { ...host.streams, connect } }, dials }
}

/** Each wait is twice the previous one, up to five seconds, and a little shorter at random. */
export function checkWaits(t: Test, dials: readonly number[]): void {
  const waits = dials.slice(1).map((at, index) => at - (dials[index] as number))
  t.ok(waits.length > 6, 'it comes to the longest')
  for (const [index, waitMs] of waits.entries()) {
    const most = Math.min(5_000, 100 * 2 ** index)
    t.ok(waitMs >= most / 2 && waitMs <= most, `${waitMs} of ${most} ms`)
  }
}
