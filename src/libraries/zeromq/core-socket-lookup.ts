// Finds the CoreSocket behind a Socket. Other classes of the entry need it, and programs must not
// see it.

import { SocketError } from '../../../protocol/sockets/errors.ts'
import type { CoreSocket } from './sockets/core-socket.ts'

/**
 * The key of a Socket's CoreSocket. A symbol property, because a WeakMap would cost a lookup for
 * each message.
 */
const CORE = Symbol('core')

export function setCore(socket: object, core: CoreSocket): void {
  Object.defineProperty(socket, CORE, { value: core })
}

/** @throws SocketError if this is no socket. */
export function coreOf(socket: object): CoreSocket {
  const core = (socket as { readonly [CORE]?: CoreSocket })[CORE]
  if (core === undefined) throw new SocketError('EINVAL')
  return core
}
