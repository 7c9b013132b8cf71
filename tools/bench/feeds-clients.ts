/**
 * The writer and the reader of each system in `npm run bench -- feeds`. Readers are durable, and
 * confirm each entry.
 */

import { join } from 'node:path'
import { createLyre } from 'lyre'
import { openFeed } from 'lyre/feeds'
import { age, ageProcess } from './aging.ts'
import { fail, rivals } from './contender.ts'

/** Where a system runs: the port of its broker or of its beacons, and a folder for its files. */
export interface Place {
  readonly port: number
  readonly folder: string
}

/** The two ends of a system. */
export interface Client {
  /** Lets connections come and go. */
  age(place: Place): Promise<void>
  /**
   * @returns a function that resolves when the system has accepted an entry. From now on, entries
   *   wait for the reader.
   */
  openWriter(place: Place): Promise<(entry: Uint8Array) => Promise<unknown>>
  /** @returns a function that begins to read. */
  openReader(place: Place, hear: (entry: Uint8Array) => void): Promise<() => Promise<unknown>>
}

/** The parts of the packages that we use. They are not installed with the project. */
interface NatsMessage {
  readonly data: Uint8Array
  ack(): void
}
interface Nats {
  connect(options: { servers: string }): Promise<{ close(): Promise<void> }>
}
interface JetStream {
  jetstreamManager(connection: unknown): Promise<{
    streams: { add(config: object): Promise<unknown> }
    consumers: { add(stream: string, config: object): Promise<unknown> }
  }>
  jetstream(connection: unknown): {
    publish(subject: string, data: Uint8Array): Promise<unknown>
    consumers: {
      get(
        stream: string,
        name: string,
      ): Promise<{
        consume(options: {
          max_messages: number
          callback(message: NatsMessage): void
        }): Promise<unknown>
      }>
    }
  }
}
interface MqttClient {
  readonly stream: { setNoDelay(isOn: boolean): void }
  on(event: 'message', handler: (topic: string, payload: Buffer) => void): void
  once(event: 'connect', handler: () => void): void
  subscribeAsync(topic: string, options: object): Promise<unknown>
  publishAsync(topic: string, payload: Uint8Array, options: object): Promise<unknown>
  endAsync(): Promise<void>
}

const NAME = 'bench'

async function openNode(name: string, { port, folder }: Place) {
  const state = join(folder, name)
  const lyre = createLyre({ name, state, interface: '127.0.0.1', beaconPort: port })
  await lyre.start()
  return openFeed<Uint8Array>(lyre, NAME)
}

const lyre: Client = {
  age: () => ageProcess(createLyre),
  async openWriter(place) {
    const feed = await openNode('writer', place)
    return (entry) => feed.append(entry)
  },
  async openReader(place, hear) {
    const feed = await openNode('reader', place)
    return async () => void feed.read(({ value }) => hear(value)).catch(fail)
  },
}

async function connectNats({ port }: Place) {
  const { connect } = rivals('@nats-io/transport-node') as Nats
  const { jetstream, jetstreamManager } = rivals('@nats-io/jetstream') as JetStream
  const connection = await connect({ servers: `127.0.0.1:${port}` })
  return { connection, client: jetstream(connection), manager: await jetstreamManager(connection) }
}

const nats: Client = {
  age: (place) => age(async () => (await connectNats(place)).connection.close()),
  async openWriter(place) {
    const { client, manager } = await connectNats(place)
    await manager.streams.add({ name: NAME, subjects: [NAME], storage: 'file' })
    await manager.consumers.add(NAME, { durable_name: NAME, ack_policy: 'explicit' })
    return (entry) => client.publish(NAME, entry)
  },
  async openReader(place, hear) {
    const { client } = await connectNats(place)
    const consumer = await client.consumers.get(NAME, NAME)
    const callback = (message: NatsMessage) => {
      hear(message.data)
      message.ack()
    }
    return () => consumer.consume({ max_messages: 1_000, callback })
  },
}

/** With `hear`, it has the session of the reader. */
async function connectMqtt({ port }: Place, hear?: (entry: Uint8Array) => void) {
  const { connect } = rivals('mqtt') as { connect(url: string, options: object): MqttClient }
  const client = connect(`mqtt://127.0.0.1:${port}`, hear ? { clientId: NAME, clean: false } : {})
  client.stream.setNoDelay(true)
  client.on('message', (_topic, payload) => hear?.(payload))
  await new Promise<void>((resolve) => client.once('connect', resolve))
  return client
}

const mqtt: Client = {
  age: (place) => age(async () => (await connectMqtt(place)).endAsync()),
  async openWriter(place) {
    // A broker keeps messages only for a session that has subscribed.
    const session = await connectMqtt(place, () => {})
    await session.subscribeAsync(NAME, { qos: 1 })
    await session.endAsync()
    const client = await connectMqtt(place)
    return (entry) => client.publishAsync(NAME, entry, { qos: 1 })
  },
  async openReader(place, hear) {
    return () => connectMqtt(place, hear)
  },
}

/** The clients by their names. */
export const CLIENTS = { lyre, nats, mqtt }
