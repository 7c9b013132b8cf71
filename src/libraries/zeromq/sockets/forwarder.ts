// Passes messages between two sockets, in both directions and without a promise for each.

import { SocketError } from '../../../../protocol/sockets/errors.ts'
import type { Frames } from '../../../../protocol/sockets/pipe.ts'
import type { CoreSocket } from './core-socket.ts'
import { LoopPace } from './event-loop-budget.ts'

interface Direction {
  readonly from: CoreSocket
  readonly to: CoreSocket
  /** The message that `to` has not taken yet. */
  held: Frames | undefined
}

/**
 * Forwards from construction until end() is called or either socket closes, and keeps the process
 * alive meanwhile.
 */
export class Forwarder {
  readonly #front: CoreSocket
  readonly #directions: readonly Direction[]
  readonly #handleEnd: (error: SocketError | undefined) => void
  readonly #pace: LoopPace
  #isPaused = false
  #isEnded = false
  /** Whether forwarding is suspended until the next turn of the event loop. */
  #isYielding = false

  constructor(
    front: CoreSocket,
    back: CoreSocket,
    handleEnd: (error: SocketError | undefined) => void,
  ) {
    this.#front = front
    this.#pace = new LoopPace(front.context.host)
    this.#handleEnd = handleEnd
    this.#directions = [{ from: front, to: back, held: undefined }].concat(
      front === back ? [] : [{ from: back, to: front, held: undefined }],
    )
    front.context.host.hold()
    for (const { from } of this.#directions) from.watch(() => this.#pump())
    front.handleChange()
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    this.#front.handleChange()
  }

  /** Closes both sockets. */
  end(error?: SocketError): void {
    if (this.#isEnded) return
    this.#isEnded = true
    for (const { from } of this.#directions) {
      from.watch(undefined)
      from.close()
    }
    this.#front.context.host.release()
    this.#handleEnd(error)
  }

  #pump(): void {
    if (this.#directions.some(({ from }) => from.isClosed)) this.end()
    if (this.#isPaused || this.#isYielding) return
    do {
      let hasMoved = false
      for (const direction of this.#directions) hasMoved = this.#move(direction) || hasMoved
      if (!hasMoved) return
    } while (!this.#pace.step())
    this.#isYielding = true
    void this.#pace.nextTurn().then(() => {
      this.#isYielding = false
      this.#pump()
    })
  }

  #move(direction: Direction): boolean {
    const frames = direction.held ?? direction.from.tryReceive()
    if (frames === undefined) return false
    const result = direction.to.trySend(frames)
    // A side that cannot send drops the message. A Subscriber has no use for the topics of an
    // XPublisher, for example.
    const isGone = result === 'sent' || result === 'ENOTSUP'
    direction.held = isGone ? undefined : frames
    if (!isGone && !direction.to.mayPass(result)) this.end(new SocketError(result))
    return isGone
  }
}
