// A connection of a STREAM socket, which passes bytes as they are.

import { concatenate, NO_BYTES } from '../../../../protocol/base/bytes.ts'
import { COPIED_BYTES_MAX, type Frames, keepFrames } from '../../../../protocol/sockets/pipe.ts'
import { StreamConnection } from './stream-connection.ts'

export class RawConnection extends StreamConnection {
  #output: Frames = []
  #outputBytes = 0

  protected get outputBytes(): number {
    return this.#outputBytes
  }

  start(): void {
    if (!this.session.admit(NO_BYTES)) {
      this.abort()
      return
    }
    this.outcome = 'worked'
    this.session.start()
  }

  subscribe(): void {}

  protected receive(bytes: Uint8Array): void {
    this.session.deliver([bytes])
    this.read(false)
  }

  protected encode(frames: Frames): void {
    const [bytes] = keepFrames(frames) as [Uint8Array]
    this.#output.push(bytes)
    this.#outputBytes += bytes.length
  }

  protected write(): boolean {
    const parts = this.#output
    if (parts.length === 0) return true
    const areSmall = this.#outputBytes <= parts.length * COPIED_BYTES_MAX
    this.#output = []
    this.#outputBytes = 0
    return areSmall ? this.stream.write(concatenate(parts)) : this.stream.write(...parts)
  }

  protected read(isLast: boolean): void {
    if (!isLast && this.session.pipe?.mustPause()) this.pause()
  }

  protected drained(): void {}

  protected stop(): void {}
}
