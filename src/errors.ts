// The errors that an application can get. Mistakes of peers are WireErrors, which the node handles
// itself.

import { hideSecrets } from './base/secret-redaction.ts'

/**
 * The base class of all Lyre errors. They never contain a key or a token, not even in their
 * `cause`.
 */
export abstract class LyreError extends Error {
  /** The kind of error, for programs. The message may change, but the code does not. */
  abstract readonly code: string
  /**
   * The thing that could not be used: the list of interfaces, an interface that is not up, a subnet
   * that `scan` refuses, a port, or a folder that another process has locked. Later versions may
   * add types.
   */
  declare readonly resource?:
    | { readonly type: 'interfaces' | 'interface' | 'subnet' }
    | { readonly type: 'udp-port' | 'tcp-port'; readonly address: string; readonly port: number }
    | { readonly type: 'locked-folder'; readonly pid?: number }

  constructor(
    message?: string,
    options?: { readonly cause?: unknown; readonly resource?: LyreError['resource'] },
  ) {
    super(message === undefined ? message : hideSecrets(String(message)), options)
    if (options?.resource !== undefined) this.resource = options.resource
    hideSecretsIn(options?.cause)
    hideSecretsIn(options?.resource)
  }
}

/**
 * Redacts a system error, which repeats the failed call's argument in `message`, `stack`, `path`,
 * `dest` or `hostname`.
 */
function hideSecretsIn(cause: unknown): void {
  if (typeof cause !== 'object' || cause === null) return
  for (const name of Object.getOwnPropertyNames(cause)) {
    const value: unknown = Reflect.get(cause, name)
    if (typeof value === 'string') Reflect.set(cause, name, hideSecrets(value))
  }
}

/** An argument or option is wrong, or the call is not possible now. The call changed nothing. */
export class UsageError extends LyreError {
  override readonly name = 'UsageError'
  readonly code = 'ERR_LYRE_USAGE'
}

/** The operating system refused, for example because a port is in use. `cause` is its error. */
export class NetworkError extends LyreError {
  override readonly name = 'NetworkError'
  readonly code = 'ERR_LYRE_NETWORK'
}

/** `timeoutMs` passed, or the node stopped, before the awaited event happened. */
export class TimeoutError extends LyreError {
  override readonly name = 'TimeoutError'
  readonly code = 'ERR_LYRE_TIMEOUT'
}

/**
 * Why two machines did not pair. `wrong-code`: ask for the new code that the other machine shows.
 * `several`: choose one of `names` with the option `from`. `ended`: the other machine closed its
 * pairing. `guesses`: there were ten wrong codes. `failed`: the other machine could not admit this
 * one as a device, or could not become one; the message has its reason.
 */
export type PairingFailure = 'wrong-code' | 'several' | 'ended' | 'guesses' | 'failed'

/** Two machines did not pair. No key was given to a machine that did not know the code. */
export class PairingError extends LyreError {
  override readonly name = 'PairingError'
  readonly code = 'ERR_LYRE_PAIRING'
  readonly reason: PairingFailure
  /** The names of the machines that are pairing, if there are several. */
  readonly names: readonly string[]

  constructor(reason: PairingFailure, message: string, names: readonly string[] = []) {
    super(message)
    this.reason = reason
    this.names = names
  }
}
