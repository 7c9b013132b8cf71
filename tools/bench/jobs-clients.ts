/**
 * The host, the worker and the client of each system in `npm run bench -- jobs`. Each system syncs
 * a job before it confirms it, and confirms the end of a job to its worker.
 */

import { join } from 'node:path'
import { createLyre, type Lyre } from 'lyre'
import { defineQueue, hostQueue, useQueue, work } from 'lyre/jobs'
import { fail, rivals } from './contender.ts'
import type { Place } from './feeds-clients.ts'

/** The parts of a system. A job is a text, and so is its result. */
export interface JobSystem {
  /** Creates the queue, and keeps it in this process unless a broker does. */
  host(place: Place): Promise<unknown>
  work(place: Place, concurrency: number): Promise<unknown>
  /** @returns a function that adds a job, and resolves with its result. */
  connect(place: Place): Promise<(id: string, job: string) => Promise<string>>
}

/** The parts of the packages that we use. They are not installed with the project. */
interface NatsMessage {
  readonly subject: string
  string(): string
  ackAck(): Promise<unknown>
}
interface NatsConnection {
  subscribe(
    subject: string,
    options: { callback(error: unknown, message: NatsMessage): void },
  ): void
  publish(subject: string, data: string): void
  flush(): Promise<void>
}
interface NatsConsumer {
  consume(options: { max_messages: number; callback(message: NatsMessage): void }): Promise<unknown>
}
interface NatsClient {
  publish(subject: string, data: string, options: { msgID: string }): Promise<unknown>
  consumers: { get(stream: string, name: string): Promise<NatsConsumer> }
}
interface NatsManager {
  streams: { add(config: object): Promise<unknown> }
  consumers: { add(stream: string, config: object): Promise<unknown> }
}
interface JetStream {
  jetstream(connection: NatsConnection): NatsClient
  jetstreamManager(connection: NatsConnection): Promise<NatsManager>
}

const QUEUE = defineQueue<string, string>('bench')
const BYTES_MAX = 2 ** 30

async function startNode(name: string, { port, folder }: Place, hasState: boolean): Promise<Lyre> {
  const state = hasState ? join(folder, name) : undefined
  const lyre = createLyre({ name, state, interface: '127.0.0.1', beaconPort: port })
  await lyre.start()
  return lyre
}

/** @param hasState whether the worker saves each result too, for which NATS has no counterpart. */
function lyreSystem(hasState: boolean): JobSystem {
  return {
    host: async (place) =>
      hostQueue(await startNode('host', place, true), QUEUE, { bytesMax: BYTES_MAX }),
    work: async (place, concurrency) =>
      work(await startNode('worker', place, hasState), QUEUE, (job) => job, { concurrency }),
    async connect(place) {
      const queue = useQueue(await startNode('client', place, false), QUEUE)
      return async (id, job) => queue.result(await queue.add(job, { id }))
    },
  }
}

async function connectNats({ port }: Place): Promise<[NatsConnection, JetStream]> {
  const { connect } = rivals('@nats-io/transport-node') as {
    connect(options: { servers: string }): Promise<NatsConnection>
  }
  return [await connect({ servers: `127.0.0.1:${port}` }), rivals('@nats-io/jetstream')]
}

/** @param keepsResults whether a second stream stores each result before its client gets it. */
function natsSystem(keepsResults: boolean): JobSystem {
  return {
    async host(place) {
      const [connection, { jetstreamManager }] = await connectNats(place)
      const { streams, consumers } = await jetstreamManager(connection)
      const storage = 'file'
      await streams.add({ name: 'jobs', subjects: ['job.*'], storage, retention: 'workqueue' })
      await consumers.add('jobs', { durable_name: 'workers', ack_policy: 'explicit' })
      const republish = { src: 'result.>', dest: 'done.>' }
      await streams.add({ name: 'results', subjects: ['result.>'], storage, republish })
    },

    async work(place, concurrency) {
      const [connection, { jetstream }] = await connectNats(place)
      const client = jetstream(connection)
      const handle = async (message: NatsMessage): Promise<void> => {
        const id = message.subject.slice('job.'.length)
        if (keepsResults) await client.publish(`result.${id}`, message.string(), { msgID: id })
        await message.ackAck()
        if (!keepsResults) connection.publish(`done.${id}`, message.string())
      }
      const consumer = await client.consumers.get('jobs', 'workers')
      const callback = (message: NatsMessage): void => void handle(message).catch(fail)
      await consumer.consume({ max_messages: 2 * concurrency, callback })
    },

    async connect(place) {
      const [connection, { jetstream }] = await connectNats(place)
      const client = jetstream(connection)
      const waiting = new Map<string, (result: string) => void>()
      connection.subscribe('done.*', {
        callback(_, message) {
          waiting.get(message.subject)?.(message.string())
          waiting.delete(message.subject)
        },
      })
      await connection.flush()
      return async (id, job) => {
        const result = new Promise<string>((resolve) => waiting.set(`done.${id}`, resolve))
        await client.publish(`job.${id}`, job, { msgID: id })
        return result
      }
    },
  }
}

/** The systems by their names. */
export const JOB_SYSTEMS = {
  Lyre: lyreSystem(false),
  'Lyre, worker with state': lyreSystem(true),
  JetStream: natsSystem(true),
  'JetStream, results not kept': natsSystem(false),
}
