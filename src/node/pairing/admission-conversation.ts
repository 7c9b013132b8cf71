// The messages between the two nodes of one admission: first those of a pairing, then encrypted
// ones.
// Spec: device.md 9.

import { type Uuid, utf8, Writer } from '../../../protocol/base/bytes.ts'
import {
  type AdmissionMessage,
  decodeAdmission,
  encodeAdmission,
} from '../../../protocol/devices/enrolment-messages.ts'
import type { Ciphers } from '../../../protocol/security/ciphers.ts'
import {
  decodePairing,
  encodePairing,
  type PairingMessage,
} from '../../../protocol/security/pairing.ts'
import { withoutOwnSecrets } from '../../base/secret-redaction.ts'
import { PairingError, TimeoutError } from '../../errors.ts'
import type { Lyre } from '../lyre.ts'

/** The node of one side of a pairing. */
export interface PairingSide {
  readonly lyre: Lyre
  readonly ciphers: Ciphers
}

type Parts = readonly [Uint8Array, Uint8Array]
type MessageOf<Type> = Extract<AdmissionMessage, { readonly type: Type }>

/** Each side saves files before it answers, and one sync of an SD card can take seconds. */
const ANSWER_MS = 60_000
/**
 * The most unread messages to queue. Neither side sends more than this without waiting for an
 * answer.
 */
const UNREAD_MAX = 4

/** One side of one admission. Close it when it is over. */
export class AdmissionConversation {
  readonly #node: PairingSide
  readonly #peer: Uuid
  readonly #isOwner: boolean
  readonly #unread: PairingMessage[] = []
  #key: Uint8Array = new Uint8Array(0)
  #sentCount = 0
  #readCount = 0
  #wake: () => void = () => {}
  #isOver = false

  constructor(node: PairingSide, peer: Uuid, side: 'owner' | 'newcomer') {
    this.#node = node
    this.#peer = peer
    this.#isOwner = side === 'owner'
    node.lyre.on('whisper', this.#handleWhisper).on('exit', this.#handleExit)
  }

  /**
   * Bytes that are unique to this conversation. A device signs them to prove that it holds its key.
   */
  get challenge(): Uint8Array {
    return this.#node.ciphers.prove(this.#key, utf8('LYRE-PAIRING CHALLENGE'))
  }

  /** Sets the shared key, once both sides have proved that they know the code. */
  useKey(key: Uint8Array): void {
    this.#key = key
  }

  sendPairing(type: PairingMessage['type'], ...parts: readonly Uint8Array[]): void {
    this.#node.lyre.whisper(this.#peer, encodePairing(type, ...parts))
  }

  /**
   * The parts of the next message.
   * @throws PairingError if it is another one, or the peer leaves; TimeoutError.
   */
  async receivePairing(type: PairingMessage['type']): Promise<Parts> {
    if (this.#unread.length === 0 && !this.#isOver) {
      await new Promise<void>((resolve) => {
        const cancel = this.#node.lyre.clock.schedule(ANSWER_MS, resolve)
        this.#wake = () => {
          cancel()
          resolve()
        }
      })
    }
    const message = this.#unread.shift()
    if (message?.type === type) return message.parts as Parts
    if (message?.type === 'refusal') {
      throw new PairingError('wrong-code', 'the other machine has opened another invitation')
    }
    if (message !== undefined || this.#isOver) throw ended()
    throw new TimeoutError('the other machine did not answer in time')
  }

  send(message: AdmissionMessage): void {
    const nonce = nonceOf(this.#isOwner, this.#sentCount++)
    this.sendPairing(
      'admission',
      this.#node.ciphers.box.seal(encodeAdmission(message), nonce, this.#key),
    )
  }

  /** @throws as receivePairing(), also with the reason for which the other side has failed. */
  async receive<Type extends AdmissionMessage['type']>(
    ...types: readonly Type[]
  ): Promise<MessageOf<Type>> {
    const [sealed] = await this.receivePairing('admission')
    const nonce = nonceOf(!this.#isOwner, this.#readCount++)
    const bytes = this.#node.ciphers.box.open(sealed, nonce, this.#key)
    const message = bytes && attempt(() => decodeAdmission(bytes))
    if (message?.type === 'failed')
      throw new PairingError('failed', `the other machine says: ${message.reason}`)
    if (message === undefined || !types.includes(message.type as Type)) throw ended()
    return message as MessageOf<Type>
  }

  /** Runs the steps of this side, tells the other side if they fail here, and closes. */
  async run<Result>(steps: () => Promise<Result>): Promise<Result> {
    try {
      return await steps()
    } catch (error) {
      const isOurs = !(error instanceof PairingError || error instanceof TimeoutError)
      if (isOurs && this.#key.length > 0)
        this.send({ type: 'failed', reason: withoutOwnSecrets(String((error as Error).message)) })
      throw error
    } finally {
      this.close()
    }
  }

  close(): void {
    this.#isOver = true
    this.#node.lyre.off('whisper', this.#handleWhisper).off('exit', this.#handleExit)
    this.#wake()
  }

  readonly #handleWhisper = (event: {
    peer: { uuid: Uuid }
    content: readonly Uint8Array[]
  }): void => {
    const message = event.peer.uuid === this.#peer ? decodePairing(event.content) : undefined
    if (message === undefined || this.#unread.length >= UNREAD_MAX) return
    this.#unread.push(message)
    this.#wake()
  }

  readonly #handleExit = ({ peer }: { peer: { uuid: Uuid } }): void => {
    if (peer.uuid === this.#peer) this.close()
  }
}

function nonceOf(isOfOwner: boolean, count: number): Uint8Array {
  return new Writer().u8(Number(isOfOwner)).bytes(new Uint8Array(15)).u64(count).finish()
}

function ended(): PairingError {
  return new PairingError('ended', 'the other machine ended the pairing')
}

function attempt<Result>(act: () => Result): Result | undefined {
  try {
    return act()
  } catch {
    return undefined
  }
}
