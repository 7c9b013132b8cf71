/** Cases in which a proxy stands between sockets of the other library. */

import type { Test } from 'tap'
import { assertFrames, MESSAGE } from './messages.ts'
import type { Remote, SocketType } from './remote.ts'

/** @returns the endpoints of its two sockets. */
async function startProxy(remote: Remote, ...types: [SocketType, SocketType]) {
  const front = await remote.open(types[0])
  const back = await remote.open(types[1])
  const endpoints = { front: await front.bind(), back: await back.bind() }
  await front.proxyTo(back)
  return endpoints
}

export async function proxyRequests(t: Test, middle: Remote, outer: Remote): Promise<void> {
  const { front, back } = await startProxy(middle, 'ROUTER', 'DEALER')
  const clients = [await outer.open('REQ'), await outer.open('REQ')]
  for (const [index, client] of clients.entries()) {
    await client.connect(front)
    await client.send([String(index), ...MESSAGE])
  }
  const worker = await outer.open('REP')
  await worker.connect(back)
  for (const _ of clients) await worker.send(await worker.receive())
  for (const [index, client] of clients.entries()) {
    assertFrames(t, await client.receive(), [String(index), ...MESSAGE], 'each gets its own reply')
  }
}

export async function proxyTopics(t: Test, middle: Remote, outer: Remote): Promise<void> {
  const { front, back } = await startProxy(middle, 'XSUB', 'XPUB')
  const subscriber = await outer.open('SUB')
  await subscriber.subscribe('news')
  await subscriber.connect(back)
  const publisher = await outer.open('XPUB')
  await publisher.connect(front)
  assertFrames(t, await publisher.receive(), ['\x01news'], 'the subscription goes upstream')
  await publisher.send(MESSAGE)
  assertFrames(t, await subscriber.receive(), MESSAGE, 'the message goes downstream')
  await subscriber.close()
  assertFrames(t, await publisher.receive(), ['\x00news'], 'the cancel goes upstream')
}

export async function proxyTasks(t: Test, middle: Remote, outer: Remote): Promise<void> {
  const { front, back } = await startProxy(middle, 'PULL', 'PUSH')
  const pusher = await outer.open('PUSH')
  const puller = await outer.open('PULL')
  await pusher.connect(front)
  await pusher.send(MESSAGE)
  await puller.connect(back)
  assertFrames(t, await puller.receive(), MESSAGE, 'a task waits for the first worker')
}
