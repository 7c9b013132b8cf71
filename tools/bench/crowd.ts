/**
 * A thousand nodes in one process, each with its own inbox, built only from the codecs of Lyre.
 * They say HELLO, wait for that of the measured node, answer its PINGs, and send a beacon once a
 * second, spread evenly. Whole nodes would also connect to each other, with half a million
 * connections. For the limit, there are also peers with two plain connections.
 */

import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { encodeBeacon } from '../../protocol/discovery/beacon.ts'
import {
  NullMechanism,
  type SocketType,
  ZMTP_LIMITS,
  ZmtpConnection,
} from '../../protocol/zmtp/zmtp.ts'
import { decodeZre, encodeIdentity, encodeZre, type ZreCommand } from '../../protocol/zre/zre.ts'
import { fail, obey, tell } from './contender.ts'

/** The task of a crowd. */
export interface CrowdTask {
  readonly role: 'nodes' | 'bare'
  /** UDP port of the beacons. */
  readonly port: number
  /** The node to enter, with its uuid and endpoint. */
  readonly address: string
}

/**
 * How many members enter at the same time. The node limits this, and has more work than the crowd.
 */
const ENTERING_MAX = 40
const BEACON_MS = 1_000
const BEACON_TICK_MS = 5

const task: CrowdTask = JSON.parse(process.argv[2] ?? '{}')
process.on('uncaughtException', fail)
const [, endpoint = ''] = task.address.split(' ')
const nodePort = Number(new URL(endpoint).port)

/** One end of a ZMTP connection over a socket. */
class Link {
  readonly #socket: Socket
  readonly #zmtp: ZmtpConnection

  constructor(
    socket: Socket,
    {
      type,
      uuid,
      ready,
      hear,
    }: {
      readonly type: SocketType
      readonly uuid: string
      readonly ready?: () => void
      readonly hear?: (command: ZreCommand['type'] | 'unknown') => void
    },
  ) {
    const mechanism = new NullMechanism({
      socketType: type,
      identity: encodeIdentity(uuid),
    })
    this.#socket = socket
    this.#zmtp = new ZmtpConnection(
      { socketType: type, mechanism, limits: ZMTP_LIMITS },
      performance.now(),
    )

    socket.on('error', fail)
    socket.on('close', () => fail('the node closed a connection'))
    socket.on('data', (bytes: Buffer) => {
      const now = performance.now()
      this.#zmtp.handleBytes(bytes, now)
      for (;;) {
        const event = this.#zmtp.pollEvent(now)
        if (event === undefined) break
        if (event.type === 'closed') fail(event.error)
        if (event.type === 'ready') ready?.()
        if (event.type === 'message') hear?.(decodeZre(event.frames).type)
      }
      this.#flush()
    })

    this.#flush()
  }

  tell(command: ZreCommand, sequence: number): void {
    this.#zmtp.send(encodeZre(command, sequence))
    this.#flush()
  }

  #flush(): void {
    for (let bytes = this.#zmtp.pollOutput(); bytes; bytes = this.#zmtp.pollOutput()) {
      this.#socket.write(bytes)
    }
  }
}

/**
 * A node of the crowd. Resolves to its beacon once it has received the HELLO of the measured node.
 */
async function enter(index: number): Promise<Uint8Array> {
  const uuid = index.toString(16).padStart(32, '0')
  const server = createServer({ noDelay: true }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo

  let sequence = 0
  const hello: ZreCommand = {
    type: 'hello',
    endpoint: `tcp://127.0.0.1:${port}`,
    groups: [],
    status: 0,
    name: `member ${index}`,
    headers: {},
  }

  await new Promise<void>((resolve) => {
    const mailbox = new Link(dial(), {
      type: 'DEALER',
      uuid,
      ready: () => mailbox.tell(hello, ++sequence),
    })
    const hear = (type: string) => {
      if (type === 'hello') resolve()
      else if (type === 'ping') mailbox.tell({ type: 'ping-ok' }, ++sequence)
    }
    server.on('connection', (socket) => new Link(socket, { type: 'ROUTER', uuid, hear }))
  })

  return encodeBeacon({ uuid, port })
}

function dial(): Socket {
  return connect({ host: '127.0.0.1', port: nodePort, noDelay: true })
}

/** Sends beacons of all members once a second, at different times. */
async function beacon(members: readonly Uint8Array[]): Promise<void> {
  const socket = createSocket('udp4')
  socket.bind(0, '127.0.0.1')
  await once(socket, 'listening')
  socket.setBroadcast(true)
  let at = performance.now()
  let due = 0
  let next = 0
  setInterval(() => {
    const now = performance.now()
    due += ((now - at) / BEACON_MS) * members.length
    at = now
    for (; due >= 1; due--) {
      const datagram = members[next++ % members.length]
      if (datagram !== undefined) socket.send(datagram, task.port, '127.255.255.255')
    }
  }, BEACON_TICK_MS)
}

/** Opens a connection, and accepts another one back. */
async function connectTwice(server: Server): Promise<void> {
  const { port } = server.address() as AddressInfo
  const socket = dial()
  socket.write(String(port))
  socket.on('data', () => {})
  await once(socket, 'connect')
}

async function main(): Promise<void> {
  const members: Uint8Array[] = []
  let index = 0

  const server = createServer({ noDelay: true }, (socket) => socket.on('data', () => {}))
  server.listen({ host: '127.0.0.1', port: 0, backlog: 1_024 })
  await once(server, 'listening')

  /** Adds members one after another. Several of these run at the same time. */
  async function bring(until: number): Promise<void> {
    while (index < until) {
      const place = index++
      if (task.role === 'bare') await connectTwice(server)
      else members.push(await enter(place + 1))
    }
  }

  obey({
    enter: async (count) => {
      const until = index + count
      await Promise.all(Array.from({ length: ENTERING_MAX }, () => bring(until)))
      tell('entered')
    },
    beacon: () => void beacon(members),
  })
  tell('ready')
}

await main()
