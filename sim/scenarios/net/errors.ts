// The errors of node:net, with the fields and the words that Node.js gives them on Linux.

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
