// The proxy of version 5, which works with listeners.

import type { Socket } from './socket.ts'

/**
 * For each supported pair of socket types, how many envelope frames are stripped from messages sent
 * to the `capture` socket.
 */
const ENVELOPE_FRAMES = new Map([
  ['pull push', 0],
  ['push pull', 0],
  ['xpub xsub', 0],
  ['router dealer', 2],
  ['xrep xreq', 2],
])

/**
 * Passes all messages between a `router` and a `dealer`, an `xpub` and an `xsub`, or a `pull` and a
 * `push`, in this order.
 * @param capture also sends each message that `backend` has received.
 */
export function proxy(frontend: Socket, backend: Socket, capture?: Socket): void {
  const skipped = ENVELOPE_FRAMES.get(`${frontend.type} ${backend.type}`)
  // Programs compare this message with that of version 5.
  if (skipped === undefined) throw new Error('wrong socket order to proxy')
  frontend.on('message', (...frames: Buffer[]) => backend.send(frames))
  backend.on('message', (...frames: Buffer[]) => {
    frontend.send(frames)
    capture?.send(frames.slice(skipped))
  })
}
