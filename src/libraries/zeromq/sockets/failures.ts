// Turns failures of handshakes and of the system into the events and errors that programs for
// ZeroMQ know.

import type { WireError, WireErrorCode } from '../../../../protocol/base/errors.ts'
import { ZapRefusal } from '../../../../protocol/security/zap.ts'
import { isSocketErrorCode, SocketError } from '../../../../protocol/sockets/errors.ts'
import { Refusal } from '../../../../protocol/zmtp/refusal.ts'
import type { AuthError, Event, ProtoError } from './events.ts'

/** The suffix of the `ERR_ZMTP_` error code for each kind of WireError that has its own. */
const PROTOCOL_CODES = new Map<WireErrorCode | undefined, string>([
  ['other-mechanism', 'MECHANISM_MISMATCH'],
  ['unexpected-command', 'UNEXPECTED_COMMAND'],
  ['invalid-metadata', 'INVALID_METADATA'],
  ['malformed-hello', 'MALFORMED_COMMAND_HELLO'],
])

export function failedHandshake(cause: WireError, address: string): Event {
  const verdict = cause instanceof ZapRefusal ? cause.verdict : undefined
  const status = verdict ?? (cause instanceof Refusal ? cause.reason : undefined)
  if (status === '300' || status === '400' || status === '500') {
    const error = new Error('Authentication failure', { cause }) as AuthError
    error.status = Number(status) as AuthError['status']
    return { type: 'handshake:error:auth', address, error }
  }
  if (verdict === 'NO_HANDLER' || cause.code === 'handshake-timeout') {
    const error = new SocketError(verdict === undefined ? 'ETIMEDOUT' : 'EFAULT')
    return { type: 'handshake:error:other', address, error: Object.assign(error, { cause }) }
  }
  const error = new Error(`${verdict ? 'ZAP' : 'ZMTP'} protocol error`, { cause }) as ProtoError
  const otherCode = cause.rule.startsWith('curve') ? 'CRYPTOGRAPHIC' : 'UNSPECIFIED'
  error.code = verdict
    ? `ERR_ZAP_${verdict}`
    : `ERR_ZMTP_${PROTOCOL_CODES.get(cause.code) ?? otherCode}`
  return { type: 'handshake:error:protocol', address, error }
}

/** The stream has ended during the handshake. */
export function brokenHandshake(address: string): Event {
  return { type: 'handshake:error:other', address, error: new SocketError('EPIPE') }
}

/** Converts a system error to a SocketError, using its `code` or the `code` of its cause. */
export function socketErrorOf(failure: unknown): SocketError {
  if (failure instanceof SocketError) return failure
  const { code, cause } = failure as { code?: unknown; cause?: { code?: unknown } }
  const error = new SocketError([code, cause?.code].find(isSocketErrorCode) ?? 'EINVAL')
  return Object.assign(error, { cause: failure })
}
