/** A relay on loopback that breaks each connection after a random number of bytes. */

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import type { Random } from '../fuzz/random.ts'

/** A third of the cuts are within the handshake or the first messages. */
const EARLY_BYTES = 500
const LATE_BYTES = 200_000

export interface Relay {
  readonly address: string
  readonly cutCount: number
  close(): void
}

export async function startRelay(port: number, random: Random): Promise<Relay> {
  const open = new Set<Socket>()
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ port, host: '127.0.0.1', noDelay: true })
    let leftBytes = 1 + random.below(random.once(3) ? EARLY_BYTES : LATE_BYTES)

    const pass = (from: Socket, to: Socket): void => {
      open.add(from)
      from.on('error', () => {})
      from.on('close', () => {
        open.delete(from)
        to.destroy()
      })
      from.on('drain', () => to.resume())

      from.on('data', (bytes: Buffer) => {
        if (leftBytes <= 0) return
        if (!to.write(bytes.subarray(0, leftBytes))) from.pause()
        leftBytes -= bytes.length
        if (leftBytes > 0) return

        relay.cutCount++
        if (random.once(2) && !from.writableEnded) from.resetAndDestroy()
        else from.destroy()
      })
    }

    pass(near, far)
    pass(far, near)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')

  const relay = {
    address: `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`,
    cutCount: 0,
    close(): void {
      server.close()
      for (const socket of open) socket.destroy()
    },
  }
  return relay
}
