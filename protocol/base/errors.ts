// Errors of peers. src/errors.ts has the errors for mistakes of the caller and problems of the
// machine; assert() reports our own mistakes.

/**
 * The other side broke the protocol. A node handles this error itself: it drops the datagram or the
 * connection and counts it in `diagnostics().counters`. Only the codecs of `lyre/protocol` throw
 * it.
 */
export class WireError extends Error {
  override readonly name = 'WireError'
  /** The broken rule, as page and number: `zre.md 2.3`. */
  readonly rule: string

  /**
   * @param rule page and number of the rule.
   * @param message what is wrong; it must not contain application data.
   */
  constructor(rule: string, message: string) {
    super(`${message} (${rule})`)
    this.rule = rule
  }
}

/**
 * Encrypted data was modified or reordered in transit. The peer is not to blame, because anybody on
 * the path can cause this.
 */
export class TamperError extends WireError {}

/** The handshake has failed, because the two sides have different keys. */
export class KeyMismatchError extends WireError {}
