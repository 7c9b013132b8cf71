/** Finds the programs of brokers, and their ports on loopback. */

import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

const BROKER_START_MS = 20_000

/** Finds a broker on the PATH, or in /usr/sbin, where Debian has both. */
export function findBroker(
  name: string,
  flag: string,
): { file: string; version: string } | undefined {
  for (const file of [name, `/usr/sbin/${name}`]) {
    const { stdout } = spawnSync(file, [flag], { encoding: 'utf8' })
    const [version] = /\d+\.\d+\.\d+/.exec(stdout ?? '') ?? []
    if (version !== undefined) return { file, version }
  }
  return undefined
}

/** A TCP port that nothing listens at. */
export async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return port
}

/** @throws Error if the port accepts no connection in time. */
export async function untilListening(port: number): Promise<void> {
  const lateAt = performance.now() + BROKER_START_MS
  while (performance.now() < lateAt) {
    const socket = connect(port, '127.0.0.1')
    try {
      await once(socket, 'connect')
      return
    } catch {
      await sleep(10)
    } finally {
      socket.destroy()
    }
  }
  throw new Error(`the broker does not listen at port ${port}`)
}
