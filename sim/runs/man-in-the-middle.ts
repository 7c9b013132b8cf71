// A simulated man in the middle without the key of a sealed network. It records and replays
// datagrams, and forges beacons, so that members connect to it. It relays their bytes to another
// member, and records, damages, replays or withholds them. With fidelity `message`, connections
// carry no bytes, so only its datagrams and connections matter.

import { type Beacon, encodeBeacon } from '../../protocol/discovery/beacon.ts'
import type { Stream, StreamHandlers } from '../../src/host/host.ts'
import { HostileProgram, type HostileTarget, uuidOf } from './hostile-program.ts'

/** What one side of a connection sent, in the pieces that arrived. */
type Recording = Uint8Array[]

/**
 * How a relay tampers with a connection after a random number of chunks. Most relays only record
 * the bytes.
 */
const RELAY_FAULTS = ['none', 'none', 'none', 'damage', 'repeat', 'close', 'withhold'] as const

/**
 * Limits on what one ManInTheMiddle stores: datagrams, recorded connections, and chunks per
 * recording.
 */
const DATAGRAMS_MAX = 64
const RECORDINGS_MAX = 32
const PIECES_MAX = 64

/** One program that intercepts the traffic of sealed networks. */
export class ManInTheMiddle extends HostileProgram {
  readonly #datagrams: Uint8Array[] = []
  /** Recordings of the dialling sides of connections, and of the accepting sides. */
  readonly #dialled: Recording[] = []
  readonly #accepted: Recording[] = []
  /** The member whose beacon it forged last. */
  #posesAs: HostileTarget | undefined
  #isActive = false

  override begin(): void {
    this.#isActive = true
    super.begin()
  }

  override end(): void {
    this.#isActive = false
    super.end()
  }

  protected override handleBeacon(bytes: Uint8Array, beacon: Beacon, address: string): void {
    if (beacon.version === 3) keep(this.#datagrams, bytes.slice(), DATAGRAMS_MAX)
    if (beacon.port > 0) return
    // A beacon with port 0 means that the node has stopped, so remove it from the targets.
    const isGone = (target: HostileTarget) =>
      target.uuid === beacon.uuid && target.address === address
    const gone = this.targets.findIndex(isGone)
    if (gone >= 0) this.targets.splice(gone, 1)
  }

  protected act(): void {
    const { random } = this
    const members = this.#members
    if (members.length === 0) return

    const target = random.pick(members)
    const { uuid, publicKey } = target
    switch (random.below(8)) {
      case 0:
        this.broadcast(random.pick(this.#datagrams))
        break
      case 1:
        this.broadcast(encodeBeacon({ uuid, port: 0, publicKey }))
        break
      case 2:
        this.broadcast(encodeBeacon({ uuid: uuidOf(random), port: this.port, publicKey }))
        break
      case 3:
      case 4:
      case 5:
        this.#posesAs = target
        this.broadcast(encodeBeacon({ uuid, port: this.port, publicKey }))
        break
      default:
        this.#repeat(target)
    }
  }

  protected accept(stream: Stream): StreamHandlers {
    const { random } = this
    const members = this.#members
    if (!this.#isActive || members.length === 0) {
      stream.destroy()
      return this.#handlers(stream, () => {})
    }
    const kind = random.below(8)
    if (kind === 0) return this.#handlers(stream, () => {})
    if (kind === 1 && this.#accepted.length > 0) {
      const pieces = random.pick(this.#accepted).values()
      return this.#handlers(stream, () => writeNext(stream, pieces))
    }
    // Usually relay to the member whose beacon was forged. Otherwise pick any member, possibly the
    // one that dialled.
    const isFaithful = random.chance(0.75)
    return this.#relay(stream, (isFaithful && this.#posesAs) || random.pick(members))
  }

  get #members(): HostileTarget[] {
    return this.targets.filter(({ publicKey }) => publicKey !== undefined)
  }

  #handlers(stream: Stream, receive: (bytes: Uint8Array) => void): StreamHandlers {
    return { open: () => {}, receive, drain: () => {}, close: () => this.streams.delete(stream) }
  }

  /** Connects to a member, and replays the recording of an earlier connection. */
  #repeat(target: HostileTarget): void {
    if (this.#dialled.length === 0) return
    this.closeOldestIfFull()
    const pieces = this.random.pick(this.#dialled).values()
    const waits = this.random.chance(0.5)
    const stream: Stream = this.host.streams.connect(target, {
      open: () => {
        this.streams.add(stream)
        while (writeNext(stream, pieces) && !waits);
      },
      receive: () => writeNext(stream, pieces),
      drain: () => {},
      close: () => this.streams.delete(stream),
    })
  }

  /** Relays bytes in both directions between the member that dialled this program and `target`. */
  #relay(near: Stream, target: HostileTarget): StreamHandlers {
    const fault = this.random.pick(RELAY_FAULTS)
    let countdown = this.random.below(PIECES_MAX)

    const pass = (bytes: Uint8Array, to: Stream, recording: Recording) => {
      // With fidelity `message`, connections deliver objects.
      if (!(bytes instanceof Uint8Array)) return
      const piece = bytes.slice()
      if (recording.length < PIECES_MAX) recording.push(bytes.slice())

      countdown--
      if (fault === 'withhold' && countdown < 0) return
      if (fault === 'damage' && countdown === 0) piece[0] = (piece[0] as number) ^ 1
      to.write(piece)
      if (fault === 'repeat' && countdown === 0) to.write(piece)
      if (fault === 'close' && countdown === 0) to.destroy()
    }

    const sent: Recording = []
    const answered: Recording = []
    keep(this.#dialled, sent, RECORDINGS_MAX)
    keep(this.#accepted, answered, RECORDINGS_MAX)

    this.closeOldestIfFull()
    const far: Stream = this.host.streams.connect(target, {
      open: () => {},
      receive: (bytes) => pass(bytes, near, answered),
      drain: () => {},
      close: () => {
        this.streams.delete(far)
        near.end()
      },
    })
    this.streams.add(far)

    return {
      open: () => {},
      receive: (bytes) => pass(bytes, far, sent),
      drain: () => {},
      close: () => {
        this.streams.delete(near)
        far.end()
      },
    }
  }
}

/**
 * Writes the next piece of a recording.
 * @returns false if there is none.
 */
function writeNext(stream: Stream, pieces: Iterator<Uint8Array>): boolean {
  const { value, done } = pieces.next()
  if (done !== true) stream.write(value)
  return done !== true
}

/** Appends an item, and drops the oldest item if the list exceeds `countMax`. */
function keep<Item>(list: Item[], item: Item, countMax: number): void {
  list.push(item)
  if (list.length > countMax) list.shift()
}
