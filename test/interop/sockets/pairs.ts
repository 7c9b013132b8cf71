/** The twelve pairs of socket types that can talk, each with an exchange that shows its rules. */

import type { Test } from 'tap'
import { assertFrames, MESSAGE, untilSubscribed } from './messages.ts'
import type { Options, RemoteSocket, SocketType } from './remote.ts'

interface Pair {
  readonly types: readonly [SocketType, SocketType]
  readonly options?: readonly [Options, Options]
  exchange(t: Test, one: RemoteSocket, other: RemoteSocket): Promise<void>
}

const NAMED = [{ routingId: 'ada' }, { mandatory: true }] as const

/**
 * An exchange in both directions, twice. Each side sends and receives its own envelope before the
 * message.
 */
function bothWays(ones: readonly string[], others: readonly string[]): Pair['exchange'] {
  return async (t, one, other) => {
    for (const body of [MESSAGE, ['again']]) {
      await one.send([...ones, ...body])
      assertFrames(t, await other.receive(), [...others, ...body], 'there')
      await other.send([...others, 'reply', ...body])
      assertFrames(t, await one.receive(), [...ones, 'reply', ...body], 'back')
    }
  }
}

async function route(t: Test, one: RemoteSocket, other: RemoteSocket): Promise<void> {
  assertFrames(t, await one.receive(), ['bob', ''], 'the probe names the peer')
  await bothWays(['bob'], ['ada'])(t, one, other)
}

async function push(t: Test, one: RemoteSocket, other: RemoteSocket): Promise<void> {
  const messages = [MESSAGE, [''], ['last']]
  for (const message of messages) await one.send(message)
  for (const message of messages) assertFrames(t, await other.receive(), message, 'in order')
}

async function publish(t: Test, publisher: RemoteSocket, subscriber: RemoteSocket): Promise<void> {
  const isReported = publisher.type === 'XPUB'
  await subscriber.subscribe('new')
  if (isReported) assertFrames(t, await publisher.receive(), ['\x01new'], 'the subscription')
  else await untilSubscribed(publisher, subscriber, 'new')
  await publisher.send(['ne', 'too short'])
  await publisher.send(MESSAGE)
  assertFrames(t, await subscriber.receive(), MESSAGE, 'only what begins with the topic')

  await subscriber.unsubscribe('new')
  await subscriber.subscribe('old')
  if (isReported) {
    assertFrames(t, await publisher.receive(), ['\x00new'], 'the cancel')
    assertFrames(t, await publisher.receive(), ['\x01old'], 'the next subscription')
  } else await untilSubscribed(publisher, subscriber, 'old')
  await publisher.send(['news'])
  await publisher.send(['older'])
  assertFrames(t, await subscriber.receive(), ['older'], 'nothing of a cancelled topic')
}

/**
 * Probes must not fill the queue, because the publisher would then drop the messages that count.
 */
const UNLIMITED = [{ sendHighWaterMark: 0 }, {}] as const

export const PAIRS: readonly Pair[] = [
  { types: ['REQ', 'REP'], exchange: bothWays([], []) },
  { types: ['REQ', 'ROUTER'], options: NAMED, exchange: bothWays([], ['ada', '']) },
  { types: ['DEALER', 'REP'], exchange: bothWays(['hop', ''], []) },
  { types: ['DEALER', 'ROUTER'], options: NAMED, exchange: bothWays([], ['ada']) },
  { types: ['DEALER', 'DEALER'], exchange: bothWays([], []) },
  {
    types: ['ROUTER', 'ROUTER'],
    options: [
      { routingId: 'ada', mandatory: true },
      { routingId: 'bob', mandatory: true, probeRouter: true },
    ],
    exchange: route,
  },
  { types: ['PUB', 'SUB'], options: UNLIMITED, exchange: publish },
  { types: ['PUB', 'XSUB'], options: UNLIMITED, exchange: publish },
  { types: ['XPUB', 'SUB'], exchange: publish },
  { types: ['XPUB', 'XSUB'], exchange: publish },
  { types: ['PUSH', 'PULL'], exchange: push },
  { types: ['PAIR', 'PAIR'], exchange: bothWays([], []) },
]
