// The transports `tcp` and `ipc`, which use the streams of the host.

import { isAddress, isIpv4 } from '../../../../protocol/base/addresses.ts'
import { utf8 } from '../../../../protocol/base/bytes.ts'
import { formatTcpAddress, parseTcpAddress } from '../../../../protocol/sockets/addresses.ts'
import { SocketError } from '../../../../protocol/sockets/errors.ts'
import type { StreamAddress, StreamOptions } from '../../../host/socket-host.ts'
import { Acceptor } from './acceptor.ts'
import { type Dial, Dialler } from './dialler.ts'
import { socketErrorOf } from './failures.ts'
import type { Binding, EndpointOwner, Transport } from './types.ts'

/** The longest path of a Unix socket on Linux. Node.js would cut a longer one without an error. */
const PATH_BYTES_MAX = 107

export const tcpTransport: Transport = {
  bind(path, owner, isUrgent) {
    const { host, port } = parseTcpAddress(path, 'bind')
    return listenAt({ address: ownAddress(host, owner), port }, owner, isUrgent)
  },

  connect(path, owner) {
    if (path.includes(';')) {
      throw new SocketError('EINVAL', 'Lyre does not support a source address before `;`')
    }
    const { host, port } = parseTcpAddress(path, 'connect')
    let attemptCount = 0
    return new Dialler(owner, `tcp://${path}`, async () => {
      if (isAddress(host)) return dialOf({ address: host, port }, owner)
      const found = await owner.context.host.resolve(host)
      const usable = found.filter((address) => owner.settings.ipv6 || isIpv4(address))
      const address = usable[attemptCount++ % usable.length]
      if (address === undefined) throw new SocketError('EHOSTUNREACH')
      return dialOf({ address, port }, owner)
    })
  },
}

/** @param freePath see `SocketHost.freePath`. */
export function ipcTransport(freePath: () => string): Transport {
  return {
    bind: (path, owner, isUrgent) =>
      listenAt(checkPath(path === '*' ? freePath() : path, owner), owner, isUrgent),
    connect(path, owner) {
      const dial = dialOf(checkPath(path, owner), owner)
      return new Dialler(owner, `ipc://${path}`, async () => dial)
    },
  }
}

/** Accepts the peers of a socket at an address of the host. */
export function listenAt(at: StreamAddress, owner: EndpointOwner, isUrgent: boolean): Binding {
  const acceptor = new Acceptor(owner)
  const options = { ...streamOptionsOf(owner), backlog: owner.settings.backlog, isUrgent }
  const nameOf = (port: number, host?: string): string =>
    'path' in at ? `ipc://${at.path}` : formatTcpAddress({ host: host || at.address, port })

  const fail = (failure: unknown): never => {
    const error = socketErrorOf(failure)
    const address = nameOf('port' in at ? at.port : 0).replace(/^\w+:\/\//, '')
    owner.report({ type: 'bind:error', address, error })
    throw error
  }

  try {
    const server = owner.context.host.listen(at, options, (stream) =>
      acceptor.accept(stream, nameOf(server.port, stream.localAddress)),
    )
    const binding = {
      address: nameOf(server.port),
      listening: server.listening.then(() => {
        binding.address = server.port === 0 ? binding.address : nameOf(server.port)
        owner.report({ type: 'bind', address: binding.address })
      }, fail),
      close(): void {
        server.close()
        owner.report({ type: 'close', address: binding.address })
        acceptor.close()
      },
    }
    return binding
  } catch (failure) {
    return fail(failure)
  }
}

export function dialOf(to: StreamAddress, owner: EndpointOwner): Dial {
  return (handlers) => owner.context.host.connect(to, streamOptionsOf(owner), handlers)
}

function streamOptionsOf({ settings }: EndpointOwner): StreamOptions {
  const idleMs = Math.max(0, settings.tcpKeepaliveIdle) * 1_000
  return { keepaliveMs: settings.tcpKeepalive === 1 ? idleMs : undefined }
}

/** Like libzmq, `bind()` takes names of interfaces and looks up no host names. */
function ownAddress(host: string, { settings, context }: EndpointOwner): string {
  if (host === '*') return settings.ipv6 ? '::' : '0.0.0.0'
  if (host === 'localhost') return '127.0.0.1'
  if (isAddress(host)) return host
  const own = context.host.interfaces().filter(({ name }) => name === host)
  const ipv6 = settings.ipv6 ? own.find(({ family }) => family === 'IPv6') : undefined
  const found = ipv6 ?? own.find(({ family }) => family === 'IPv4')
  if (found === undefined) throw new SocketError('ENODEV')
  return found.address
}

function checkPath(path: string, { context }: EndpointOwner): StreamAddress {
  const fault = context.host.faultOfPath?.(path)
  if (fault !== undefined) throw new SocketError('EPROTONOSUPPORT', fault)
  if (utf8(path).length > PATH_BYTES_MAX) throw new SocketError('ENAMETOOLONG')
  return { path }
}
