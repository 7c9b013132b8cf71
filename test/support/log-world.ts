/**
 * Logs on a simulated machine: senders and receivers with their own timers, and plain ZMTP
 * connections.
 */

import type { CollectedEvent } from '../../protocol/log/log-collector.ts'
import type { Host } from '../../src/host/host.ts'
import { LogReceiver, type LogReceiverOptions } from '../../src/node/log/log-receiver.ts'
import { type LogSenderOptions, PubSocketSender } from '../../src/node/log/pub-socket-sender.ts'
import { NODE, plain, RING } from './log.ts'
import { OPEN } from './open.ts'
import { Raw } from './raw.ts'
import type { World } from './world.ts'

export const PORT = 9_000
export const AT = `tcp://127.0.0.1:${PORT}`
const ADDRESSES = ['127.0.0.1']

export function senderOf(
  world: World,
  options: Partial<LogSenderOptions> = {},
  host: Host = world.host(),
): PubSocketSender {
  const timer = host.clock.timer(() => sender.handleTimeout(world.now))
  const sender: PubSocketSender = new PubSocketSender(
    host,
    { uuid: NODE, name: 'kitchen', level: 'debug', ...RING, ...options },
    { rearmTimer: () => timer.set(sender.pollTimeout()) },
  )
  sender.start('tcp://127.0.0.1:1')
  return sender
}

/** Announces a collector by the uuid of its node. */
export function announce(sender: PubSocketSender, endpoint = AT, uuid = endpoint): boolean {
  return sender.announce(uuid, endpoint, ADDRESSES)
}

/** A receiver at PORT, and its events. */
export async function receiverOf(
  world: World,
  options: Partial<LogReceiverOptions> = {},
): Promise<{ receiver: LogReceiver; events: CollectedEvent[]; lines: () => string[] }> {
  const host = world.host()
  const events: CollectedEvent[] = []
  const timer = host.clock.timer(() => receiver.handleTimeout(world.now))
  const receiver: LogReceiver = new LogReceiver(
    host,
    { level: 'debug', holdMs: 50, connectionsMax: 10, ...OPEN, ...options },
    {
      event: (event) => events.push(event),
      rearmTimer: () => timer.set(receiver.pollTimeout()),
    },
  )
  await receiver.listen({ address: '127.0.0.1', port: PORT })
  return { receiver, events, lines: () => events.map(plain) }
}

/** A plain ZMTP connection of a node to the collector at PORT. */
export function nodeAt(world: World, socketType: 'PUB' | 'SUB' = 'PUB'): Raw {
  return Raw.connect(world, { socketType, port: PORT })
}

/** A collector that accepts plain ZMTP connections. */
export function collectorAt(world: World, port = PORT): Promise<Raw[]> {
  return Raw.listen(world, { socketType: 'SUB', port })
}
