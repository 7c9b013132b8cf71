// Adapts a node's host, such as a simulated one, to a SocketHost. It has no `ipc` paths, and never
// keeps a process alive by itself.

import { SocketError } from '../../../../protocol/sockets/errors.ts'
import type { SocketNode } from '../../../base/socket-node.ts'
import type { Address, Stream, StreamHandlers, StreamServer } from '../../../host/host.ts'
import type { SocketHost, SocketServer } from '../../../host/socket-host.ts'

export function socketHostOf({ host, woke, warn }: SocketNode): SocketHost {
  const { clock, streams } = host
  const waking =
    <Args extends unknown[]>(callback: (...args: Args) => void) =>
    (...args: Args): void => {
      woke()
      callback(...args)
    }

  const wakingAll = ({ open, receive, drain, close }: StreamHandlers): StreamHandlers => ({
    open: waking(open),
    receive: waking(receive),
    drain: waking(drain),
    close: waking(close),
  })

  return {
    clock: {
      now: () => clock.now(),
      timer: (callback) => clock.timer(waking(callback)),
      defer: (callback) => clock.defer(waking(callback)),
    },
    resolve: (name) => host.resolve(name),
    interfaces: () => host.interfaces(),
    allocate: host.allocate,
    random: (count) => host.random(count),
    ciphers: () => host.ciphers(),
    listen(at, _, accept) {
      if ('path' in at) throw new SocketError('EPROTONOSUPPORT')
      woke()
      const handle = (stream: Stream): StreamHandlers => {
        woke()
        return wakingAll(accept(stream))
      }
      return listenAt(at, (place) => streams.listen(place, handle))
    },
    connect(to, _, handlers) {
      if ('path' in to) throw new SocketError('EPROTONOSUPPORT')
      return streams.connect(to, wakingAll(handlers))
    },
    hold() {},
    release() {},
    watchProgram: () => () => {},
    warn,
  }
}

/**
 * Listens at an address. For `::`, it opens an IPv4 and an IPv6 server, and tolerates a host
 * without IPv6.
 */
function listenAt(at: Address, listen: (at: Address) => Promise<StreamServer>): SocketServer {
  const servers: StreamServer[] = []
  let isClosed = false
  const add = (server: StreamServer): void => {
    servers.push(server)
    if (isClosed) server.close()
  }
  const open = async (): Promise<void> => {
    const isDual = at.address === '::'
    const first = await listen(isDual ? { ...at, address: '0.0.0.0' } : at)
    add(first)
    if (isDual) await listen({ ...at, port: first.port }).then(add, () => {})
  }
  return {
    listening: open(),
    get port(): number {
      return servers[0]?.port ?? at.port
    },
    close(): void {
      isClosed = true
      for (const server of servers) server.close()
    },
  }
}
