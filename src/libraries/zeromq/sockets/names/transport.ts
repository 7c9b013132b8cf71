// The transport `lyre`, whose addresses are names in the network of a node.
// Spec: names.md.

import { SocketError } from '../../../../../protocol/sockets/errors.ts'
import { parseName } from '../../../../../protocol/sockets/names.ts'
import type { SocketNode } from '../../../../base/socket-node.ts'
import type { EndpointOwner, Transport } from '../types.ts'
import { NamedBinding } from './binding.ts'
import { NamedPeers } from './peers.ts'

/**
 * @param node if undefined, each bind and connect throws an error that says how to supply a node.
 */
export function nameTransport(node: SocketNode | undefined): Transport {
  const use = (owner: EndpointOwner): [SocketNode, EndpointOwner] => {
    if (node !== undefined) return [node, ownerOn(node, owner)]
    const advice = 'lyre:// needs a node: give the socket the option context, new Context({ lyre })'
    throw new SocketError('EPROTONOSUPPORT', advice)
  }
  return {
    bind: (path, owner) => new NamedBinding(...use(owner), parseName(path, 'bind')),
    connect: (path, owner) => new NamedPeers(...use(owner), parseName(path, 'connect').name),
  }
}

/**
 * A copy of `owner` whose default heartbeats follow the node's timeouts.
 * @throws SocketError if the socket cannot use the network key.
 */
function ownerOn(node: SocketNode, owner: EndpointOwner): EndpointOwner {
  const { settings, type } = owner
  const { evasiveTimeoutMs, expiredTimeoutMs } = node.timeouts
  if (node.isSealed && type === 'STREAM') {
    throw new SocketError(
      'EINVAL',
      'A Stream cannot be sealed, so it has no name in a sealed network',
    )
  }
  if (node.isSealed && (settings.mechanism !== 'NULL' || settings.zapDomain.length > 0)) {
    const text = 'In a sealed network, lyre:// uses the key of the network'
    throw new SocketError('EINVAL', `${text}: remove the options plain*, curve* and zapDomain`)
  }
  const hasDefaultHeartbeats = settings.heartbeatInterval === 0
  const heartbeats = hasDefaultHeartbeats && {
    heartbeatInterval: evasiveTimeoutMs,
    heartbeatTimeout: Math.max(evasiveTimeoutMs, expiredTimeoutMs - evasiveTimeoutMs),
  }
  return {
    ...owner,
    hasDefaultHeartbeats,
    settings: { ...settings, ...heartbeats, immediate: true },
  }
}
