// Finds the peer that a program has named.

import { listFirst } from '../../protocol/base/short-lists.ts'
import type { Peer } from '../../protocol/peers/peer/peer-record.ts'
import { UsageError } from '../errors.ts'
import { shown } from './argument-checks.ts'

const LISTED_MAX = 10
const absences = new WeakSet<Error>()

/** Whether peerNamed() has found no such peer, which a correct program also meets in an outage. */
export function isAbsence(error: Error): boolean {
  return absences.has(error)
}

/** @throws UsageError unless exactly one of the peers has this name. */
export function peerNamed(peers: readonly Peer[], name: unknown): Peer {
  if (typeof name !== 'string' || name === '') {
    throw new UsageError(`a node is a peer, its uuid or its name, not ${shown(name)}`)
  }
  const [found, ...others] = peers.filter((peer) => peer.name === name)
  if (found === undefined) {
    const error = new UsageError(describeAbsence(peers, name))
    absences.add(error)
    throw error
  }
  if (others.length === 0) return found
  const uuids = [found, ...others].map(({ uuid }) => uuid)
  throw new UsageError(
    `${uuids.length} peers are called ${name}: use a uuid, ${listFirst(uuids, LISTED_MAX)}`,
  )
}

/**
 * The name of a node that is given as a peer, as the uuid of a present peer, or by name. A node
 * given by name may be absent.
 */
export function nameOfNode(
  lyre: { peer(uuid: string): Peer | undefined },
  node: string | Peer,
): string {
  return typeof node === 'string' ? (lyre.peer(node)?.name ?? node) : node?.name
}

/** Such as `bob is not here. Here: carol`. */
export function describeAbsence(peers: readonly Peer[], name: string): string {
  const names = [...new Set(peers.map((peer) => peer.name))].sort()
  return `${name} is not here. ${names.length === 0 ? 'No peer is' : `Here: ${listFirst(names, LISTED_MAX)}`}`
}
