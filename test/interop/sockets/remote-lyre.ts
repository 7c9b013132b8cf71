/**
 * Operates sockets of the built entry in its argument for a test, on any runtime. remote-proxy.ts
 * describes the commands.
 */

import { createInterface } from 'node:readline'
import type * as Zeromq from 'lyre/zeromq'
import type { Command, Options, SocketType } from './remote.ts'

const zeromq: typeof Zeromq = await import(process.argv[2] ?? '')
const CLASSES = {
  REQ: zeromq.Request,
  REP: zeromq.Reply,
  DEALER: zeromq.Dealer,
  ROUTER: zeromq.Router,
  PUB: zeromq.Publisher,
  SUB: zeromq.Subscriber,
  XPUB: zeromq.XPublisher,
  XSUB: zeromq.XSubscriber,
  PUSH: zeromq.Push,
  PULL: zeromq.Pull,
  PAIR: zeromq.Pair,
  STREAM: zeromq.Stream,
}
const EVENTS = ['disconnect', 'connect:retry', 'handshake', 'handshake:error:auth'] as const

const sockets = new Map<number, Zeromq.Socket>()
/** Each ends a proxy. */
const terminators: (() => Promise<void>)[] = []
let context = new zeromq.Context()

function tell(line: object): void {
  process.stdout.write(`${JSON.stringify(line)}\n`)
}

function socketOf<Type extends Zeromq.Socket>(number: number): Type {
  return sockets.get(number) as Type
}

const VERBS = {
  open(number: number, type: SocketType, options: Options): void {
    const socket = new CLASSES[type]({ context, ...options })
    for (const event of EVENTS) socket.events.on(event, () => tell({ socket: number, event }))
    sockets.set(number, socket)
  },
  async bind(number: number, address: string): Promise<string | null> {
    await socketOf(number).bind(address)
    return socketOf(number).lastEndpoint
  },
  connect(number: number, address: string): void {
    socketOf(number).connect(address)
  },
  subscribe(number: number, topic: string): void {
    socketOf<Zeromq.Subscriber>(number).subscribe(topic)
  },
  unsubscribe(number: number, topic: string): void {
    socketOf<Zeromq.Subscriber>(number).unsubscribe(topic)
  },
  send(number: number, frames: readonly string[]): Promise<void> {
    return socketOf<Zeromq.Dealer>(number).send(frames.map((frame) => Buffer.from(frame, 'base64')))
  },
  async receive(number: number): Promise<string[]> {
    const frames = await socketOf<Zeromq.Dealer>(number).receive()
    return frames.map((frame) => frame.toString('base64'))
  },
  proxy(front: number, back: number): void {
    const proxy = new zeromq.Proxy(socketOf(front), socketOf(back))
    const running = proxy.run()
    terminators.push(() => {
      proxy.terminate()
      return running
    })
  },
  close(number: number): void {
    socketOf(number).close()
    sockets.delete(number)
  },
  async reset(): Promise<void> {
    for (const terminate of terminators.splice(0)) await terminate()
    for (const number of sockets.keys()) VERBS.close(number)
    context = new zeromq.Context()
  },
}

async function execute({ id, verb, socket, args }: Command): Promise<void> {
  try {
    tell({ id, result: await Reflect.apply(VERBS[verb], undefined, [socket, ...args]) })
  } catch (error) {
    tell({ id, error: String(error) })
  }
}

createInterface({ input: process.stdin })
  .on('line', (line) => execute(JSON.parse(line)))
  .on('close', () => process.exit())
