/** A port in front of the inbox of a node, so that a test can cut connections to it. */

import { connect, type Socket } from 'node:net'
import type { Test } from 'tap'
import { freePort } from './nodes.ts'
import { serve } from './stranger.ts'

export interface Relay {
  /** The port where the node listens, its `mailboxPort`. */
  readonly mailboxPort: number
  /** The endpoint to which others connect. The node has to `advertise` it. */
  readonly endpoint: string
  /**
   * Closes all forwarded connections.
   * @returns their number.
   */
  cut(): number
  /** Everything that it has forwarded, in both directions. */
  readonly heard: Buffer
}

export async function openRelay(t: Pick<Test, 'teardown'>): Promise<Relay> {
  const mailboxPort = await freePort()
  const sockets = new Set<Socket>()
  const heard: Buffer[] = []

  const port = await serve(t, (socket) => {
    const inside = connect({ host: '127.0.0.1', port: mailboxPort, noDelay: true })
    socket.setNoDelay(true)
    sockets.add(socket)
    inside.on('error', () => socket.destroy())
    inside.on('close', () => socket.destroy())
    socket.on('close', () => {
      sockets.delete(socket)
      inside.destroy()
    })
    for (const side of [socket, inside]) side.on('data', (bytes: Buffer) => heard.push(bytes))
    socket.pipe(inside).pipe(socket)
  })

  return {
    mailboxPort,
    endpoint: `tcp://127.0.0.1:${port}`,
    cut() {
      const { size } = sockets
      for (const socket of sockets) socket.destroy()
      return size
    },
    get heard() {
      return Buffer.concat(heard)
    },
  }
}
