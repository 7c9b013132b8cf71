/**
 * Two nodes on a network that a test can break. They talk without a pause, and check every message.
 */

import type { Host } from '../../src/host/host.ts'
import { type LyreEvent, type LyreOptions, text } from '../../src/index.ts'
import type { Lyre } from '../../src/node/lyre.ts'
import { type BreakableNetwork, withoutDials } from '../../test/support/breakable-network.ts'
import { eventually } from '../../test/support/heard.ts'
import { Random } from '../fuzz/random.ts'

export type SpeakersOptions = {
  readonly seed: number
  readonly beaconPort: number
  readonly host: Host
  readonly createNode: (options: LyreOptions, host: Host) => Lyre
  /** Whether bob cannot dial alice. */
  readonly isOneWay?: boolean
}

const CONTENT_BYTES_MIN = 20
const CONTENT_BYTES_MAX = 300_000
const PATIENCE_MS = 60_000

/** Every content is a part of these bytes, so that a misplaced one is noticed. */
const SAMPLE = createSample(new Random().seed(1, 0, 0))

function createSample(random: Random): Uint8Array {
  return Uint8Array.from({ length: 2 * CONTENT_BYTES_MAX }, () => random.u32())
}

/** Two nodes that talk to each other. */
export class Speakers {
  readonly alice: Speaker
  readonly bob: Speaker
  readonly #network: BreakableNetwork
  #talks: Promise<void>[] = []

  constructor(network: BreakableNetwork, options: SpeakersOptions) {
    const { seed, beaconPort, createNode, isOneWay = false } = options
    const host = network.host(options.host)
    const create = (name: string, index: number, host: Host) => {
      const settings = { name, interface: '127.0.0.1', beaconPort, beaconIntervalMs: 200 }
      return new Speaker(createNode(settings, host), new Random().seed(seed, 1, index))
    }
    this.#network = network
    this.alice = create('alice', 0, host)
    this.bob = create('bob', 1, isOneWay ? withoutDials(host) : host)
  }

  get messageCount(): number {
    return this.alice.heardCount + this.bob.heardCount
  }

  get bytes(): number {
    return this.alice.heardBytes + this.bob.heardBytes
  }

  get faults(): string[] {
    return [...this.alice.faults, ...this.bob.faults]
  }

  /** The nodes enter, and begin to talk. */
  async start(): Promise<void> {
    const nodes = [this.alice.lyre, this.bob.lyre]
    await Promise.all(nodes.map((lyre) => lyre.start()))
    await Promise.all(nodes.map((lyre) => lyre.waitForPeers(1, { timeoutMs: PATIENCE_MS })))
    this.#talks = [this.alice.talk(this.bob.lyre.uuid), this.bob.talk(this.alice.lyre.uuid)]
  }

  /**
   * The nodes stop sending.
   * @returns all faults, once every message is confirmed.
   */
  async settle(): Promise<string[]> {
    const { alice, bob } = this
    const faults: string[] = []
    for (const speaker of [alice, bob]) speaker.hush()
    await Promise.all(this.#talks)
    const isConfirmed = () => alice.isConfirmed && bob.isConfirmed
    await eventually('all is confirmed', isConfirmed, PATIENCE_MS).catch((error: Error) => {
      faults.push(error.message)
    })
    return [...faults, ...this.faults, ...missing(alice, bob), ...missing(bob, alice)]
  }

  async stop(): Promise<void> {
    await Promise.all([this.alice, this.bob].map(({ lyre }) => lyre.stop({ lingerMs: 0 })))
    await this.#network.close()
  }
}

function missing(from: Speaker, to: Speaker): string[] {
  const count = from.saidCount - to.heardCount
  return count === 0 ? [] : [`${count} messages of ${from.lyre.name} did not come`]
}

/** A node that sends numbered messages, and checks those that it gets. */
class Speaker {
  readonly lyre: Lyre
  readonly faults: string[] = []
  saidCount = 0
  heardCount = 0
  heardBytes = 0
  /** The longest time between two messages. */
  pauseMs = 0
  #heardAt = performance.now()
  readonly #random: Random
  #isTalking = false

  constructor(lyre: Lyre, random: Random) {
    this.lyre = lyre
    this.#random = random
    lyre.on('whisper', (event) => this.#hear(event))
    lyre.on('exit', ({ peer, cause, lost }) => {
      this.#blame(`${peer.name} exited: ${cause}, with ${lost} lost messages`)
    })
  }

  get isConfirmed(): boolean {
    const { waiting, unconfirmed } = this.lyre.diagnostics().messages
    return waiting + unconfirmed === 0
  }

  /** Sends without a pause, as fast as the peer reads. */
  async talk(peer: string): Promise<void> {
    this.#isTalking = true
    while (this.#isTalking) {
      const number = this.saidCount + 1
      const sent = this.lyre.whisper(peer, [String(number), partOf(number, this.#bytes())])
      if (sent === 1) this.saidCount = number
      else this.#blame(`message ${number} was not taken`)
      await this.lyre.drained({ peer })
    }
  }

  hush(): void {
    this.#isTalking = false
  }

  /** Small contents are as frequent as large ones. */
  #bytes(): number {
    const limit = this.#random.once(4) ? CONTENT_BYTES_MAX : 2_000
    return CONTENT_BYTES_MIN + this.#random.below(limit - CONTENT_BYTES_MIN)
  }

  #hear({ content }: LyreEvent & { readonly type: 'whisper' }): void {
    const [head, body] = content as [Uint8Array, Uint8Array]
    const number = Number(text(head))
    if (number !== this.heardCount + 1) this.#blame(`${number} came after ${this.heardCount}`)
    if (Buffer.compare(body, partOf(number, body.length)) !== 0) {
      this.#blame(`the content of ${number} was changed`)
    }
    this.heardCount++
    this.heardBytes += body.length
    const now = performance.now()
    if (number > 1) this.pauseMs = Math.max(this.pauseMs, Math.round(now - this.#heardAt))
    this.#heardAt = now
  }

  #blame(fault: string): void {
    // The first faults are the most useful.
    if (this.faults.length < 10) this.faults.push(`${this.lyre.name}: ${fault}`)
    this.#isTalking &&= this.faults.length < 10
  }
}

function partOf(number: number, bytes: number): Uint8Array {
  const start = number % CONTENT_BYTES_MAX
  return SAMPLE.subarray(start, start + bytes)
}
