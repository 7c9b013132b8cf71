// The side of a pairing that gets the key of the network. It looks for members, and uses the code
// with one of them.
// Spec: pairing.md 2.

import { fromUtf8, isEqual, type Uuid, utf8 } from '../base/bytes.ts'
import { Queue } from '../base/queue.ts'
import { NEVER } from '../base/time.ts'
import type { Ciphers } from './ciphers.ts'
import {
  decodePairing,
  encodePairing,
  PairingExchange,
  type PairingMessage,
  type PairingSecrets,
  RANDOM_BYTES,
} from './pairing.ts'

/** Options of the side that gets the key. */
export interface PairingNewcomerOptions {
  readonly ciphers: Ciphers
  /** The uuid of our node. */
  readonly uuid: Uuid
  /** Six digits. */
  readonly code: string
  /** What the member calls us when it says who joined. At most 255 bytes of UTF-8. */
  readonly name: string
  /** The name of the member to pair with. Undefined: any member. */
  readonly from: string | undefined
  /** When to give up. */
  readonly until: number
}

/** The end of a pairing for the newcomer. */
export type PairingOutcome =
  /** `text` is the content of a key file. */
  | { readonly type: 'paired'; readonly text: string }
  /**
   * The member is an owner that admits this machine as a device. The key seals the messages of the
   * admission, which follow.
   */
  | { readonly type: 'proved'; readonly uuid: Uuid; readonly key: Uint8Array }
  /**
   * The code was wrong. The member accepts this many more wrong ones, and shows a new code unless
   * it is 0.
   */
  | { readonly type: 'refused'; readonly guessesLeft: number }
  /** The member ended the pairing, or sent a weak point or our own. */
  | { readonly type: 'left' }
  /** Several members invited us, and none was named. */
  | { readonly type: 'several'; readonly names: readonly string[] }
  /** The time is over. `names` are those of the members that invited us. */
  | { readonly type: 'late'; readonly names: readonly string[] }

/** A task for the owner. After an outcome the pairing is over. */
export type PairingNewcomerEffect =
  | { readonly type: 'whisper'; readonly to: Uuid; readonly content: Uint8Array }
  | PairingOutcome

interface Invitation {
  readonly name: string
  readonly invited: Uint8Array
}

/**
 * How long to wait for further invitations after the first. All members answer our first beacon.
 */
const CHOICE_MS = 500
const NAME = /^[a-z]{1,16}-[a-z]{1,16}$/

/** The newcomer of one pairing. */
export class PairingNewcomer {
  readonly #options: PairingNewcomerOptions
  readonly #effects = new Queue<PairingNewcomerEffect>()
  readonly #invitations = new Map<Uuid, Invitation>()
  #chooseAt = NEVER
  /** The member with which we use the code. */
  #member: Uuid | undefined
  /** Set from our offer until the member answers. */
  #exchange: PairingExchange | undefined
  /** Set once the member has answered our offer. */
  #secrets: PairingSecrets | undefined
  #isOver = false

  constructor(options: PairingNewcomerOptions) {
    this.#options = options
  }

  /** A peer exited. */
  handleExit(uuid: Uuid): void {
    this.#invitations.delete(uuid)
    if (uuid === this.#member && !this.#isOver) this.#end({ type: 'left' })
  }

  /** A peer whispered. */
  handleWhisper(
    { uuid, name }: { readonly uuid: Uuid; readonly name: string },
    content: readonly Uint8Array[],
    now: number,
  ): void {
    const message = decodePairing(content)
    if (message === undefined || this.#isOver) return
    if (this.#member === undefined && message.type === 'invite' && NAME.test(name)) {
      const [invited] = message.parts as [Uint8Array]
      this.#handleInvite(uuid, { name, invited }, now)
    } else if (uuid === this.#member) {
      this.#handleMember(uuid, message)
    }
  }

  /** The instant at which handleTimeout() has something to do. */
  pollTimeout(): number {
    return this.#isOver ? NEVER : Math.min(this.#chooseAt, this.#options.until)
  }

  handleTimeout(now: number): void {
    if (this.#isOver) return
    if (now >= this.#options.until) this.#end({ type: 'late', names: this.#names() })
    else if (now >= this.#chooseAt) this.#choose()
  }

  pollEffect(): PairingNewcomerEffect | undefined {
    return this.#effects.shift()
  }

  #handleInvite(uuid: Uuid, invitation: Invitation, now: number): void {
    this.#invitations.set(uuid, invitation)
    const { from } = this.#options
    if (from === undefined) this.#chooseAt = Math.min(this.#chooseAt, now + CHOICE_MS)
    else if (from === invitation.name) this.#offer(uuid, invitation)
  }

  #choose(): void {
    this.#chooseAt = NEVER
    const [first, ...others] = this.#invitations
    if (others.length > 0) this.#end({ type: 'several', names: this.#names() })
    else if (first !== undefined) this.#offer(...first)
  }

  #offer(member: Uuid, { invited }: Invitation): void {
    const { ciphers, uuid: newcomer, code } = this.#options
    const offered = ciphers.random(RANDOM_BYTES)
    this.#member = member
    this.#exchange = new PairingExchange(ciphers, { code, newcomer, member, invited, offered })
    this.#whisper(member, encodePairing('offer', offered, this.#exchange.share))
  }

  #handleMember(uuid: Uuid, { type, parts }: PairingMessage): void {
    const [first, second] = parts as [Uint8Array, Uint8Array]
    if (type === 'refusal') {
      this.#end({ type: 'refused', guessesLeft: first[0] as number })
    } else if (type === 'answer' && this.#exchange !== undefined) {
      this.#secrets = this.#exchange.finish(first, 'newcomer')
      this.#exchange = undefined
      if (this.#secrets === undefined) this.#end({ type: 'left' })
      else this.#whisper(uuid, encodePairing('proof', this.#secrets.newcomerTag))
    } else if (type === 'admit' && this.#secrets && isEqual(this.#secrets.memberTag, first)) {
      this.#end({ type: 'proved', uuid, key: this.#secrets.admissionKey })
    } else if (type === 'key' && this.#secrets !== undefined) {
      const { memberTag, keyBox, nameBox } = this.#secrets
      const text = isEqual(memberTag, first) ? keyBox.open(second) : undefined
      if (text === undefined) return
      this.#whisper(uuid, encodePairing('joined', nameBox.seal(utf8(this.#options.name))))
      this.#end({ type: 'paired', text: fromUtf8(text) })
    }
  }

  #names(): readonly string[] {
    return Array.from(this.#invitations.values(), ({ name }) => name)
  }

  #whisper(to: Uuid, content: Uint8Array): void {
    this.#effects.push({ type: 'whisper', to, content })
  }

  #end(outcome: PairingOutcome): void {
    this.#isOver = true
    this.#effects.push(outcome)
  }
}
