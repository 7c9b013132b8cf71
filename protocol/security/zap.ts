// ZAP, by which a handler of the program decides whether a peer is accepted.
// Spec: zap.md 2, after 27/ZAP.

import { fromUtf8, NO_BYTES, utf8 } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import {
  type Command,
  decodeMetadata,
  type Mechanism,
  type Metadata,
  type Seal,
} from '../zmtp/mechanism.ts'
import { Refusal } from '../zmtp/refusal.ts'

/** The name that a handler binds with `inproc`. */
export const ZAP_NAME = 'zeromq.zap.01'
const VERSION = '1.0'
/** Each request has a pipe of its own, so one id is enough. */
const REQUEST_ID = '1'

export interface ZapRequest {
  readonly domain: Uint8Array
  /** The IP address of the peer. */
  readonly address: string
  /** The routing id of our socket. */
  readonly identity: Uint8Array
  readonly mechanism: string
  readonly credentials: readonly Uint8Array[]
}

/**
 * The result of asking the handler: its status code, a defect in its reply, or the absence of a
 * required handler.
 */
export type ZapVerdict =
  | '200'
  | '300'
  | '400'
  | '500'
  | 'MALFORMED_REPLY'
  | 'BAD_VERSION'
  | 'BAD_REQUEST_ID'
  | 'INVALID_STATUS_CODE'
  | 'INVALID_METADATA'
  | 'NO_HANDLER'

/** The peer was not accepted. */
export class ZapRefusal extends Refusal {
  readonly verdict: ZapVerdict

  constructor(verdict: ZapVerdict) {
    // After an ERROR, libzmq never connects again, so only a final answer may send one
    // (zap.md 2.4).
    const reason = verdict === '400' || verdict === '500' ? verdict : undefined
    super('zap.md 2.4', `the peer was not authenticated: ${verdict}`, reason)
    this.verdict = verdict
  }
}

/** The frames that a DEALER sends to the handler (zap.md 2.1). */
export function encodeZapRequest(request: ZapRequest): Uint8Array[] {
  const { domain, address, identity, mechanism, credentials } = request
  const head = [NO_BYTES, utf8(VERSION), utf8(REQUEST_ID)]
  return [...head, domain, utf8(address), identity, utf8(mechanism), ...credentials]
}

/** Reads the frames that a DEALER gets from the handler (zap.md 2.2). */
export function decodeZapReply(frames: readonly Uint8Array[]): ZapVerdict {
  const [delimiter, version, id, status] = frames.slice(0, 4).map(fromUtf8)
  if (frames.length !== 7 || delimiter !== '') return 'MALFORMED_REPLY'
  if (version !== VERSION) return 'BAD_VERSION'
  if (id !== REQUEST_ID) return 'BAD_REQUEST_ID'
  if (status !== '200' && status !== '300' && status !== '400' && status !== '500') {
    return 'INVALID_STATUS_CODE'
  }
  try {
    decodeMetadata(frames[6] as Uint8Array)
    return status
  } catch {
    return 'INVALID_METADATA'
  }
}

/** Holds the handshake of another mechanism until decide() is called (zap.md 2.3). */
export class ZapMechanism implements Mechanism {
  readonly name: string
  readonly seal?: Seal
  readonly #inner: Mechanism
  readonly #credentials: () => readonly Uint8Array[] | undefined
  #state: 'reading' | 'due' | 'asked' | ZapVerdict = 'reading'

  /**
   * @param credentials returns what the inner mechanism has learnt about the peer, or undefined if
   *   it needs more commands.
   */
  constructor(inner: Mechanism, credentials: () => readonly Uint8Array[] | undefined) {
    this.name = inner.name
    if (inner.seal !== undefined) this.seal = inner.seal
    this.#inner = inner
    this.#credentials = credentials
  }

  get peer(): Metadata | undefined {
    return this.#state === '200' ? this.#inner.peer : undefined
  }

  handleCommand(command: Command): void {
    // With NULL, the peer sends its READY without waiting for ours.
    const isExpected = this.name === 'NULL' && this.#inner.peer === undefined
    if (this.#state !== 'reading' && this.#state !== '200' && !isExpected) {
      throw new WireError(
        'zap.md 2.3',
        'the peer went on before it was authenticated',
        'unexpected-command',
      )
    }
    this.#inner.handleCommand(command)
  }

  pollCommand(): Uint8Array | undefined {
    if (this.#state === 'reading' && this.#credentials() !== undefined) this.#state = 'due'
    if (this.#state === 'due' || this.#state === 'asked') return undefined
    if (this.#state === 'reading' || this.#state === '200') return this.#inner.pollCommand()
    throw new ZapRefusal(this.#state)
  }

  /** Returns the credentials once, when the handler has to be asked. */
  pollCredentials(): readonly Uint8Array[] | undefined {
    if (this.#state !== 'due') return undefined
    this.#state = 'asked'
    return this.#credentials()
  }

  /**
   * Sets the handler's verdict. Poll the connection afterwards, so that the handshake continues
   * (zmtp.md 4.11).
   */
  decide(verdict: ZapVerdict): void {
    this.#state = verdict
  }
}

/**
 * Whether a socket asks the handler (zap.md 2.5).
 * @returns `optional` if the peer is accepted when there is no handler.
 */
export function zapUse(
  mechanism: string,
  { hasDomain, enforcesDomain }: { readonly hasDomain: boolean; readonly enforcesDomain: boolean },
): 'none' | 'optional' | 'required' {
  if (mechanism === 'PLAIN') return 'required'
  if (hasDomain) return enforcesDomain ? 'required' : 'optional'
  return mechanism === 'CURVE' && !enforcesDomain ? 'optional' : 'none'
}
