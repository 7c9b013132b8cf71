// The error by which either side refuses a handshake.
// Spec: zmtp.md 4.6 and 4.9.

import { WireError, type WireErrorCode } from '../base/errors.ts'

/**
 * An ERROR ends the handshake: one that has arrived, or one that a mechanism wants to send.
 */
export class Refusal extends WireError {
  /** The text of the ERROR. If it is undefined, the connection closes without one. */
  readonly reason: string | undefined

  constructor(rule: string, message: string, reason: string | undefined, code?: WireErrorCode) {
    super(rule, message, code)
    this.reason = reason
  }
}
