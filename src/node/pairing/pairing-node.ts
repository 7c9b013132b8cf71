// Drives one side of a pairing on a dedicated node: forwards its events, sends whispers, and runs
// the timer.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Host, Timer } from '../../host/host.ts'
import type { Lyre } from '../lyre.ts'

interface Whisper {
  readonly type: 'whisper'
  readonly to: Uuid
  readonly content: Uint8Array
}

/** The state machine of one side of a pairing. */
export interface PairingMachine<Effect> {
  handleEnter?(uuid: Uuid): void
  handleExit(uuid: Uuid): void
  handleWhisper(
    peer: { readonly uuid: Uuid; readonly name: string },
    content: readonly Uint8Array[],
    now: number,
  ): void
  pollTimeout(): number
  handleTimeout(now: number): void
  pollEffect(): Whisper | Effect | undefined
}

/** The node of one side. */
export class PairingNode<Effect extends { readonly type: string }> {
  readonly #lyre: Lyre
  readonly #host: Host
  readonly #machine: PairingMachine<Effect>
  readonly #act: (effect: Effect) => void
  readonly #timer: Timer
  #isOver = false

  /** @param act carries out everything except whispers. */
  constructor(
    { lyre, host }: { readonly lyre: Lyre; readonly host: Host },
    machine: PairingMachine<Effect>,
    act: (effect: Effect) => void,
  ) {
    this.#lyre = lyre
    this.#host = host
    this.#machine = machine
    this.#act = act
    this.#timer = host.clock.timer(() => this.#step((now) => machine.handleTimeout(now)))
    lyre.on('enter', ({ peer }) => this.#step(() => machine.handleEnter?.(peer.uuid)))
    lyre.on('exit', ({ peer }) => this.#step(() => machine.handleExit(peer.uuid)))
    lyre.on('whisper', ({ peer, content }) =>
      this.#step((now) => machine.handleWhisper(peer, content, now)),
    )
  }

  /** Starts the node, as {@link Lyre.start} does. */
  async start(signal: AbortSignal | undefined): Promise<void> {
    try {
      await this.#lyre.start({ signal })
    } catch (error) {
      // Stop after a failed start: a peer may already have entered and set the timer, which would
      // keep the process alive.
      await this.stop()
      throw error
    }
    this.#step(() => {})
  }

  /** Sends what waits, and stops the node. */
  async stop(): Promise<void> {
    this.#isOver = true
    this.#timer.set(Number.POSITIVE_INFINITY)
    await this.#lyre.stop()
  }

  #step(input: (now: number) => void): void {
    if (this.#isOver) return
    input(this.#host.clock.now())
    for (;;) {
      const effect = this.#machine.pollEffect()
      if (effect === undefined) break
      if (isWhisper(effect)) this.#lyre.whisper(effect.to, effect.content)
      else this.#act(effect)
    }
    if (!this.#isOver) this.#timer.set(this.#machine.pollTimeout())
  }
}

function isWhisper(effect: { readonly type: string }): effect is Whisper {
  return effect.type === 'whisper'
}
