// Findings about peers, including those that a node cannot reach.

import type { PeerDiagnostics } from '../../../../protocol/peers/peer/peer-record.ts'
import type { Finding } from '../../warnings/finding.ts'
import { isMalformed, unreachableCodeOf } from './derived-codes.ts'
import type { Evidence } from './evidence.ts'
import { firewallRemedy } from './firewall.ts'
import { reachOf } from './peer-locality.ts'
import { countOf, fine, isThere, listOf, peerName } from './text-helpers.ts'

/** A node whose last beacon is more recent than this counts as still running. */
const BEACON_MS_MAX = 3_000

const ONLY_LOCAL: Finding = {
  code: 'only-local-peers',
  severity: 'note',
  seen: 'all peers run on this machine',
  why: 'programs of one machine see each other also while it is cut off from the network',
  remedy: 'nothing, if all your nodes run here; otherwise follow the warnings about other machines',
}

/** Findings about peers that are here, and about those that cannot be reached. */
export function ofPeers(evidence: Evidence): Finding[] {
  const { peers, endpoint, counters = {} } = evidence
  const refusing = peers.filter((peer) => unreachableCodeOf(peer) === 'list-refused')
  const there = peers.filter(isThere)
  const lost = peers.filter(
    (peer) => peer.unreachable !== null && !refusing.includes(peer) && !hasEnded(peer, there),
  )
  const oneWay = lost.filter(({ state }) => state === 'greeted')
  const unreachable = lost.filter(({ state }) => state !== 'greeted')
  const full = lost.filter((peer) => unreachableCodeOf(peer) === 'files-exhausted')
  const broken = Object.entries(counters).filter(([reason]) => isMalformed(reason))

  const found: Finding[] = []
  if (refusing.length > 0) found.push(ofRefusing(refusing))
  if (broken.length > 0) found.push(ofMalformed(broken, lost))
  if (full.length > 0) found.push(ofFiles(full, there.length))
  else if (unreachable.length > 0) found.push(ofUnreachable(unreachable))

  // Blame a firewall for one-way peers only if no malformed HELLO or lack of file descriptors
  // explains them.
  if (oneWay.length > 0 && full.length === 0 && broken.length === 0) {
    const [, port = ''] = /:(\d+)$/.exec(endpoint ?? '') ?? []
    found.push({
      code: 'inbound-blocked',
      severity: 'problem',
      seen: `this node reaches ${listOf(oneWay.map(peerName))}, but they do not connect back over TCP`,
      why: 'unless both nodes are Lyre, they have to connect to each other; probably the firewall of this machine blocks them, or they refuse this node',
      remedy: `choose fixed ports with mailboxPort (--mailbox-port 49152-49160) instead of ${port}, and let them in: ${firewallRemedy(evidence, 'tcp', '49152-49160')}`,
    })
  }

  const shared = there.filter(({ connections }) => connections.inbound === connections.outbound)
  // Accepted connections have negative ids, so these peers dialled this node.
  const undialled = shared.filter(({ connections }) => connections.inbound < 0)
  if (undialled.length > 0) found.push(ofOneWay(undialled))

  if (reachOf(evidence) === 'machine') found.push(ONLY_LOCAL)
  if (there.length > 0) {
    found.push(
      fine(
        'peers-there',
        `${countOf(there, 'peer is', 'peers are')} here: ${listOf(there.map(peerName))}`,
      ),
    )
  }

  return found
}

/**
 * Whether a peer is unreachable because it crashed, not because of a firewall: its port is closed,
 * or belongs to another peer now.
 */
function hasEnded(peer: PeerDiagnostics, there: readonly PeerDiagnostics[]): boolean {
  const wasReached = peer.epoch > 0 && peer.name !== ''
  const isClosed =
    wasReached && unreachableCodeOf(peer) === 'refused' && peer.beaconMsAgo >= BEACON_MS_MAX
  const isTaken = unreachableCodeOf(peer) === 'endpoint-taken'
  return isClosed || (isTaken && there.some(({ endpoint }) => endpoint === peer.endpoint))
}

function ofRefusing(peers: readonly PeerDiagnostics[]): Finding {
  return {
    code: 'device-refused',
    severity: 'warning',
    seen: `the list of devices keeps this node apart from ${listOf(peers.map(peerName))}`,
    why: 'one of the two machines is revoked, or has no device key that the list knows',
    remedy: 'lyre devices shows the list, and an owner admits a machine with lyre pair --as NAME',
  }
}

function ofOneWay(peers: readonly PeerDiagnostics[]): Finding {
  return {
    code: 'one-way',
    severity: 'note',
    seen: `this node could not connect to ${listOf(peers.map(peerName))}, and uses the connection that comes from there`,
    why: 'probably a firewall or NAT. Messages pass both ways, but this node does not reach collectors and gossip hubs there',
    remedy:
      'only if you need these: on the other machine, set a fixed mailboxPort (--mailbox-port) and let it in at the firewall',
  }
}

function ofMalformed(
  broken: readonly (readonly [reason: string, count: number])[],
  absent: readonly PeerDiagnostics[],
): Finding {
  const reasons = broken.map(([reason, count]) => `${reason}, ${count} times`)
  const who = absent.length === 0 ? '' : `; ${listOf(absent.map(peerName))} did not enter`
  return {
    code: 'malformed-messages',
    severity: absent.length === 0 ? 'note' : 'problem',
    seen: `messages that break the ZRE protocol ended connections (${reasons.join('; ')})${who}`,
    why: 'a node cannot become a peer if its HELLO is malformed; this is not a firewall problem',
    remedy: 'correct the program that sends them; protocol/zre/zre.md of Lyre has the rule',
  }
}

function ofFiles(peers: readonly PeerDiagnostics[], thereCount: number): Finding {
  return {
    code: 'files-exhausted',
    severity: 'problem',
    seen: `${countOf(peers, 'node', 'nodes')} cannot be reached: this process has too many files open`,
    why: `each peer needs two sockets, and the limit was reached at ${thereCount} peers`,
    remedy: 'run ulimit -n 4096 before you start it, or set LimitNOFILE=4096 in its systemd unit',
  }
}

function ofUnreachable(peers: readonly PeerDiagnostics[]): Finding {
  const reasons = peers.map((peer) => `${peerName(peer)} (${peer.unreachable})`)
  const codes = peers.map(unreachableCodeOf)
  const isRefused = codes.includes('refused')
  const isOther = codes.includes('handshake-lost')
  const remedy = isRefused
    ? 'on the other machine, set a fixed mailboxPort (--mailbox-port) and let it in at the firewall; if that node is behind NAT or in a container, set advertise (--advertise) there'
    : isOther
      ? 'check which program runs at that port: it is not a node, or it requires CURVE'
      : 'on the other machine, set a fixed mailboxPort (--mailbox-port) and let it in at the firewall; also check the route to it'
  return {
    code: 'peer-unreachable',
    severity: 'problem',
    seen: `${countOf(peers, 'node was', 'nodes were')} found, but cannot be reached over TCP: ${listOf(reasons)}`,
    why: 'nodes send messages over TCP, so both have to connect to each other',
    remedy,
  }
}
