// The part of a handshake in which both sides prove their device keys and compare their lists. It
// runs inside CURVE, around the mechanism that an open network uses.
// Spec: device.md 4 and 5.

import { assert } from '../base/assert.ts'
import { concatenate, fromHex, NO_BYTES, Reader, toHex, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import {
  type Command,
  commandName,
  decodeMetadata,
  type Mechanism,
  type Metadata,
} from '../zmtp/mechanism.ts'
import type { Prove } from '../zmtp/session-mechanism.ts'
import { decodeIdentity } from '../zre/zre.ts'
import { type Claim, isDeviceUuid, numberOfVia, uuidOfDevice, VIAS, type Via } from './device.ts'
import type { DeviceList } from './device-list.ts'
import { ListExchange } from './list-exchange.ts'
import {
  ID_BYTES,
  type NetworkSignatures,
  SIGNATURE_BYTES,
  type SigningPair,
} from './signatures.ts'

/** The side of a connection. The client is the side that dialled. */
export type Side = 'client' | 'server'

/** The keys and data with which a node proves its device in each handshake. */
export interface Prover {
  readonly prove: Prove
  readonly networkSignatures: NetworkSignatures
  readonly list: DeviceList
  readonly pair: SigningPair
  /** 16 bytes, from which its uuid is derived. */
  readonly salt: Uint8Array
  readonly via: Via | undefined
  /** 8 bytes that change when the machine boots. */
  readonly boot: Uint8Array
  /** Whether this node's device list may have lost a revocation. */
  readonly isInDoubt: boolean
}

/** The options of one handshake. */
export interface DeviceMechanismOptions {
  readonly inner: Mechanism
  readonly side: Side
  readonly prover: Prover
  /**
   * Whether the connection is between two nodes, so that the ZMTP property Identity holds a node's
   * uuid.
   */
  readonly isContact: boolean
  /**
   * Called once, after the lists were compared.
   * @param claim undefined if the other side has no device key of this network.
   * @throws WireError to refuse the other side.
   */
  authorize(claim: Claim | undefined): void
}

const PROPERTY = 'X-LYRE-DEVICE'
const LIST = commandName('LIST')
const RULE = 'device.md 4.2'
export const SALT_BYTES = 16
export const BOOT_BYTES = 8
/**
 * The most LIST commands in a handshake. Limited because each one extends the deadline. Even the
 * largest lists need fewer.
 */
const COMMANDS_MAX = 32_768

/** One side of a handshake. */
export class DeviceMechanism implements Mechanism {
  readonly name = 'NULL'
  readonly #options: DeviceMechanismOptions
  /**
   * The hash of our device list when the handshake began. Both sides compare the hashes in their
   * proofs to decide whether to sync.
   */
  readonly #hash: string
  #transientKeys: Uint8Array | undefined
  #hasSentReady = false
  #hasReadReady = false
  #hasTheirProof = false
  #claim: Claim | undefined
  #exchange: ListExchange | undefined
  #commandCount = 0
  #isAccepted = false

  constructor(options: DeviceMechanismOptions) {
    this.#options = options
    this.#hash = options.prover.list.hash
  }

  get peer(): Metadata | undefined {
    return this.#isAccepted ? this.#options.inner.peer : undefined
  }

  /** Takes the transient public keys of CURVE, which tie the proofs to this connection. */
  bind(transientKeys: Uint8Array): void {
    this.#transientKeys = transientKeys
  }

  handleCommand(command: Command): void {
    const { inner } = this.#options
    if (!this.#hasReadReady) {
      this.#hasReadReady = true
      this.#readProof(decodeMetadata(command.data))
      // If no lists are exchanged, decide now, so that a refusal is sent instead of READY and every
      // kind of peer understands it.
      if (this.#exchange === undefined) this.#authorize()
      inner.handleCommand(command)
    } else if (command.name === 'LIST' && this.#exchange && ++this.#commandCount < COMMANDS_MAX) {
      this.#exchange.handleMessage(command.data)
    } else if (inner.peer === undefined) {
      inner.handleCommand(command)
    } else {
      // A second READY could replace the identity that was checked.
      throw new WireError(
        'device.md 5.1',
        'the peer sent a command that the handshake does not have',
      )
    }
  }

  pollCommand(): Uint8Array | undefined {
    const { inner, side } = this.#options
    const command = inner.pollCommand()
    if (command !== undefined) {
      const isProving = !this.#hasSentReady && (side === 'client' || this.#hasTheirProof)
      this.#hasSentReady = true
      if (!isProving) return command
      const proof = this.#writeProof()
      return new Writer().bytes(command).text1(PROPERTY).u32(proof.length).bytes(proof).finish()
    }
    const exchange = this.#exchange
    const message = exchange?.pollMessage()
    if (message !== undefined) return concatenate([LIST, message])
    if (exchange?.hasAnswered && !exchange.isPulling) {
      this.#exchange = undefined
      this.#authorize()
    }
    return undefined
  }

  #authorize(): void {
    this.#options.authorize(this.#claim)
    this.#isAccepted = true
  }

  #writeProof(): Uint8Array {
    const { side, prover } = this.#options
    const { networkSignatures, pair, salt, via, boot, isInDoubt } = prover
    const writer = new Writer()
      .bytes(fromHex(networkSignatures.network))
      .bytes(pair.publicKey)
      .bytes(salt)
    writer.u8(numberOfVia(via)).bytes(boot).bytes(fromHex(this.#hash))
    const fields = writer.u8(Number(isInDoubt)).finish()
    return concatenate([
      fields,
      networkSignatures.sign(pair, 'DEVICE', this.#signedOf(side, fields)),
    ])
  }

  #readProof(metadata: Metadata): void {
    const { side, prover, isContact } = this.#options
    const proof = metadata.get(PROPERTY.toLowerCase())
    const uuid = isContact ? decodeIdentity(metadata.get('identity') ?? NO_BYTES) : undefined
    if (proof === undefined) {
      if (uuid === undefined || !isDeviceUuid(uuid)) return
      throw new WireError('device.md 4.4', 'the peer uses the uuid of a device without its proof')
    }

    const fields = proof.subarray(0, Math.max(0, proof.length - SIGNATURE_BYTES))
    const reader = new Reader(fields, RULE)
    const network = toHex(reader.bytes(ID_BYTES))
    const key = reader.bytes(ID_BYTES)
    const salt = reader.bytes(SALT_BYTES)
    const number = reader.u8()
    const boot = toHex(reader.bytes(BOOT_BYTES))
    const hash = toHex(reader.bytes(ID_BYTES))
    const id = toHex(key)
    const via = VIAS[number - 1]
    const isInDoubt = reader.u8() !== 0

    const signed = this.#signedOf(side === 'client' ? 'server' : 'client', fields)
    const isSigned = prover.networkSignatures
      .of(network)
      .verify(id, 'DEVICE', signed, proof.subarray(fields.length))
    if (!isSigned || number > VIAS.length) {
      throw new WireError(RULE, 'the peer does not own the device key that it names')
    }
    if (isContact && uuid !== uuidOfDevice(prover.prove, key, salt, via)) {
      throw new WireError('device.md 4.4', 'the uuid of the peer does not belong to its device')
    }

    this.#hasTheirProof = true
    if (network !== prover.networkSignatures.network) return
    this.#claim = { id, via, boot, toldHash: this.#hash, isInDoubt }
    if (hash === this.#hash) return
    this.#exchange = new ListExchange(prover.list, prover.networkSignatures)
    this.#exchange.pull()
  }

  #signedOf(side: Side, fields: Uint8Array): Uint8Array {
    assert(this.#transientKeys !== undefined, 'a proof needs the transient keys')
    return new Writer().text1(side).bytes(this.#transientKeys).bytes(fields).finish()
  }
}
