// The errors of node:net, with the fields and the words that Node.js gives them on Linux.

import { inspect } from 'node:util'

const SYSTEM_ERRORS = {
  EADDRINUSE: { errno: -98, text: 'address already in use' },
  EADDRNOTAVAIL: { errno: -99, text: 'address not available' },
  EALREADY: { errno: -114, text: 'connection already in progress' },
  ECANCELED: { errno: -125, text: 'operation canceled' },
  ECONNREFUSED: { errno: -111, text: 'connection refused' },
  ECONNRESET: { errno: -104, text: 'connection reset by peer' },
  EHOSTUNREACH: { errno: -113, text: 'host is unreachable' },
  EISCONN: { errno: -106, text: 'socket is already connected' },
  EMFILE: { errno: -24, text: 'too many open files' },
  EPIPE: { errno: -32, text: 'broken pipe' },
  ETIMEDOUT: { errno: -110, text: 'connection timed out' },
} as const

export type SystemCode = keyof typeof SYSTEM_ERRORS

const PORT_MAX = 65_535
const BYTE_MAX = 255
const TIMEOUT_MS_MAX = 2 ** 31 - 1

/** @param at the other end of `connect`, or the place of `listen`. */
export function systemError(
  syscall: 'connect' | 'listen' | 'read' | 'write',
  code: SystemCode,
  at?: { readonly address: string; readonly port: number },
): Error {
  const { errno, text } = SYSTEM_ERRORS[code]
  const why = syscall === 'listen' ? `: ${text}` : ''
  const place = at === undefined ? '' : ` ${at.address}:${at.port}`
  return Object.assign(new Error(`${syscall} ${code}${why}${place}`), { errno, code, syscall }, at)
}

export function nodeError(code: string, message: string, Kind: ErrorConstructor = Error): Error {
  return Object.assign(new Kind(message), { code })
}

/** @throws RangeError unless it is a port, as a number or a string. */
export function checkPort(given: unknown): number {
  const isText = typeof given === 'string' && given.trim() !== ''
  const port = typeof given === 'number' || isText ? Number(given) : Number.NaN
  if (Number.isInteger(port) && port >= 0 && port <= PORT_MAX) return port

  const message = `Port should be >= 0 and < 65536. Received ${String(given)}.`
  throw nodeError('ERR_SOCKET_BAD_PORT', message, RangeError)
}

/**
 * @returns the time of a timer for the arguments of setTimeout().
 * @throws TypeError or RangeError if Node.js refuses them.
 */
export function checkTimeout(ms: unknown, listener: unknown): number {
  if (typeof ms !== 'number') throw wrongType('msecs', 'number', ms)
  if (ms < 0 || !Number.isFinite(ms)) throw outOfRange('msecs', 'a non-negative finite number', ms)
  if (listener !== undefined && typeof listener !== 'function')
    throw wrongType('callback', 'function', listener)
  return Math.min(ms, TIMEOUT_MS_MAX)
}

/** @throws TypeError or RangeError unless it is a byte. */
export function checkTypeOfService(given: unknown): number {
  if (typeof given !== 'number' || Number.isNaN(given)) throw wrongType('tos', 'number', given)
  if (Number.isInteger(given) && given >= 0 && given <= BYTE_MAX) return given
  throw outOfRange('tos', `an integer >= 0 && <= ${BYTE_MAX}`, given)
}

function wrongType(name: string, type: string, given: unknown): Error {
  const message = `The "${name}" argument must be of type ${type}. Received ${inspect(given)}`
  return nodeError('ERR_INVALID_ARG_TYPE', message, TypeError)
}

function outOfRange(name: string, range: string, given: number): Error {
  const message = `The value of "${name}" is out of range. It must be ${range}. Received ${given}`
  return nodeError('ERR_OUT_OF_RANGE', message, RangeError)
}
