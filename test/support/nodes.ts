/** Real nodes on loopback. Each test has its own beacon port, and its nodes stop with it. */

import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { createServer, type Server } from 'node:net'
import type { Test } from 'tap'
import { encodeBeacon } from '../../protocol/discovery/beacon.ts'
import {
  createLyre,
  type Lyre,
  type LyreEvent,
  type LyreOptions,
  type Peer,
} from '../../src/index.ts'
import { EVENT_TYPES } from '../../src/node/events/events.ts'
import { Heard } from './heard.ts'
import { LOOPBACK_BEACONS } from './platform.ts'

/** A node and all its events, in order. */
export class Node {
  readonly lyre: Lyre
  readonly heard = new Heard<LyreEvent>()

  constructor(lyre: Lyre) {
    this.lyre = lyre
    for (const type of EVENT_TYPES) lyre.on(type, (event: LyreEvent) => this.heard.add(event))
  }

  /** The next event of that type, about the peer of that name if one is given. */
  next<Type extends LyreEvent['type']>(
    type: Type,
    name?: string,
  ): Promise<Extract<LyreEvent, { type: Type }>> {
    return this.heard.next(
      `${type} ${name ?? ''}`,
      (event): event is Extract<LyreEvent, { type: Type }> =>
        event.type === type &&
        (name === undefined || ('peer' in event && event.peer.name === name)),
    )
  }

  /** All events so far as text: `enter bob`, `exit bob goodbye`, `join bob CHAT`. */
  get story(): string[] {
    return this.heard.items.map((event) => {
      const { type, peer, group, cause } = event as {
        type: string
        peer?: Peer
        group?: string
        cause?: string
      }
      return [type, peer?.name, group, cause].filter((word) => word !== undefined).join(' ')
    })
  }
}

/** A node that is not started. It sends ten beacons a second, so that a lost one delays no test. */
export function createNode(t: Pick<Test, 'teardown'>, options: LyreOptions): Node {
  const lyre = createLyre({
    interface: '127.0.0.1',
    beaconIntervalMs: 100,
    searchMs: 0,
    ...options,
  })
  t.teardown(() => lyre.stop({ lingerMs: 0 }))
  return new Node(lyre)
}

/** Started nodes with these names that have all entered each other. */
export async function createNodes<const Names extends readonly string[]>(
  t: Pick<Test, 'teardown'>,
  names: Names,
  options: LyreOptions = {},
): Promise<{ [Index in keyof Names]: Node }> {
  const beaconPort = options.beaconPort ?? (await freePort())
  const nodes = names.map((name) => createNode(t, { ...options, name, beaconPort }))
  await Promise.all(nodes.map(({ lyre }) => lyre.start()))
  const patience = { timeoutMs: 20_000 }
  await Promise.all(nodes.map(({ lyre }) => lyre.waitForPeers(names.length - 1, patience)))
  return nodes as unknown as { [Index in keyof Names]: Node }
}

/**
 * Tests draw their ports from this range. The next one of the same size has the locks, and also
 * ends below the ephemeral ports.
 */
const PORTS = { first: 12_000, count: 10_000 }

/**
 * A port that is free for UDP and TCP. No other test gets it while this process lives, also not in
 * another run: it would be free until its first use, and nodes that share a beacon port find each
 * other.
 */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = PORTS.first + Math.floor(Math.random() * PORTS.count)
    const lock = createSocket('udp4').unref()
    const isOurs =
      (await listens(lock.bind(port + PORTS.count, '127.0.0.1'))) &&
      (await isFree(createSocket('udp4').bind(port, '0.0.0.0'))) &&
      (await isFree(createServer().listen(port, '127.0.0.1')))
    if (isOurs) return port
    lock.close()
  }
}

function listens(socket: Socket | Server): Promise<boolean> {
  return once(socket, 'listening').then(
    () => true,
    () => false,
  )
}

async function isFree(socket: Socket | Server): Promise<boolean> {
  const isListening = await listens(socket)
  await new Promise<void>((resolve) => socket.close(() => resolve()))
  return isListening
}

/** Sends a datagram to all nodes at a beacon port on loopback. */
export async function broadcast(port: number, bytes: Uint8Array): Promise<void> {
  const socket = createSocket('udp4').bind(0, '127.0.0.1')
  await once(socket, 'listening')
  socket.setBroadcast(true)
  socket.setMulticastInterface('127.0.0.1')
  await new Promise((resolve) => socket.send(bytes, port, LOOPBACK_BEACONS, resolve))
  socket.close()
}

/** Sends a beacon in the name of another node. Port 0 is a goodbye. */
export function forgeBeacon(
  beaconPort: number,
  beacon: { readonly uuid: string; readonly port: number },
): Promise<void> {
  return broadcast(beaconPort, encodeBeacon(beacon))
}

/** The port in `tcp://127.0.0.1:PORT`. */
export function portOf(endpoint: string | undefined): number {
  return Number(new URL(endpoint ?? '').port)
}
