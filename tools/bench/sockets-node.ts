/**
 * A program of sockets-task.ts for Lyre and zeromq.js: `sockets-node ENTRY ARGUMENTS`. Each `send`
 * and `receive` is awaited, and all options have their defaults.
 */

import { once } from 'node:events'
import { createRequire } from 'node:module'
import { parentPort, Worker } from 'node:worker_threads'
import { addBallast, age } from './aging.ts'
import { fail, obey, tell } from './contender.ts'
import { argumentsOf, taskOf } from './sockets-task.ts'

/** The parts of the API that we use. */
interface Socket {
  readonly lastEndpoint: string | null
  bind(address: string): Promise<void>
  connect(address: string): void
  close(): void
  send(content: Uint8Array): Promise<void>
  receive(): Promise<Buffer[]>
}
type Zeromq = Record<'Pull' | 'Push' | 'Reply' | 'Request', new (options: object) => Socket>

/** Handles that many messages. */
type Run = (count: number) => Promise<{ p50Us?: number }>

const [entry = '', ...args] = process.argv.slice(2)
const task = taskOf(args)
const { Pull, Push, Reply, Request }: Zeromq = createRequire(import.meta.url)(entry)
const content = Buffer.alloc(task.bytes, '*')

function keysOf(side: 'server' | 'client'): object {
  const { publicKey, secretKey: curveSecretKey } = task
  if (publicKey === '') return {}
  if (side === 'server') return { curveServer: true, curveSecretKey }
  return { curveServerKey: publicKey, curvePublicKey: publicKey, curveSecretKey }
}

function check(frames: readonly Buffer[]): void {
  if (frames.length !== 1 || frames[0]?.length !== task.bytes) fail('a message has another size')
}

function pull(socket: Socket): Run {
  return async (count) => {
    for (let index = 0; index < count; index++) check(await socket.receive())
    return {}
  }
}

function push(socket: Socket): Run {
  return async (count) => {
    for (let index = 0; index < count; index++) await socket.send(content)
    return {}
  }
}

function reply(socket: Socket): Run {
  return async (count) => {
    for (let index = 0; index < count; index++) {
      check(await socket.receive())
      await socket.send(content)
    }
    return {}
  }
}

function request(socket: Socket): Run {
  return async (count) => {
    const durationsMs = new Float64Array(count)
    for (let index = 0; index < count; index++) {
      const sentAt = performance.now()
      await socket.send(content)
      check(await socket.receive())
      durationsMs[index] = performance.now() - sentAt
    }
    return { p50Us: (durationsMs.sort()[count >> 1] as number) * 1_000 }
  }
}

/** Two sockets of the measured kinds connect, exchange a message and close. */
async function visit(): Promise<void> {
  const isRequest = task.role === 'req' || task.role === 'rep'
  const server = new (isRequest ? Reply : Pull)(keysOf('server'))
  const client = new (isRequest ? Request : Push)(keysOf('client'))
  await server.bind('tcp://127.0.0.1:*')
  client.connect(server.lastEndpoint ?? '')
  await Promise.all(
    isRequest ? [request(client)(1), reply(server)(1)] : [push(client)(1), pull(server)(1)],
  )
  client.close()
  server.close()
}

async function pushToThread(): Promise<Run> {
  const argv = [entry, ...argumentsOf({ ...task, role: 'pull' })]
  const worker = new Worker(new URL(import.meta.url), { argv })
  await once(worker, 'message')
  const socket = new Push({})
  socket.connect(task.address)
  const send = push(socket)
  return async (count) => {
    worker.postMessage(count)
    await Promise.all([once(worker, 'message'), send(count)])
    return {}
  }
}

async function start(): Promise<{ run: Run; addresses?: string[] }> {
  if (task.role === 'threads') return { run: await pushToThread() }
  if (task.role === 'pull' || task.role === 'rep') {
    const socket = new (task.role === 'pull' ? Pull : Reply)(keysOf('server'))
    await socket.bind(task.address)
    const run = task.role === 'pull' ? pull(socket) : reply(socket)
    return { run, addresses: [socket.lastEndpoint ?? ''] }
  }
  const socket = new (task.role === 'push' ? Push : Request)(keysOf('client'))
  socket.connect(task.address)
  return { run: task.role === 'push' ? push(socket) : request(socket) }
}

addBallast()
await age(visit)
const { run, addresses } = await start()
if (parentPort === null) {
  process.on('uncaughtException', fail)
  obey({
    run: async (count) => tell('done', await run(count)),
    used: () => {
      const { user, system } = process.cpuUsage()
      tell('used', { cpuMs: (user + system) / 1_000 })
    },
  })
  tell('ready', { addresses })
} else {
  const parent = parentPort
  parent.on('message', async (count) => parent.postMessage(await run(count)))
  parent.postMessage('ready')
}
