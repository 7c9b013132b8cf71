// The warning `server-duplicate`. A spare on the bench that has the name and the service of an
// installed node takes some of its calls, and neither node notices.

import { stableIdOf } from '../../base/peer-words.ts'
import { listNames } from '../../base/wording.ts'
import type { FindOptions, Lyre, Peer, PeerStatus, Problem } from '../../index.ts'
import { findServers, servers } from '../../libraries/services/index.ts'
import { addressOf } from '../common/program-nodes.ts'

/** Waits for the services of the peers, but only if some of them share a name. */
export async function findDuplicateServers(lyre: Lyre, options: FindOptions): Promise<void> {
  if (hasNamesakes(lyre)) await findServers(lyre, options)
}

/** Adds a warning to each node that shares its name and a service with another one. */
export function withDuplicateServers(
  lyre: Lyre,
  all: readonly PeerStatus[],
): readonly PeerStatus[] {
  if (!hasNamesakes(lyre)) return all
  const services = new Map(servers(lyre).map((server) => [server.peer.uuid, server.services]))
  const servicesOf = ({ peer }: PeerStatus): readonly string[] =>
    isInstalled(peer) ? (services.get(peer.uuid) ?? []) : []

  return all.map((status) => {
    const namesakes = all.filter(({ peer }) => peer.name === status.peer.name)
    const warnings = servicesOf(status).flatMap((service) => {
      const rivals = namesakes.filter((other) => servicesOf(other).includes(service))
      return rivals.length > 1 ? [warningOf(status.peer.name, service, rivals)] : []
    })
    return { ...status, problems: [...status.problems, ...warnings] }
  })
}

/** Nodes without a stable id do not count, because workers often share a name on purpose. */
function isInstalled({ state, headers }: Peer): boolean {
  return state === 'entered' && stableIdOf(headers) !== undefined
}

function hasNamesakes(lyre: Lyre): boolean {
  const installed = lyre.peers().filter(isInstalled)
  return new Set(installed.map(({ name }) => name)).size < installed.length
}

function warningOf(name: string, service: string, rivals: readonly PeerStatus[]): Problem {
  const addresses = listNames([...new Set(rivals.map(({ peer }) => addressOf(peer)))])
  const text = `${rivals.length} nodes called ${name} serve ${service}, at ${addresses}, and each call reaches only one: rename or stop the others`
  const ageMs = Math.min(...rivals.map(({ uptimeMs }) => uptimeMs ?? 0))
  return {
    code: 'server-duplicate',
    subject: service,
    text,
    severity: 'warning',
    ageMs,
    count: null,
  }
}
