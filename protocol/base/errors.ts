// Errors of peers. src/errors.ts has the errors for mistakes of the caller and problems of the
// machine; assert() reports our own mistakes.

/** The kinds of a WireError that some caller handles in a way of its own. */
export type WireErrorCode =
  /** A datagram is no ZRE beacon of any version. */
  | 'not-a-beacon'
  /** The other side speaks ZMTP 1 or 2. */
  | 'old-zmtp'
  /** It wants another security mechanism. */
  | 'other-mechanism'
  /** It has sent something that the handshake does not allow at this point. */
  | 'unexpected-command'
  /** Its READY is malformed, or has a socket type or an identity that we cannot accept. */
  | 'invalid-metadata'
  /** Its HELLO of the mechanism PLAIN is malformed. */
  | 'malformed-hello'
  | 'handshake-timeout'
  /** It has ended the handshake with an ERROR. */
  | 'peer-refused'
  | 'frame-too-large'

/**
 * The other side broke the protocol. A node handles this error itself: it drops the datagram or the
 * connection and counts it in `diagnostics().counters`. Only the codecs of `lyre/protocol` throw
 * it.
 */
export class WireError extends Error {
  override readonly name = 'WireError'
  /** The broken rule, as page and number: `zre.md 2.3`. It is for people; programs use `code`. */
  readonly rule: string
  /** Missing for most errors. Later versions may add codes. */
  declare readonly code?: WireErrorCode

  /**
   * @param rule page and number of the rule.
   * @param message what is wrong; it must not contain application data.
   */
  constructor(rule: string, message: string, code?: WireErrorCode) {
    super(`${message} (${rule})`)
    this.rule = rule
    if (code !== undefined) this.code = code
  }
}

/**
 * Encrypted data was modified or reordered in transit. The peer is not to blame, because anybody on
 * the path can cause this.
 */
export class TamperError extends WireError {}

/** The handshake has failed, because the two sides have different keys. */
export class KeyMismatchError extends WireError {}
