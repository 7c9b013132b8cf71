/**
 * A simulated host with two faults that the simulator lacks: connections that break for one side
 * only, and addresses that cannot be dialled.
 */

import type { Clock, Host, Stream, StreamHandlers } from '../../src/host/host.ts'

/** Which ends of a broken connection get an error. The others notice only by their timeouts. */
export type Notice = 'both' | 'this end' | 'other end' | 'nobody'

export class FaultyHost {
  readonly host: Host
  /** The ends of its open connections. */
  readonly ends = new Set<End>()
  readonly silentCuts: Set<number>
  dialCount = 0
  #isDead = false

  /**
   * @param walled addresses that cannot be dialled.
   * @param silentCuts gets the connections that are cut without a notice to the other end.
   */
  constructor(host: Host, walled: ReadonlySet<string>, silentCuts: Set<number>) {
    this.silentCuts = silentCuts
    const { clock, streams, datagrams } = host
    const add = (stream: (handlers: StreamHandlers) => Stream) => new End(clock, this, stream)

    this.host = {
      ...host,
      streams: {
        listen: (at, accept) =>
          streams.listen(at, (stream) => {
            const end = add(() => stream)
            end.owner = accept(end)
            return end.handlers
          }),
        connect: (to, owner) => {
          this.dialCount++
          const end = add((handlers) => streams.connect(to, handlers))
          end.owner = owner
          if (this.#isDead || walled.has(to.address)) end.cut('both')
          return end
        },
      },
      datagrams: {
        open: async (options, handlers) => {
          const socket = await datagrams.open(options, handlers)
          return {
            send: (bytes, to) => void (this.#isDead || socket.send(bytes, to)),
            close: () => socket.close(),
          }
        },
      },
    }
  }

  /** Lets nothing more out, so that peers take the stop of its node for a crash. */
  silence(isNoticed: boolean): void {
    this.#isDead = true
    for (const end of this.ends) end.cut(isNoticed ? 'other end' : 'nobody')
  }
}

class End implements Stream {
  owner!: StreamHandlers
  readonly handlers: StreamHandlers = {
    open: () => void (this.#isCut || this.owner.open()),
    receive: (bytes) => void (this.#isCut || this.owner.receive(bytes)),
    drain: () => void (this.#isCut || this.owner.drain()),
    close: (reason, nobodyListens) => void (this.#isCut || this.#close(reason, nobodyListens)),
  }
  readonly #clock: Clock
  readonly #host: FaultyHost
  readonly #stream: Stream
  #isCut = false

  constructor(clock: Clock, host: FaultyHost, stream: (handlers: StreamHandlers) => Stream) {
    this.#clock = clock
    this.#host = host
    host.ends.add(this)
    this.#stream = stream(this.handlers)
  }

  /** Nothing passes this end any more. What it has sent before may still arrive. */
  cut(notice: Notice): void {
    this.#isCut = true
    if (notice === 'both' || notice === 'other end') this.#stream.destroy()
    else this.#host.silentCuts.add(this.connection)
    if (notice === 'both' || notice === 'this end') this.destroy()
  }

  /** The number that both ends have in the simulator. */
  get connection(): number {
    return (this.#stream as Stream & { connection: number }).connection
  }

  get localAddress(): string {
    return this.#stream.localAddress
  }

  get remoteAddress(): string {
    return this.#stream.remoteAddress
  }

  get backlogBytes(): number {
    return this.#stream.backlogBytes
  }

  write(...parts: readonly Uint8Array[]): boolean {
    return this.#isCut || this.#stream.write(...parts)
  }

  pause(): void {
    this.#stream.pause()
  }

  resume(): void {
    this.#stream.resume()
  }

  end(): void {
    if (this.#isCut) this.destroy()
    else this.#stream.end()
  }

  destroy(): void {
    if (!this.#isCut) this.#stream.destroy()
    this.#clock.defer(() => void (this.#isCut && this.#close('the connection is broken')))
  }

  #close(reason: string, nobodyListens?: boolean): void {
    if (this.#host.ends.delete(this)) this.owner.close(reason, nobodyListens)
  }
}
