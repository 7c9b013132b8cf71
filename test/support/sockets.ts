/**
 * Helpers for tests of lyre/zeromq. Each test has a context of its own, and its sockets are closed
 * after it.
 */

import { once } from 'node:events'
import { connect, type Socket as Tcp } from 'node:net'
import type { Test } from 'tap'
import {
  type AnySocketType,
  NullMechanism,
  ZMTP_LIMITS,
  ZmtpConnection,
} from '../../protocol/zmtp/zmtp.ts'
import {
  Context,
  type EventOfType,
  type EventType,
  type Readable,
  type Socket,
  type SocketOptions,
} from '../../src/libraries/zeromq/index.ts'

export const ANY_PORT = 'tcp://127.0.0.1:*'

/** @returns a function that creates sockets. */
export function socketsOf(t: Pick<Test, 'teardown'>, context = new Context({ blocky: false })) {
  return <Type extends Socket>(
    Class: new (options: SocketOptions<Type>) => Type,
    options: SocketOptions<Type> = {},
  ): Type => {
    const socket = new Class({ ...options, context })
    t.teardown(() => socket.close())
    return socket
  }
}

/** Binds the first socket, and connects the others to it. */
export async function join(address: string, bound: Socket, ...dialling: Socket[]): Promise<void> {
  await bound.bind(address)
  for (const socket of dialling) socket.connect(bound.lastEndpoint!)
}

/** The next message, with `|` between its frames. */
export async function read(socket: Readable): Promise<string> {
  return (await socket.receive()).join('|')
}

export function eventOf<Type extends EventType>(socket: Socket, type: Type) {
  return new Promise<EventOfType<Type>>((resolve) => socket.events.on(type, resolve))
}

/** Stops the thread, as a long computation does. */
export function compute(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
}

/** A peer that ends its handshake with a bound socket, and then sends only what the test writes. */
export async function mutePeer(
  t: Pick<Test, 'teardown'>,
  bound: Socket,
  socketType: AnySocketType,
): Promise<Tcp> {
  const [transport, path, port] = bound.lastEndpoint!.split(/:\/\/|:/)
  const tcp = transport === 'ipc' ? connect(path!) : connect(Number(port), '127.0.0.1')
  t.teardown(() => void tcp.on('error', () => {}).destroy())
  const mechanism = new NullMechanism({ socketType })
  const zmtp = new ZmtpConnection({ socketType, mechanism, limits: ZMTP_LIMITS }, 0)
  for (;;) {
    for (let part = zmtp.pollOutput(); part; part = zmtp.pollOutput()) tcp.write(part)
    if (zmtp.ready) return tcp.on('error', () => {})
    zmtp.handleBytes((await once(tcp, 'data'))[0], 0)
    zmtp.pollEvent(0)
  }
}
