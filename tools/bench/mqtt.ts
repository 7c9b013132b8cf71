/**
 * mqtt.js with the broker aedes in its own process. Callers publish at QoS 0 to a topic of the
 * listeners, and the other way round on another topic. Each `publishAsync` is awaited, because
 * nothing else shows how much waits.
 */

import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { pathToFileURL } from 'node:url'
import { addBallast, age } from './aging.ts'
import { type Contender, type End, type Hear, obey, rivals, serve, tell } from './contender.ts'

/** The parts of the packages that we use. They are not installed with the project. */
interface Client {
  on(event: 'message', handler: (topic: string, payload: Buffer) => void): void
  endAsync(): Promise<void>
  subscribeAsync(topic: string): Promise<unknown>
  publishAsync(topic: string, payload: Uint8Array): Promise<unknown>
}
interface Mqtt {
  connectAsync(url: string): Promise<Client>
}
interface AedesModule {
  readonly Aedes: { createBroker(): Promise<{ handle(socket: Socket): void }> }
}

const THERE = 'bench/there'
const BACK = 'bench/back'

async function visit(url: string): Promise<void> {
  const client = await (rivals('mqtt') as Mqtt).connectAsync(url)
  await client.endAsync()
}

async function serveBroker(): Promise<void> {
  const { Aedes }: AedesModule = await import(pathToFileURL(rivals.resolve('aedes')).href)
  const broker = await Aedes.createBroker()
  const server = createServer({ noDelay: true }, (socket) => broker.handle(socket))
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')

  const url = `mqtt://127.0.0.1:${(server.address() as AddressInfo).port}`
  addBallast()
  await age(() => visit(url))
  obey({})
  tell('ready', { addresses: [url] })
}

async function open(
  url: string,
  index: number,
  hear: Hear,
  topics: { readonly from: string; readonly to: string },
): Promise<End> {
  const { connectAsync } = rivals('mqtt') as Mqtt
  const client = await connectAsync(url)
  client.on('message', (_topic, payload) => hear(payload, index))
  await client.subscribeAsync(topics.from)
  return { address: url, send: (content) => client.publishAsync(topics.to, content) }
}

const contender: Contender = {
  visit: ({ broker }) => visit(broker),
  listen: ({ count, broker }, hear) =>
    Promise.all(
      Array.from({ length: count }, (_, index) =>
        open(broker, index, hear, { from: THERE, to: BACK }),
      ),
    ),
  call: ({ count, broker }, hear) =>
    Promise.all(
      Array.from({ length: count }, (_, index) =>
        open(broker, index, hear, { from: BACK, to: THERE }),
      ),
    ),
}

if (process.argv[2] === 'broker') await serveBroker()
else await serve(contender)
