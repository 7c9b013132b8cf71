// The errors of sockets. Programs for ZeroMQ compare their codes and messages, so both are those of
// the package `zeromq`.

/** The message of each code, and its number on Linux. */
const FAILURES = {
  EACCES: [13, 'Permission denied'],
  EADDRINUSE: [98, 'Address already in use'],
  EADDRNOTAVAIL: [99, 'Cannot assign requested address'],
  EAGAIN: [11, 'Operation was not possible or timed out'],
  EBADF: [9, 'Socket is closed'],
  EBUSY: [16, 'Socket is blocked by a bind or unbind operation'],
  EFAULT: [14, 'Bad address'],
  EFSM: [156_384_763, 'Operation cannot be accomplished in current state'],
  EHOSTUNREACH: [113, 'Host unreachable'],
  EINVAL: [22, 'Invalid argument'],
  EMFILE: [24, 'Too many open file descriptors'],
  ENAMETOOLONG: [36, 'File name too long'],
  ENODEV: [19, 'No such device'],
  ENOENT: [2, 'No such endpoint'],
  ENOTSUP: [95, 'Operation not supported'],
  EPIPE: [32, 'Broken pipe'],
  EPROTONOSUPPORT: [93, 'Protocol not supported'],
  ETIMEDOUT: [110, 'Connection timed out'],
} as const

export type SocketErrorCode = keyof typeof FAILURES

export function isSocketErrorCode(code: unknown): code is SocketErrorCode {
  return typeof code === 'string' && Object.hasOwn(FAILURES, code)
}

/** A call of a socket has failed. */
export class SocketError extends Error {
  readonly code: SocketErrorCode
  readonly errno: number
  /** The address of the call, if it had one. */
  declare address?: string

  constructor(code: SocketErrorCode, message: string = FAILURES[code][1]) {
    super(message)
    this.code = code
    this.errno = FAILURES[code][0]
  }
}
