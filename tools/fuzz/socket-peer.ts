/**
 * A peer of a whole socket. It is honest, it changes its bytes, or it sends without a valid
 * password.
 */

import { concatenate, fromUtf8, NO_BYTES, utf8 } from '../../protocol/base/bytes.ts'
import { PlainClient, PlainServer } from '../../protocol/security/plain.ts'
import type { Frames } from '../../protocol/sockets/pipe.ts'
import {
  type AnySocketType,
  NullMechanism,
  PARTNERS,
  ZMTP_LIMITS,
  ZmtpConnection,
} from '../../protocol/zmtp/zmtp.ts'
import type { CoreSocket } from '../../src/libraries/zeromq/sockets/core-socket.ts'
import { inputOf } from './decoders.ts'
import { Draft, writeCommand } from './draft.ts'
import type { Random } from './random.ts'
import { topicOf } from './socket-formats.ts'
import type { MockStream } from './socket-world.ts'
import { expect, type Tally } from './trial.ts'

export const PASSWORD = 'the right password'
const ANNOUNCED_BYTES = [300, 200_000, 2 ** 25, 2 ** 31 - 1, 2 ** 32 - 1]
const draft = new Draft()

export class SocketPeer {
  readonly stream: MockStream
  readonly #number: number
  readonly #kind: 'honest' | 'broken' | 'intruder'
  readonly #type: AnySocketType
  readonly #isRaw: boolean
  readonly #zmtp: ZmtpConnection
  readonly #tally: Tally
  #unsent: Uint8Array = NO_BYTES
  #envelope: Frames = [NO_BYTES]
  #sentCount = 0
  #got = 0

  constructor(
    random: Random,
    tally: Tally,
    number: number,
    socket: CoreSocket,
    stream: MockStream,
  ) {
    const { mechanism: name, isServer } = socket.settings
    this.stream = stream
    this.#number = number
    this.#tally = tally
    this.#isRaw = socket.type === 'STREAM'
    this.#kind =
      isServer && random.once(4) ? 'intruder' : random.pick(['honest', 'broken'] as const)

    const socketType = random.pick(
      socket.type === 'STREAM' ? ['PAIR'] : PARTNERS[socket.type],
    ) as AnySocketType
    this.#type = socketType

    const identity = random.once(2) ? NO_BYTES : utf8(`id${random.below(3)}`)
    const inner = new NullMechanism({ socketType, identity })
    const password = utf8(this.#kind === 'intruder' ? '?' : PASSWORD)
    const plain = isServer ? new PlainClient(inner, NO_BYTES, password) : new PlainServer(inner)
    const mechanism = name === 'PLAIN' ? plain : inner
    this.#zmtp = new ZmtpConnection({ socketType, mechanism, limits: ZMTP_LIMITS }, 0)
  }

  /** Reads what the socket has written, and sends something. */
  talk(random: Random): void {
    this.#read()
    const zmtp = this.#zmtp
    if (zmtp.ready) this.#say(random)
    const parts = [this.#unsent]
    for (let part = zmtp.pollOutput(); part; part = zmtp.pollOutput()) parts.push(part)
    if (this.#kind !== 'honest' && random.once(6)) parts.push(this.#mischief(random))
    const oneIn = this.#kind === 'broken' ? 8 : Number.MAX_SAFE_INTEGER
    const bytes = inputOf(random, this.#tally, concatenate(parts).slice(), oneIn)
    if (zmtp.ready) this.#tally.ready++
    const count = random.once(4) ? random.below(bytes.length) : bytes.length
    let rest = bytes.subarray(0, count)
    while (rest.length > 0 && !this.stream.isPaused && !this.stream.isClosed)
      rest = this.stream.deliver(rest)
    this.#unsent = bytes.subarray(count - rest.length)
  }

  #say(random: Random): void {
    const zmtp = this.#zmtp
    if (random.once(8)) zmtp.ping(NO_BYTES, random.pick([0, 100, 5_000]))
    else if (this.#type.endsWith('SUB') && !random.once(4)) {
      zmtp[random.once(3) ? 'cancel' : 'subscribe'](topicOf(random))
    } else {
      const head = random.pick([this.#envelope, [topicOf(random)], [NO_BYTES, new Uint8Array(300)]])
      zmtp.send([
        ...head,
        utf8(`${this.#kind === 'honest' ? 'honest' : '-'} ${this.#number} ${++this.#sentCount}`),
      ])
    }
  }

  #mischief(random: Random): Uint8Array {
    draft.clear()
    if (this.#kind === 'intruder') draft.u8(1).u8(0).u8(0).text1('intruder')
    else if (random.once(2)) writeCommand(draft, random)
    else
      draft
        .u8(2 + random.below(2))
        .u32(Number(random.once(8)))
        .u32(random.pick(ANNOUNCED_BYTES))
    return draft.take()
  }

  #read(): void {
    const zmtp = this.#zmtp
    for (const bytes of this.stream.written.splice(0)) {
      if (this.#isRaw) continue
      zmtp.handleBytes(bytes, 0)
      for (let event = zmtp.pollEvent(0); event; event = zmtp.pollEvent(0)) {
        if (event.type === 'message') this.#take([...event.frames])
        if (event.type !== 'closed' || this.#kind !== 'honest') continue
        throw new Error(`does not hold: an honest peer can read the socket: ${event.error.message}`)
      }
    }
  }

  #take(frames: Frames): void {
    const [word, number] = fromUtf8(frames.pop() as Uint8Array).split(' ')
    expect(this.#kind !== 'intruder', 'a peer without the password gets nothing')
    if (word !== 'program') return
    expect(Number(number) > this.#got, 'a peer gets messages once and in their order')
    this.#got = Number(number)
    this.#envelope = frames
  }
}
