/**
 * Cases of heartbeats, reconnects and full queues. Noise may break a connection with a short
 * timeout early, but fails no case.
 */

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import type { Test } from 'tap'
import { newFolder } from '../../support/folders.ts'
import { Heard } from '../../support/heard.ts'
import { pattern } from '../../support/octets.ts'
import { assertFrames, MESSAGE, untilSubscribed } from './messages.ts'
import type { Options, Remote } from './remote.ts'

const NEVER_MS = 600_000
const EAGER = { reconnectInterval: 5 }

interface Cable {
  readonly endpoint: string
  /** The PINGs and PONGs that have passed. */
  readonly commands: Heard<string>
  /** The present connections stay open, and pass no more bytes. */
  mute(): void
  /** Closes the present connections. */
  cut(): void
}

/** A relay to that endpoint. */
async function cableTo(t: Test, endpoint: string): Promise<Cable> {
  const commands = new Heard<string>()
  const ends = new Set<Socket>()

  const pass = (from: Socket, to: Socket) => {
    ends.add(from)
    from.on('error', () => {}).on('close', () => to.destroy())
    from.on('data', (bytes) => {
      to.write(bytes)
      for (const name of bytes.toString('latin1').match(/P[IO]NG/g) ?? []) commands.add(name)
    })
  }

  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ host: '127.0.0.1', port: Number(new URL(endpoint).port), noDelay: true })
    pass(near, far)
    pass(far, near)
  })

  const cut = () => {
    for (const end of ends) end.destroy()
  }
  const mute = () => {
    for (const end of ends) end.removeAllListeners('data').resume()
  }
  t.teardown(() => {
    server.close()
    cut()
  })

  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  return { endpoint: `tcp://127.0.0.1:${port}`, commands, mute, cut }
}

/** Connects a DEALER that sends heartbeats, and waits for three answers. */
async function beat(t: Test, pinging: Remote, answering: Remote, options: Options) {
  const answerer = await answering.open('DEALER')
  const cable = await cableTo(t, await answerer.bind())
  const pinger = await pinging.open('DEALER', { ...EAGER, heartbeatInterval: 10, ...options })
  await pinger.connect(cable.endpoint)
  await pinger.reports('handshake')
  for (let count = 0; count < 3; count++) {
    await cable.commands.next('a PONG', (name) => name === 'PONG')
  }
  return { pinger, answerer, cable }
}

export async function answerPings(t: Test, pinging: Remote, answering: Remote): Promise<void> {
  const { pinger, answerer } = await beat(t, pinging, answering, { heartbeatTimeout: NEVER_MS })
  await pinger.send(MESSAGE)
  assertFrames(t, await answerer.receive(), MESSAGE, 'no PING is a message')
  await answerer.send(MESSAGE)
  assertFrames(t, await pinger.receive(), MESSAGE, 'no PONG is a message')
  t.same([pinger.events.items, answerer.events.items], [['handshake'], ['handshake']])
}

export async function missPongs(t: Test, pinging: Remote, answering: Remote): Promise<void> {
  const { pinger, cable } = await beat(t, pinging, answering, { heartbeatTimeout: 100 })
  cable.mute()
  await pinger.reports('disconnect')
  await t.resolves(pinger.reports('handshake'), 'it connects again')
}

export async function missPings(t: Test, pinging: Remote, answering: Remote): Promise<void> {
  const options = { heartbeatTimeout: NEVER_MS, heartbeatTimeToLive: 100 }
  const { answerer, cable } = await beat(t, pinging, answering, options)
  cable.mute()
  await t.resolves(answerer.reports('disconnect'), 'the peer closes after the time to live')
}

export async function resubscribe(t: Test, dialling: Remote, binding: Remote): Promise<void> {
  const publisher = await binding.open('XPUB', { sendHighWaterMark: 0 })
  const cable = await cableTo(t, await publisher.bind())
  const subscriber = await dialling.open('SUB', EAGER)
  await subscriber.subscribe('news')
  await subscriber.connect(cable.endpoint)
  assertFrames(t, await publisher.receive(), ['\x01news'], 'the subscription')
  cable.cut()
  await subscriber.reports('disconnect')
  // The new connection can arrive before the end of the old one. Then the topic stays, and the XPUB
  // would report nothing.
  await untilSubscribed(publisher, subscriber, 'news')
  await publisher.send(MESSAGE)
  assertFrames(t, await subscriber.receive(), MESSAGE, 'the new connection has the topic')
}

/** The address is a path, because another process could take a free port between two servers. */
export async function outliveServers(t: Test, dialling: Remote, binding: Remote): Promise<void> {
  const address = `ipc://${newFolder(t)}/socket`
  const pusher = await dialling.open('PUSH', EAGER)
  await pusher.connect(address)
  for (const text of ['for the first server', 'for its successor']) {
    await pusher.reports('connect:retry')
    await pusher.send([text])
    const puller = await binding.open('PULL')
    await puller.bind(address)
    assertFrames(t, await puller.receive(), [text], `a message waits ${text}`)
    await puller.close()
    await pusher.reports('disconnect')
  }
}

export async function linger(t: Test, sending: Remote, receiving: Remote): Promise<void> {
  const puller = await receiving.open('PULL', { receiveHighWaterMark: 2 })
  const pusher = await sending.open('PUSH', { linger: NEVER_MS })
  await pusher.connect(await puller.bind())
  const messages = Array.from({ length: 20 }, (_, index) => [String(index), pattern(20_000)])
  for (const message of messages) await pusher.send(message)
  await pusher.close()
  const received: Buffer[] = []
  for (const _ of messages) received.push(...(await puller.receive()))
  assertFrames(t, received, messages.flat(), 'all arrive in order')
}

export async function refuseLarge(t: Test, sending: Remote, receiving: Remote): Promise<void> {
  const puller = await receiving.open('PULL', { maxMessageSize: 1_000 })
  const pusher = await sending.open('PUSH', EAGER)
  await pusher.connect(await puller.bind())
  await pusher.send([pattern(1_001)])
  await pusher.reports('disconnect')
  await pusher.send([pattern(1_000)])
  assertFrames(t, await puller.receive(), [pattern(1_000)], 'the next connection works')
}
