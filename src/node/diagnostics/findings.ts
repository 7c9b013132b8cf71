// Finds out from the diagnostics of a node why it has no peers. The functions are pure, so that the
// event `warning`, `lyre doctor` and tests get the same findings. Those about interfaces, beacons
// and peers are in findings/.

import type { MdnsDiagnostics } from '../discovery/mdns-discovery.ts'
import type { Finding, Severity } from '../warnings/finding.ts'
import { ofBeacons, ofNoBeacons } from './findings/beacons.ts'
import { ofClones } from './findings/cloned-state.ts'
import type { Evidence, SeedEvidence } from './findings/evidence.ts'
import { ofInterfaces } from './findings/interfaces.ts'
import { ofRefusedKeys } from './findings/key-mismatches.ts'
import { isLocalAddress, isLocalEndpoint, reachOf } from './findings/peer-locality.ts'
import { ofPeers } from './findings/peers.ts'
import { ofScan } from './findings/scan.ts'
import { countOf, fine, listOf } from './findings/text-helpers.ts'

export type { Finding, FindingCode, Severity } from '../warnings/finding.ts'
export type { Evidence, SeedEvidence } from './findings/evidence.ts'

/** All severities, the worst first. */
export const SEVERITIES: readonly Severity[] = ['problem', 'warning', 'note', 'ok']

/**
 * Finds what helps or hinders a node to find peers, the worst first:
 * `findingsOf(lyre.diagnostics())`. Call it some seconds after start(), when the node has had time
 * to hear others.
 */
export function findingsOf(evidence: Evidence): Finding[] {
  const { identity } = evidence
  const found = [
    ...ofInterfaces(evidence),
    ...ofPeers(evidence),
    ...ofClones(evidence),
    ...ofScan(evidence),
    ...(evidence.beacon === null ? ofNoBeacons(evidence) : ofBeacons(evidence, evidence.beacon)),
    ...ofRefusedKeys(evidence),
    ...ofGossip(evidence),
    ...(evidence.seeds ?? []).flatMap(ofSeed),
    ...(identity?.problems.map((problem) => ofState(identity.folder, problem)) ?? []),
    ...(evidence.mdns ?? []).flatMap((line) => ofMdns(line, evidence)),
  ]
  return worstFirst(found)
}

/** The possible reasons why a node has no peers: first the problems, then the warnings. */
export function causesOf(evidence: Evidence): Finding[] {
  return findingsOf(evidence).filter(
    ({ severity }) => severity === 'problem' || severity === 'warning',
  )
}

/** Sorts findings by severity. */
export function worstFirst<Found extends { readonly severity: Severity }>(
  findings: readonly Found[],
): Found[] {
  return SEVERITIES.flatMap((severity) => findings.filter((found) => found.severity === severity))
}

// Gossip, seeds and multicast DNS.

const CONNECTED_HUBS: readonly string[] = ['connected', 'self']

function ofGossip(evidence: Evidence): Finding[] {
  const { gossip } = evidence
  if (gossip === null) return []

  const found = gossip.hubs.map(({ endpoint, state, lastError }): Finding => {
    if (state === 'connected') return fine('hub-connected', `connected to the hub ${endpoint}`)
    if (state === 'self') return fine('hub-connected', `the hub ${endpoint} is this node itself`)
    return {
      code: 'hub-unreachable',
      severity: 'problem',
      seen: `the hub ${endpoint} cannot be reached: ${lastError ?? 'it has not answered yet'}`,
      why: 'this node finds no peers through it; it keeps trying to connect',
      remedy: 'check that the hub runs at this address and port, and that its firewall lets TCP in',
    }
  })

  const { told, secure, impostor, noise } = gossip.told
  const isConnected =
    gossip.clients > 0 || gossip.hubs.some(({ state }) => CONNECTED_HUBS.includes(state))
  const isLocal =
    reachOf(evidence) === 'machine' &&
    gossip.tuples.every(
      ({ endpoint, state }) => state === 'gone' || isLocalEndpoint(evidence, endpoint),
    )
  const isEmpty = told === 0 || isLocal
  if (isEmpty && secure + impostor + noise > 0) {
    const reasons = Object.values(gossip.last).map(({ reason }) => reason ?? '')
    found.push({
      code: 'gossip-leads-nowhere',
      severity: 'warning',
      seen: `no node that the hubs report can be used: ${listOf(reasons.filter((reason) => reason !== ''))}`,
      why: 'they have another network key, or they are no nodes',
      remedy: 'check which programs are connected to the hub',
    })
  } else if (isEmpty && isConnected) {
    found.push({
      code: 'hub-alone',
      severity: 'warning',
      seen: `the gossip hubs report no other ${isLocal ? 'machines' : 'nodes'}`,
      why: `no other ${isLocal ? 'machine' : 'node'} is connected to them`,
      remedy: 'connect the other nodes to the same hub (gossipConnect, --gossip-connect)',
    })
  }

  return found
}

/** States of a seed that are no problem. */
const QUIET_SEEDS: readonly string[] = ['entered', 'found', 'self', 'given-up']

function ofSeed({ endpoint, remembered, state, lastReason }: SeedEvidence): Finding[] {
  if (QUIET_SEEDS.includes(state)) return []
  return [
    {
      code: 'seed-unreachable',
      severity: remembered ? 'note' : 'problem',
      seen: `no peer has entered at the seed address ${endpoint}: ${lastReason ?? 'it has not answered yet'}`,
      why: remembered ? 'a peer was there at an earlier start' : 'this node cannot connect to it',
      remedy: 'check that a node runs at this address and port, and that its firewall lets TCP in',
    },
  ]
}

/** A problem with the state folder. */
export function ofState(folder: string, problem: string): Finding {
  return {
    code: 'state-unwritten',
    severity: 'warning',
    seen: `in ${folder}: ${problem}`,
    why: 'the node may start with a new identity, or forget its peers',
    remedy: 'check who owns the folder, and whether its disk is read-only, full or damaged',
  }
}

function ofMdns(line: MdnsDiagnostics, evidence: Evidence): Finding[] {
  const { open, lastError, port, instances, address, heard } = line
  const where = `at ${address}, port ${port}`
  if (!open) {
    return [
      {
        code: 'mdns-closed',
        severity: 'warning',
        seen: `this node cannot use multicast DNS ${where}: ${lastError ?? 'not yet'}`,
        why: 'it finds no peers there by multicast DNS; it keeps trying',
        remedy: `find the program that blocks the port: sudo ss -ulpn 'sport = :${port}'`,
      },
    ]
  }

  const others = instances.filter(({ ours }) => ours === false)
  const found: Finding[] = []
  if (heard.own === 0) {
    found.push({
      code: 'mdns-own-missing',
      severity: 'warning',
      seen: `this node does not receive its own multicast DNS packets ${where}`,
      why: 'something on this machine blocks multicast',
      remedy: `let UDP port ${port} to 224.0.0.251 in at the firewall`,
    })
  } else if (instances.every((instance) => isLocalAddress(evidence, instance.address))) {
    found.push({
      code: 'mdns-alone',
      severity: 'note',
      seen: `multicast DNS finds no other ${instances.length === 0 ? 'node' : 'machine'} ${where}`,
      why: 'the other nodes do not use it, or the network does not carry multicast',
      remedy: 'switch it on at the other nodes too (mdns, --mdns)',
    })
  } else if (others.length < instances.length) {
    const ours = instances.filter(({ ours }) => ours !== false)
    found.push(fine('mdns-heard', `multicast DNS finds ${countOf(ours, 'node', 'nodes')} ${where}`))
  }

  if (others.length > 0) {
    found.push({
      code: 'mdns-other-network',
      severity: 'warning',
      seen: `multicast DNS finds ${countOf(others, 'node', 'nodes')} with another beacon port ${where}`,
      why: 'nodes with different beacon ports do not connect to each other',
      remedy: 'give all nodes the same port (beaconPort, --port)',
    })
  }

  return found
}
