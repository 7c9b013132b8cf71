// Programs that break the protocol: random bytes, wrong sequences, uuids of other nodes, floods,
// and connections that stay open. They find their targets by beacons.
// With fidelity `message`, connections carry no bytes, so only their datagrams and connections
// matter.

import type { Uuid } from '../../protocol/base/bytes.ts'
import { encodeBeacon } from '../../protocol/discovery/beacon.ts'
import {
  NullMechanism,
  ZMTP_LIMITS,
  type ZmtpConnection as Zmtp,
  ZmtpConnection,
} from '../../protocol/zmtp/zmtp.ts'
import { encodeIdentity, encodeZre, type Frames, type ZreCommand } from '../../protocol/zre/zre.ts'
import type { Stream, StreamHandlers } from '../../src/host/host.ts'
import { HostileProgram, type HostileTarget, uuidOf } from './hostile-program.ts'

/** One program that breaks the protocol. */
export class ProtocolAttacker extends HostileProgram {
  protected accept(stream: Stream): StreamHandlers {
    const answers = this.random.chance(0.5)
    const zmtp = answers ? connection(this.pickUuid(), 'ROUTER', this.now) : undefined
    return {
      open: () => {},
      receive: (bytes) => {
        if (zmtp !== undefined) this.#exchange(stream, zmtp, bytes)
      },
      drain: () => {},
      close: () => this.streams.delete(stream),
    }
  }

  protected act(): void {
    const random = this.random
    const target = this.targets.length > 0 ? random.pick(this.targets) : undefined
    const kind = random.below(target === undefined ? 3 : 12)
    switch (kind) {
      case 0:
        this.broadcast(random.bytes(random.pick([0, 1, 21, 22, 23, 54, 200])))
        break
      case 1:
        this.#beacon(this.pickUuid(), random.chance(0.5) ? this.port : random.between(1, 65_535))
        break
      case 2:
        for (let count = 0; count < 10; count++) this.#beacon(uuidOf(random), this.port)
        break
      case 3:
        this.#beacon((target as HostileTarget).uuid, 0)
        break
      case 4:
        this.#beacon((target as HostileTarget).uuid, this.port)
        break
      default:
        this.#attack(target as HostileTarget, kind)
    }
  }

  #beacon(uuid: Uuid, port: number): void {
    this.broadcast(encodeBeacon({ uuid, port }))
  }

  /** Attacks a node over a new connection. */
  #attack(target: HostileTarget, kind: number): void {
    this.closeOldestIfFull()
    const random = this.random
    // Half of the attacks claim the uuid of a real node.
    const claimedUuid = random.chance(0.5) ? random.pick(this.targets).uuid : this.pickUuid()
    const zmtp = kind >= 8 ? connection(claimedUuid, 'DEALER', this.now) : undefined
    const stream: Stream = this.host.streams.connect(target, {
      open: () => {
        this.streams.add(stream)
        if (zmtp === undefined) stream.write(this.#opening(kind))
        else this.#exchange(stream, zmtp, new Uint8Array(0), () => this.#script(kind))
      },
      receive: (bytes) => {
        if (zmtp !== undefined) this.#exchange(stream, zmtp, bytes, () => this.#script(kind))
      },
      drain: () => {},
      close: () => this.streams.delete(stream),
    })
  }

  /**
   * Bytes that are not a valid handshake: random ones, an incomplete greeting, ZMTP 2, or a frame
   * of many gigabytes.
   */
  #opening(kind: number): Uint8Array {
    const random = this.random
    if (kind === 5) return random.bytes(random.between(1, 2_000))
    const greeting = new Uint8Array(64)
    greeting.set([0xff, 0, 0, 0, 0, 0, 0, 0, 1, 0x7f, 3, 0, 0x4e, 0x55, 0x4c, 0x4c])
    if (kind === 6) {
      greeting[10] = random.pick([0, 1, 2, 3])
      return greeting.slice(0, random.between(1, 64))
    }
    const bytes = new Uint8Array(73)
    bytes.set(greeting)
    bytes.set([random.pick([2, 6]), 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff], 64)
    return bytes
  }

  /** Messages to send after the handshake. They begin correctly and then break the protocol. */
  #script(kind: number): readonly Frames[] {
    const random = this.random
    const endpoint = random.chance(0.5) ? `tcp://10.0.0.250:${this.port}` : `tcp://x:${kind}`
    const groups = random.chance(0.3)
      ? Array.from({ length: 1_000 }, (_, index) => `G${index}`)
      : []
    const hello: ZreCommand = { type: 'hello', endpoint, groups, status: 0, name: '', headers: {} }
    const whisper: ZreCommand = { type: 'whisper', content: [random.bytes(20)] }
    const joins = Array.from({ length: 300 }, (_, index) =>
      encodeZre({ type: 'join', group: `H${index}`, status: index & 0xff }, index + 2),
    )

    switch (kind) {
      case 8:
        return [encodeZre(hello, 1), encodeZre(whisper, 2), encodeZre(whisper, 4)]
      case 9:
        return [encodeZre(hello, 1), encodeZre(hello, 1), encodeZre(hello, random.below(65_536))]
      case 10:
        return [encodeZre(whisper, 1), ...Array.from({ length: 80 }, () => encodeZre(whisper, 2))]
      default: {
        // A correct message with the version byte of an older protocol.
        const stale = encodeZre({ type: 'ping' }, 302).map((frame) => frame.slice())
        ;(stale[0] as Uint8Array)[3] = 1
        return [encodeZre(hello, 1), ...joins, stale]
      }
    }
  }

  /** Continues a handshake, and sends the script when it is complete. */
  #exchange(stream: Stream, zmtp: Zmtp, bytes: Uint8Array, script?: () => readonly Frames[]): void {
    // With fidelity `message`, connections deliver objects.
    if (!(bytes instanceof Uint8Array)) return
    zmtp.handleBytes(bytes, this.now)
    for (let event = zmtp.pollEvent(this.now); event; event = zmtp.pollEvent(this.now)) {
      if (event.type === 'ready' && script !== undefined) for (const one of script()) zmtp.send(one)
      if (event.type === 'closed') stream.end()
    }
    for (let out = zmtp.pollOutput(); out; out = zmtp.pollOutput()) stream.write(out)
  }
}

function connection(uuid: Uuid, socketType: 'ROUTER' | 'DEALER', now: number): Zmtp {
  const mechanism = new NullMechanism({ socketType, identity: encodeIdentity(uuid) })
  return new ZmtpConnection({ socketType, mechanism, limits: ZMTP_LIMITS }, now)
}
