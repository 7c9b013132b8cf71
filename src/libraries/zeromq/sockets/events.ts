// What a socket reports about its connections.

/** A failure of the system. */
export interface ErrnoError extends Error {
  code: string
  errno: number
}

/** Our ZAP handler has refused the peer, or the peer's ZAP handler has refused us. */
export interface AuthError extends Error {
  status: 300 | 400 | 500
}

/** The peer or a ZAP handler has broken its protocol. `cause` says how. */
export interface ProtoError extends Error {
  code: `ERR_ZMTP_${string}` | `ERR_ZAP_${string}`
}

/**
 * An event of `socket.events`. `inproc` reports only `end`. Lyre never reports `accept:error`,
 * `close:error` or `unknown`.
 */
export type Event =
  | { type: 'accept'; address: string }
  | { type: 'accept:error'; address: string; error: ErrnoError }
  | { type: 'bind'; address: string }
  | { type: 'bind:error'; address: string; error: ErrnoError }
  | { type: 'connect'; address: string }
  | { type: 'connect:delay'; address: string }
  | { type: 'connect:retry'; address: string; interval: number }
  | { type: 'close'; address: string }
  | { type: 'close:error'; address: string; error: ErrnoError }
  | { type: 'disconnect'; address: string }
  | { type: 'end' }
  | { type: 'handshake'; address: string }
  | { type: 'handshake:error:protocol'; address: string; error: ProtoError }
  | { type: 'handshake:error:auth'; address: string; error: AuthError }
  | { type: 'handshake:error:other'; address: string; error: ErrnoError }
  | { type: 'unknown' }
