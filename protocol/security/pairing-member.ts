// The side of a pairing that has the key of the network. It shows a code, and gives the key to the
// first newcomer that proves to know it.
// Spec: pairing.md 4.

import { fromUtf8, isEqual, type Uuid, utf8 } from '../base/bytes.ts'
import { Queue } from '../base/queue.ts'
import { NEVER } from '../base/time.ts'
import type { Ciphers } from './ciphers.ts'
import {
  decodePairing,
  encodePairing,
  PairingExchange,
  type PairingSecrets,
  RANDOM_BYTES,
} from './pairing.ts'

/** Options of the side that has the key. */
export interface PairingMemberOptions {
  readonly ciphers: Ciphers
  /** The uuid of our node. */
  readonly uuid: Uuid
  /** The content of the key file for the newcomer. */
  readonly keyText: string
  /** When the pairing ends if no machine joined. */
  readonly until: number
  /**
   * Whether the newcomer becomes a device. If so, the effect `proved` is emitted instead of sending
   * the key. Default: false.
   */
  readonly admits?: boolean | undefined
}

/** A task for the owner. After `joined`, `late` or `guessed` the pairing is over. */
export type PairingMemberEffect =
  | { readonly type: 'whisper'; readonly to: Uuid; readonly content: Uint8Array }
  /** The former code is no longer valid. */
  | { readonly type: 'code'; readonly code: string }
  /** A machine has the key. `name` is what it calls itself. */
  | { readonly type: 'joined'; readonly name: string }
  /**
   * With `admits`: a newcomer has proved the code. The owner continues with the admission, and
   * seals its messages with `key`.
   */
  | { readonly type: 'proved'; readonly uuid: Uuid; readonly key: Uint8Array }
  | { readonly type: 'late' }
  /** There were too many wrong codes. */
  | { readonly type: 'guessed' }

/** A peer that we invited. */
interface Invitee {
  readonly invited: Uint8Array
  /** Known after its offer, for the current code only. */
  secrets: PairingSecrets | undefined
}

const FAILURES_MAX = 10
/**
 * The most exchanges per code, because the duration of each exchange leaks a little about the code
 * (pairing.md 4.5).
 */
const EXCHANGES_MAX = 10
const CODES = 1_000_000
const CODE_DIGITS = 6

/** The member of one pairing. */
export class PairingMember {
  readonly #options: PairingMemberOptions
  readonly #effects = new Queue<PairingMemberEffect>()
  readonly #invitees = new Map<Uuid, Invitee>()
  #code: string
  #failureCount = 0
  /** The exchanges with the current code. */
  #exchangeCount = 0
  /** The newcomer to which we sent the key. */
  #served: Uuid | undefined
  #isOver = false

  constructor(options: PairingMemberOptions) {
    this.#options = options
    this.#code = randomCode(options.ciphers)
  }

  /** Six digits. */
  get code(): string {
    return this.#code
  }

  /** A peer entered. */
  handleEnter(uuid: Uuid): void {
    if (this.#isOver) return
    const invited = this.#options.ciphers.random(RANDOM_BYTES)
    this.#invitees.set(uuid, { invited, secrets: undefined })
    this.#whisper(uuid, encodePairing('invite', invited))
  }

  /** A peer exited. */
  handleExit(uuid: Uuid): void {
    this.#invitees.delete(uuid)
    if (uuid !== this.#served || this.#isOver) return
    // The newcomer exited and may not have received the key, so start over with a new code.
    this.#served = undefined
    this.#refuseAll()
    this.#replaceCode()
  }

  /** A peer whispered. */
  handleWhisper({ uuid }: { readonly uuid: Uuid }, content: readonly Uint8Array[]): void {
    const invitee = this.#invitees.get(uuid)
    const message = decodePairing(content)
    if (invitee === undefined || message === undefined || this.#isOver) return
    const [first, second] = message.parts as [Uint8Array, Uint8Array]
    if (this.#served !== undefined) {
      if (uuid === this.#served && message.type === 'joined') this.#handleJoined(invitee, first)
    } else if (message.type === 'offer') {
      this.#handleOffer(uuid, invitee, { offered: first, share: second })
    } else if (message.type === 'proof') {
      this.#handleProof(uuid, invitee, first)
    }
  }

  /** The instant at which handleTimeout() has something to do. */
  pollTimeout(): number {
    return this.#isOver ? NEVER : this.#options.until
  }

  handleTimeout(now: number): void {
    if (now >= this.pollTimeout()) this.#end({ type: 'late' })
  }

  pollEffect(): PairingMemberEffect | undefined {
    return this.#effects.shift()
  }

  #handleOffer(
    newcomer: Uuid,
    invitee: Invitee,
    { offered, share }: { readonly offered: Uint8Array; readonly share: Uint8Array },
  ): void {
    // Ignore a repeated offer: it would cost CPU time, and the code has not changed.
    if (invitee.secrets !== undefined) return
    if (this.#exchangeCount === EXCHANGES_MAX) {
      this.#fail()
      if (this.#isOver) return
    }
    this.#exchangeCount++
    const { ciphers, uuid: member } = this.#options
    const inputs = { code: this.#code, newcomer, member, invited: invitee.invited, offered }
    const exchange = new PairingExchange(ciphers, inputs)
    const secrets = exchange.finish(share, 'member')
    if (secrets === undefined) {
      this.#invitees.delete(newcomer)
      return
    }
    invitee.secrets = secrets
    this.#whisper(newcomer, encodePairing('answer', exchange.share))
  }

  #handleProof(uuid: Uuid, { secrets }: Invitee, tag: Uint8Array): void {
    if (secrets === undefined) return
    if (!isEqual(secrets.newcomerTag, tag)) {
      this.#fail()
      return
    }
    this.#served = uuid
    if (this.#options.admits) {
      this.#whisper(uuid, encodePairing('admit', secrets.memberTag))
      this.#effects.push({ type: 'proved', uuid, key: secrets.admissionKey })
    } else {
      const sealed = secrets.keyBox.seal(utf8(this.#options.keyText))
      this.#whisper(uuid, encodePairing('key', secrets.memberTag, sealed))
    }
  }

  /** Invalidates the code, and counts a failure. */
  #fail(): void {
    this.#failureCount++
    this.#refuseAll()
    if (this.#failureCount === FAILURES_MAX) this.#end({ type: 'guessed' })
    else this.#replaceCode()
  }

  #handleJoined({ secrets }: Invitee, sealed: Uint8Array): void {
    const name = secrets?.nameBox.open(sealed)
    if (name !== undefined) this.#end({ type: 'joined', name: fromUtf8(name) })
  }

  /** Sends a refusal to all newcomers that used the old code. */
  #refuseAll(): void {
    const refusal = encodePairing('refusal', Uint8Array.of(FAILURES_MAX - this.#failureCount))
    for (const [uuid, invitee] of this.#invitees) {
      if (invitee.secrets === undefined) continue
      invitee.secrets = undefined
      this.#whisper(uuid, refusal)
    }
  }

  #replaceCode(): void {
    this.#exchangeCount = 0
    this.#code = randomCode(this.#options.ciphers)
    this.#effects.push({ type: 'code', code: this.#code })
  }

  #whisper(to: Uuid, content: Uint8Array): void {
    this.#effects.push({ type: 'whisper', to, content })
  }

  #end(effect: PairingMemberEffect): void {
    this.#isOver = true
    this.#effects.push(effect)
  }
}

/** Rejection sampling, so that all codes are equally likely. */
function randomCode({ random }: Pick<Ciphers, 'random'>): string {
  const end = 2 ** 32 - (2 ** 32 % CODES)
  for (;;) {
    const { buffer, byteOffset } = random(4)
    const drawn = new DataView(buffer, byteOffset).getUint32(0)
    if (drawn < end) return String(drawn % CODES).padStart(CODE_DIGITS, '0')
  }
}
