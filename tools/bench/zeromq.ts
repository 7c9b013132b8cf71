/**
 * zeromq.js 6, the binding of libzmq for Node.js. A Dealer sends to a Router, each message a header
 * of 8 bytes and the content. Each `send` is awaited and messages are read with `for await`, as its
 * documentation says. High-water marks have their defaults, without which the memory of a sender
 * could grow without end.
 */

import { type Contender, type End, type Hear, rivals, serve } from './contender.ts'

/** The parts of the package that we use. It is not installed with the project. */
interface Socket extends AsyncIterable<readonly Buffer[]> {
  readonly lastEndpoint: string | null
  bind(address: string): Promise<void>
  connect(address: string): void
  close(): void
  receive(): Promise<unknown>
  send(frames: readonly Uint8Array[]): Promise<void>
}
interface Zeromq {
  readonly Dealer: new () => Socket
  readonly Router: new () => Socket
}

const { Dealer, Router } = rivals('zeromq') as Zeromq
const header = Buffer.alloc(8)

async function listen(hear: Hear, index: number): Promise<End> {
  const router = new Router()
  await router.bind('tcp://127.0.0.1:*')
  let caller: Buffer | undefined
  async function read(): Promise<void> {
    for await (const [from, , content] of router) {
      caller = from
      hear(content as Buffer, index)
    }
  }
  void read()
  return {
    address: router.lastEndpoint ?? '',
    send: (content) => (caller === undefined ? undefined : router.send([caller, header, content])),
  }
}

async function call(address: string, hear: Hear, index: number): Promise<End> {
  const dealer = new Dealer()
  dealer.connect(address)
  async function read(): Promise<void> {
    for await (const [, content] of dealer) hear(content as Buffer, index)
  }
  void read()
  return { address: '', send: (content) => dealer.send([header, content]) }
}

async function visit(): Promise<void> {
  const router = new Router()
  const dealer = new Dealer()
  await router.bind('tcp://127.0.0.1:*')
  dealer.connect(router.lastEndpoint ?? '')
  await Promise.all([dealer.send([header]), router.receive()])
  dealer.close()
  router.close()
}

const contender: Contender = {
  visit,
  listen: ({ count }, hear) =>
    Promise.all(Array.from({ length: count }, (_, index) => listen(hear, index))),
  call: ({ count, addresses: [address = ''] }, hear) =>
    Promise.all(Array.from({ length: count }, (_, index) => call(address, hear, index))),
}

await serve(contender)
