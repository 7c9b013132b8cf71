/** Whole sockets of every type, bound and dialling, among honest and broken peers. */

import { fromUtf8, utf8 } from '../../protocol/base/bytes.ts'
import { ZAP_NAME } from '../../protocol/security/zap.ts'
import type { Frames } from '../../protocol/sockets/pipe.ts'
import { AHEAD_BYTES_MAX, MemoryBudget } from '../../protocol/zmtp/memory-budget.ts'
import { createContextState } from '../../src/libraries/zeromq/sockets/context.ts'
import { CoreSocket } from '../../src/libraries/zeromq/sockets/core-socket.ts'
import { Random } from './random.ts'
import { topicOf } from './socket-formats.ts'
import { PATTERN_TYPES, patternOptionsOf } from './socket-patterns.ts'
import { PASSWORD, SocketPeer } from './socket-peer.ts'
import { SocketWorld } from './socket-world.ts'
import { expect, type Tally, type Target, type Trial } from './trial.ts'

const PEERS_MAX = 4
const BOUND = 'tcp://127.0.0.1:1'
const DIALLED = 'tcp://127.0.0.1:2'
/** Longer than each timeout of a case. */
const LONG_MS = 60_000

export const socketsTarget: Target = {
  name: 'sockets',
  share: 3,
  stepsMax: 200,
  begin: (random, tally) => new SocketTrial(random, tally),
}

/**
 * Dialling and ZAP need promises between the steps. So a step only draws its seed, and end() plays
 * all of them.
 */
class SocketTrial implements Trial {
  readonly over = false
  readonly #tally: Tally
  readonly #seeds: number[] = []
  readonly #world = new SocketWorld()
  readonly #socket: CoreSocket
  readonly #handler: CoreSocket
  readonly #peers: SocketPeer[] = []
  /** The number of the last message of each honest peer. */
  readonly #read = new Map<string | undefined, number>()
  #routingId: Uint8Array | undefined
  #sentCount = 0

  constructor(random: Random, tally: Tally) {
    const context = createContextState(this.#world.host)
    const type = random.pick(PATTERN_TYPES)
    const isPlain = type !== 'STREAM' && random.once(3)
    this.#tally = tally
    this.#handler = new CoreSocket('REP', context)
    this.#handler.bindSync(`inproc://${ZAP_NAME}`)
    this.#socket = new CoreSocket(type, context)
    Object.assign(this.#socket.settings, patternOptionsOf(random), {
      mechanism: isPlain ? 'PLAIN' : 'NULL',
      isServer: isPlain && !random.once(3),
      zapDomain: utf8(random.once(8) ? 'domain' : ''),
      linger: random.pick([0, 500]),
      immediate: random.once(4),
      heartbeatInterval: random.pick([0, 0, 300]),
      maxMessageSize: random.pick([-1, -1, 200]),
    })
    if (!random.once(4)) this.#socket.bindSync(BOUND)
    if (!this.#socket.hasEndpoints || random.once(2)) this.#socket.connect(DIALLED)
  }

  step(random: Random): void {
    this.#seeds.push(random.u32())
  }

  async end(): Promise<void> {
    const world = this.#world
    const random = new Random()
    for (const seed of this.#seeds) {
      this.#act(random.seed(seed, 0, 0))
      await world.pass(random.once(16) ? random.below(random.once(16) ? LONG_MS : 400) : 0)
    }
    this.#socket.close()
    this.#handler.close()
    for (let count = 0; count < 3; count++) await world.pass(LONG_MS)
    const streams = [...world.dialled, ...this.#peers.map(({ stream }) => stream)]
    expect(
      streams.every(({ isClosed }) => isClosed),
      'a closed socket closes its streams',
    )
    expect(world.timerCount === 0 && world.holdCount === 0, 'a closed socket leaves no timer')
    expect(MemoryBudget.of(world.host.allocate).take(AHEAD_BYTES_MAX), 'the budget is whole again')
  }

  #act(random: Random): void {
    const kind = random.below(32)
    const present = this.#peers.filter(({ stream }) => !stream.isClosed)
    const peer = random.pick(present) as SocketPeer | undefined
    if (!random.once(4)) this.#answer(random)
    if (kind < 5) this.#send(random)
    else if (kind < 10) this.#receive()
    else if (kind === 10) this.#change(random)
    else if (peer === undefined || (kind < 13 && present.length < PEERS_MAX)) {
      const stream = this.#world.open()
      if (stream)
        this.#peers.push(
          new SocketPeer(random, this.#tally, this.#peers.length, this.#socket, stream),
        )
    } else if (kind === 13 && random.once(2)) peer.stream.destroy()
    else if (kind === 14) peer.stream.isFull = true
    else if (kind < 17) peer.stream.drain()
    else peer.talk(random)
  }

  /** The ZAP handler accepts each peer of NULL, and those with the password. */
  #answer(random: Random): void {
    const request = this.#handler.tryReceive()?.map(fromUtf8)
    if (request === undefined) return
    const isKnown = request[5] === 'NULL' || request[7] === PASSWORD
    const status = isKnown ? '200' : random.pick(['300', '400', '500', '2000', ''])
    this.#handler.trySend(['1.0', '1', status, '', '', ''].map(utf8))
  }

  #change(random: Random): void {
    const socket = this.#socket
    if (socket.type.endsWith('SUB')) {
      socket.subscribe({
        type: random.once(4) ? 'cancel' : 'subscribe',
        topic: topicOf(random).subarray(2),
      })
    } else if (socket.lastEndpoint === DIALLED && random.once(4)) {
      socket.disconnect(DIALLED)
      socket.connect(DIALLED)
    }
  }

  #send(random: Random): void {
    const frames: Frames = [
      this.#routingId ?? topicOf(random),
      utf8(`program ${++this.#sentCount}`),
    ]
    this.#socket.trySend(frames)
  }

  #receive(): void {
    const frames = this.#socket.tryReceive()
    if (frames === undefined) return
    const { type } = this.#socket
    if (type === 'ROUTER' || type === 'STREAM') this.#routingId = frames[0]
    if (type === 'STREAM') return
    const [word, sender, number] = fromUtf8(frames.at(-1) as Uint8Array).split(' ')
    expect(word !== 'intruder', 'a peer without the password delivers nothing')
    if (word !== 'honest') return
    expect(
      Number(number) > (this.#read.get(sender) ?? 0),
      'an honest peer is read once and in order',
    )
    this.#read.set(sender, Number(number))
  }
}
