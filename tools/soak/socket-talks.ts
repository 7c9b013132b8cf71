/**
 * Honest sockets in each pattern: one that is bound for the whole soak, and clients that come and
 * go.
 */

import type { AnySocketType } from '../../protocol/zmtp/mechanism.ts'
import * as zmq from '../../src/libraries/zeromq/index.ts'
import type { Random } from '../fuzz/random.ts'

const LARGE_BYTES = 150_000
/** A client dials again quickly, and gives up on a lost message quickly. */
const CLIENT = { linger: 0, reconnectInterval: 2 }
const SENDER = { sendHighWaterMark: 50, sendTimeout: 100 }
const RECEIVER = { receiveTimeout: 100 }
const SERVER = { linger: 0, heartbeatInterval: 50, heartbeatTimeout: 60_000 }

/** Numbers the messages of one sender, and checks them where they arrive. */
export class Ledger {
  /** The messages of honest peers that have arrived. */
  count = 0
  readonly faults: string[] = []
  readonly #random: Random
  #number = 0

  constructor(random: Random) {
    this.#random = random
  }

  /** A head, and a body whose bytes all depend on the number. */
  write(sender: number): [string, Buffer] {
    const number = ++this.#number
    const bytes = this.#random.below(this.#random.once(500) ? LARGE_BYTES : 200)
    return [`honest ${sender} ${number} ${bytes}`, Buffer.alloc(bytes, number)]
  }

  /** @param last the number of the last message of each sender at this receiver. */
  read(frames: readonly Buffer[], last: Map<number, number>): void {
    const [head, body] = frames.slice(-2)
    if (!head?.subarray(0, 7).equals(Buffer.from('honest '))) return
    const [, sender = 0, number = 0, bytes = 0] = String(head).split(' ').map(Number)
    const before = last.get(sender) ?? 0
    if (number <= before) this.faults.push(`message ${number} came after ${before}`)
    if (!body?.equals(Buffer.alloc(bytes, number)))
      this.faults.push(`message ${number} has changed`)
    last.set(sender, number)
    this.count++
  }
}

export interface Talk {
  readonly name: string
  /** The type that bad peers claim. */
  readonly partner: AnySocketType
  readonly server: zmq.Socket
  /** Runs until the server is closed. */
  serve(ledger: Ledger): Promise<void>
  /**
   * Creates a client.
   * @returns it, and a function that sends or receives once.
   */
  join(ledger: Ledger, number: number): [zmq.Socket, () => Promise<void>]
}

/**
 * Only clients check the order. A server has a pipe for each connection, and may read the rest of a
 * broken one later.
 */
export function createTalks(): Talk[] {
  return [pipeline(), routing('NULL'), routing('CURVE'), requests(), publishing()]
}

function pipeline(): Talk {
  const server = new zmq.Push({ ...SERVER, sendHighWaterMark: 50 })
  return {
    name: 'push and pull',
    partner: 'PULL',
    server,
    serve: (ledger) => feed(server, ledger),
    join: (ledger) => listen(new zmq.Pull({ ...CLIENT, ...RECEIVER }), ledger),
  }
}

function publishing(): Talk {
  const server = new zmq.Publisher({ ...SERVER, sendHighWaterMark: 50 })
  return {
    name: 'publish and subscribe',
    partner: 'SUB',
    server,
    serve: (ledger) => feed(server, ledger),
    join(ledger) {
      const client = new zmq.Subscriber({ ...CLIENT, ...RECEIVER })
      client.subscribe('honest')
      return listen(client, ledger)
    },
  }
}

function routing(mechanism: 'NULL' | 'CURVE'): Talk {
  const { publicKey, secretKey } = zmq.curveKeyPair()
  const isCurve = mechanism === 'CURVE'
  const server = new zmq.Router({
    ...SERVER,
    ...(isCurve && { curveServer: true, curveSecretKey: secretKey }),
  })
  const keys = isCurve && {
    curveServerKey: publicKey,
    curveSecretKey: zmq.curveKeyPair().secretKey,
  }

  return {
    name: `dealer and router with ${mechanism}`,
    partner: 'DEALER',
    server,
    serve: () => echo(server),
    join(ledger, number) {
      const client = new zmq.Dealer({ ...CLIENT, ...SENDER, ...RECEIVER, ...keys })
      const last = new Map<number, number>()
      const act = async (): Promise<void> => {
        for (let count = 0; count < 20; count++) await client.send(ledger.write(number))
        do ledger.read(await client.receive(), last)
        while (client.readable)
      }
      return [client, act]
    },
  }
}

function requests(): Talk {
  const server = new zmq.Reply(SERVER)
  return {
    name: 'request and reply',
    partner: 'REQ',
    server,
    serve: () => echo(server),
    join(ledger, number) {
      const client = new zmq.Request({
        ...CLIENT,
        ...SENDER,
        ...RECEIVER,
        relaxed: true,
        correlate: true,
      })

      const last = new Map<number, number>()
      const act = async (): Promise<void> => {
        const request = ledger.write(number)
        await client.send(request)
        const reply = await client.receive()
        if (String(reply[0]) !== request[0]) ledger.faults.push(`${request[0]} got another reply`)
        ledger.read(reply, last)
      }
      return [client, act]
    },
  }
}

function listen(client: zmq.Pull | zmq.Subscriber, ledger: Ledger): ReturnType<Talk['join']> {
  const last = new Map<number, number>()
  return [client, async () => ledger.read(await client.receive(), last)]
}

async function feed(server: zmq.Push | zmq.Publisher, ledger: Ledger): Promise<void> {
  while (!server.closed) await server.send(ledger.write(0)).catch(allowTimeout)
}

async function echo(server: zmq.Router | zmq.Reply): Promise<void> {
  for await (const frames of server) if (!server.closed) await server.send(frames)
}

/** A call also fails this way when its socket is closed. */
export function allowTimeout(error: unknown): void {
  if ((error as { code?: unknown }).code !== 'EAGAIN') throw error
}
