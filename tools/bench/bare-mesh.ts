/**
 * The limit for the start of a mesh: plain sockets. Each member dials each other one, and they
 * exchange as many bytes in as many steps as two nodes do: a greeting and a READY in both
 * directions, then a HELLO of the caller.
 */

import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { addBallast, age, visitSockets } from './aging.ts'
import { fail, obey, tell } from './contender.ts'

/** The task of one program. Member N listens at the TCP port `port + N`. */
export interface BareMeshTask {
  /** The number of the first member in this process. */
  readonly first: number
  readonly count: number
  /** The number in all processes. */
  readonly total: number
  readonly port: number
}

const GREETING = Buffer.alloc(64)
const READY = Buffer.alloc(60)
const HELLO = Buffer.alloc(100)

const { first, count, total, port }: BareMeshTask = JSON.parse(process.argv[2] ?? '{}')
const members = Array.from({ length: count }, (_, index) => first + index)
let unfinishedCount = 2 * count * (total - 1)

/** Sends each step when the other side's previous one has arrived. */
function exchange(socket: Socket, own: readonly Buffer[], other: readonly Buffer[]): void {
  let step = 0
  let missingBytes = GREETING.length
  socket.write(GREETING)
  socket.on('data', ({ length }: Buffer) => {
    missingBytes -= length
    while (missingBytes <= 0) {
      const next = own[++step]
      if (next !== undefined) socket.write(next)
      missingBytes += other[step]?.length ?? Number.POSITIVE_INFINITY
    }
    if (step === other.length) finish()
  })
}

function finish(): void {
  if (--unfinishedCount > 0) return
  const { user, system } = process.cpuUsage(from)
  tell('complete', { cpuMs: (user + system) / 1_000 })
}

const CALLER = [GREETING, READY, HELLO]
const LISTENER = [GREETING, READY]
process.on('uncaughtException', fail)
addBallast()
await age(visitSockets)
for (const member of members) {
  const server = createServer({ noDelay: true }, (socket) => exchange(socket, LISTENER, CALLER))
  await once(server.listen(port + member, '127.0.0.1'), 'listening')
}
obey({
  go: () => {
    for (const member of members) {
      for (let other = 0; other < total; other++) {
        if (other === member) continue
        const socket = connect({ host: '127.0.0.1', port: port + other, noDelay: true })
        socket.once('connect', () => exchange(socket, CALLER, LISTENER))
      }
    }
  },
})
const from = process.cpuUsage()
tell('ready')
