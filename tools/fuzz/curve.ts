/**
 * Two connections with CURVE, and somebody without a key between them, who drops, changes, repeats
 * and invents frames. Nothing that arrives may be anything but what the other side sent, in order
 * and once.
 */

import { CurveClient, CurveServer } from '../../protocol/security/curve.ts'
import { type Mechanism, NullMechanism } from '../../protocol/zmtp/mechanism.ts'
import {
  AcceptingMechanism,
  DiallingMechanism,
  TOKEN_BYTES,
} from '../../protocol/zmtp/session-mechanism.ts'
import { ZmtpConnection, type ZmtpLimits } from '../../protocol/zmtp/zmtp.ts'
import { createCiphers } from '../../sim/world/ciphers.ts'
import { Random as SimulatedRandom } from '../../sim/world/random.ts'
import { pieceOf } from './codecs.ts'
import { Draft, sizeOf, writeCommand } from './draft.ts'
import type { Random } from './random.ts'
import { expect, hex, type Tally, type Target, type Trial } from './trial.ts'

export const curveTarget: Target = {
  name: 'curve',
  share: 10,
  stepsMax: 96,
  begin: (random, tally) => new CurveTrial(random, tally),
  replay: (octets) => {
    const { alice, bob } = sidesOf(new SimulatedRandom(1), { records: true, contacts: false })
    for (const { zmtp } of [alice, bob]) {
      zmtp.handleBytes(octets.slice(), 0)
      while (zmtp.pollEvent(0));
    }
  },
}

const draft = new Draft()
const GREETING_BYTES = 64
const NUMBER_BYTES = 4
const LIMITS: ZmtpLimits = {
  handshakeTimeoutMs: 5_000,
  messageBytesMax: 100_000,
  messageFramesMax: 16,
}
const IDENTITY = Uint8Array.from({ length: 17 }, (_, index) => index + 1)
/** A side may keep a large frame in memory of twice its size, and the frames in it. */
const UNREAD_BYTES_MAX = 4 * LIMITS.messageBytesMax
/** Frames that are kept for later. */
const RECORDED_MAX = 64
/** The permanent secret key, which is the same in all cases and on both sides. */
const SECRET_KEY = Uint8Array.from({ length: 32 }, (_, index) => 7 * index + 1)
const TOKEN = 'M'.repeat(TOKEN_BYTES)

/** One side of the connection, and the frames on their way to it. */
class Side {
  readonly zmtp: ZmtpConnection
  readonly arriving: Uint8Array[] = []
  /** Bytes that the other side wrote and that are no whole frame yet. */
  #written = new Uint8Array(0)
  #hasGreeting = false
  sentCount = 0
  /** The number of the last message that arrived. */
  lastNumber = 0
  isClosed = false

  constructor(zmtp: ZmtpConnection) {
    this.zmtp = zmtp
  }

  /** Splits what the other side writes into frames, because anybody can see where they begin. */
  write(bytes: Uint8Array): void {
    let rest = Uint8Array.from([...this.#written, ...bytes])
    for (let size = this.#sizeOf(rest); size <= rest.length; size = this.#sizeOf(rest)) {
      this.#hasGreeting = true
      this.arriving.push(rest.slice(0, size))
      rest = rest.slice(size)
    }
    this.#written = rest
  }

  #sizeOf(bytes: Uint8Array): number {
    if (!this.#hasGreeting) return GREETING_BYTES
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    if (bytes.length < 2) return Number.POSITIVE_INFINITY
    if ((view.getUint8(0) & 2) === 0) return 2 + view.getUint8(1)
    return bytes.length < 9 ? Number.POSITIVE_INFINITY : 9 + view.getUint32(5)
  }
}

function sidesOf(
  random: SimulatedRandom,
  { records, contacts }: { readonly records: boolean; readonly contacts: boolean },
) {
  const ciphers = createCiphers((count) => random.bytes(count))
  const keyPair = ciphers.keyPairOf(SECRET_KEY)
  const known = { token: TOKEN, received: 0 }
  const options = { ...ciphers, identity: IDENTITY, sessionWith: () => known }

  const innerOf = (socketType: 'DEALER' | 'ROUTER'): Mechanism => {
    if (!contacts) return new NullMechanism({ socketType, identity: IDENTITY })
    return socketType === 'DEALER'
      ? new DiallingMechanism(options, known)
      : new AcceptingMechanism(options)
  }

  const client = new CurveClient({
    ...{ ciphers, records, keyPair, inner: innerOf('DEALER') },
    serverKey: keyPair.publicKey,
  })
  const server = new CurveServer({
    ...{ ciphers, records, keyPairs: [keyPair], inner: innerOf('ROUTER') },
    clients: keyPair.publicKey,
  })

  const alice = new ZmtpConnection({ socketType: 'DEALER', mechanism: client, limits: LIMITS }, 0)
  const bob = new ZmtpConnection({ socketType: 'ROUTER', mechanism: server, limits: LIMITS }, 0)
  return { alice: new Side(alice), bob: new Side(bob) }
}

class CurveTrial implements Trial {
  readonly #tally: Tally
  readonly #alice: Side
  readonly #bob: Side
  readonly #hasRecords: boolean
  readonly #recorded: Uint8Array[] = []
  /** Whether all frames so far arrived as they were sent. Then both sides must stay open. */
  #isFaithful = true
  /** Some cases have no faults, to see that everything arrives. */
  readonly #isHonest: boolean

  constructor(random: Random, tally: Tally) {
    this.#tally = tally
    this.#hasRecords = random.once(2)
    this.#isHonest = random.once(8)
    const options = { records: this.#hasRecords, contacts: random.once(2) }
    const { alice, bob } = sidesOf(new SimulatedRandom(random.u32()), options)
    this.#alice = alice
    this.#bob = bob
    if (random.once(4)) this.#record(new SimulatedRandom(random.u32()), options)
    this.#exchange()
  }

  /** Records an earlier connection between the same nodes. */
  #record(random: SimulatedRandom, options: Parameters<typeof sidesOf>[1]): void {
    const { alice, bob } = sidesOf(random, options)
    for (let count = 0; count < 4; count++) {
      for (const [from, to] of [
        [alice, bob],
        [bob, alice],
      ] as const) {
        while (from.zmtp.pollEvent(0));
        for (let part = from.zmtp.pollOutput(); part; part = from.zmtp.pollOutput()) to.write(part)
        for (const frame of to.arriving.splice(0)) {
          keep(this.#recorded, frame)
          to.zmtp.handleBytes(frame.slice(), 0)
        }
      }
    }
    expect(alice.zmtp.ready, 'the earlier connection was ready')
  }

  get over(): boolean {
    return this.#alice.isClosed && this.#bob.isClosed
  }

  step(random: Random): void {
    const [from, to] = random.once(2) ? [this.#alice, this.#bob] : [this.#bob, this.#alice]
    const kind = random.below(this.#isHonest ? 24 : 32)
    if (kind < 8) this.#send(random, from)
    else if (kind < 24) this.#pass(random, to)
    else this.#tamper(random, to)
    this.#exchange()
  }

  /** Everything that is left arrives. */
  end(random: Random): void {
    for (let left = true; left; ) {
      left = false
      for (const side of [this.#alice, this.#bob]) {
        left ||= side.arriving.length > 0
        this.#pass(random, side)
      }
      this.#exchange()
    }
    if (!this.#isFaithful) return
    for (const [from, to] of [
      [this.#alice, this.#bob],
      [this.#bob, this.#alice],
    ] as const) {
      expect(from.zmtp.ready && from.sentCount === to.lastNumber, 'all messages arrive')
    }
  }

  #send(random: Random, side: Side): void {
    if (!side.zmtp.ready) return
    const content = new Uint8Array(NUMBER_BYTES + (random.once(32) ? 70_000 : sizeOf(random)))
    new DataView(content.buffer).setUint32(0, ++side.sentCount)
    side.zmtp.send([content])
  }

  #pass(random: Random, to: Side): void {
    const frame = to.arriving.shift()
    if (frame === undefined) return
    if (frame.length < 1_000) keep(this.#recorded, frame)
    this.#deliver(random, to, frame)
  }

  #tamper(random: Random, to: Side): void {
    draft.clear()
    const next = to.arriving[0]
    const kind = random.below(10)
    if (kind < 2) to.arriving.shift()
    else if (kind < 4 && to.arriving.length > 1) to.arriving.push(to.arriving.shift() as Uint8Array)
    else if (kind < 6 && this.#recorded.length > 0) draft.copy(random.pick(this.#recorded))
    else if (kind < 8 && next !== undefined && next.length < 1_000) {
      draft.copy(next).mutate(random)
      to.arriving.shift()
    } else if (kind === 8) writeCommand(draft, random)
    else this.#invent(random)
    this.#isFaithful = false
    this.#deliver(random, to, draft.take())
  }

  /** A command or message of CURVE with random data of about the right size. */
  #invent(random: Random): void {
    const [name, size] = random.pick([
      ['HELLO', 194],
      ['WELCOME', 160],
      ['INITIATE', 257],
      ['READY', 40],
      ['MESSAGE', 33],
      ['', 17],
    ] as const)
    const start = draft.open(name === 'MESSAGE' || name === '' ? 0 : 4, random.once(4))
    if (name !== '') draft.text1(name)
    draft.noise(random, random.once(2) ? size : random.below(300)).close(start, false)
  }

  /** Passes bytes on in pieces, some of them in the memory that the connection gives. */
  #deliver(random: Random, to: Side, bytes: Uint8Array): void {
    this.#tally.inputs++
    if (to.zmtp.ready) this.#tally.ready++
    this.#tally.note?.(`${to === this.#alice ? 'alice' : 'bob'} gets ${hex(bytes)}`)
    for (let rest = bytes; rest.length > 0; ) {
      const piece = rest.slice(0, pieceOf(random, rest))
      const room = random.once(2) ? to.zmtp.room() : undefined
      const count = Math.min(piece.length, room?.length ?? piece.length)
      room?.set(piece.subarray(0, count))
      if (room === undefined) to.zmtp.handleBytes(piece, 0)
      else to.zmtp.filled(count, 0)
      rest = rest.subarray(count)
      this.#read(to)
    }
  }

  #read(side: Side): void {
    const { zmtp } = side
    for (let event = zmtp.pollEvent(0); event; event = zmtp.pollEvent(0)) {
      expect(!side.isClosed, 'nothing follows the end')
      if (event.type === 'closed') {
        side.isClosed = true
        expect(!this.#isFaithful, `a faithful connection stays open: ${event.error.message}`)
      } else if (event.type === 'message') {
        const [frame] = event.frames as [Uint8Array]
        const number = new DataView(frame.buffer, frame.byteOffset).getUint32(0)
        const next = side.lastNumber + 1
        const sender = side === this.#alice ? this.#bob : this.#alice
        expect(number >= next && number <= sender.sentCount, 'each message arrives once, in order')
        // The boxes of libzmq allow gaps (curve.md 5.3).
        expect(number === next || !this.#hasRecords, 'no message is missing before another one')
        side.lastNumber = number
      }
    }
    expect(zmtp.unreadBytes <= UNREAD_BYTES_MAX, `${zmtp.unreadBytes} octets are unread`)
  }

  /** Takes what both sides write. */
  #exchange(): void {
    for (const [from, to] of [
      [this.#alice, this.#bob],
      [this.#bob, this.#alice],
    ] as const) {
      this.#read(from)
      for (let part = from.zmtp.pollOutput(); part; part = from.zmtp.pollOutput()) to.write(part)
      from.zmtp.release(true)
    }
  }
}

function keep(frames: Uint8Array[], frame: Uint8Array): void {
  frames.push(frame)
  if (frames.length > RECORDED_MAX) frames.shift()
}
