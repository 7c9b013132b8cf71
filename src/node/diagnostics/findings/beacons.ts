// Findings about the beacons that a node sends and hears.

import type { BeaconKind } from '../../../../protocol/discovery/beacon-kinds.ts'
import { networkOf } from '../../../../protocol/discovery/subnets.ts'
import { formatAsSeconds } from '../../../base/durations.ts'
import type { BeaconDiagnostics, SendFailure } from '../../discovery/beacon-diagnostics.ts'
import type { FailureCode } from '../../discovery/failure-codes.ts'
import type { ChosenInterface } from '../../node-addresses.ts'
import type { Finding, Severity } from '../../warnings/finding.ts'
import type { Evidence } from './evidence.ts'
import { firewallRemedy } from './firewall.ts'
import { hasNoNeighbours } from './interfaces.ts'
import { ofOutsider } from './key-mismatches.ts'
import { isCutOff, isOnLoopback, reachOf } from './peer-locality.ts'
import { couldScan } from './scan.ts'
import { fine, isThere, listOf, nameOf } from './text-helpers.ts'

/** A sender counts as gone after this many missed beacons, but not before MISSED_MIN_MS. */
const MISSED_COUNT = 5
const MISSED_MIN_MS = 5_000

/** Findings about a node with `beacon: false`. */
export function ofNoBeacons(evidence: Evidence): Finding[] {
  const { gossip, mdns, seeds = [] } = evidence
  const hasOthers = gossip !== null || mdns !== null || seeds.length > 0
  const isBlind = !hasOthers && isCutOff(evidence)
  return [
    {
      code: 'beacons-off',
      severity: isBlind ? 'warning' : 'note',
      seen: 'this node neither sends nor receives beacons, because of beacon: false',
      why: isBlind
        ? 'it can find peers only by requirePeer()'
        : 'it does not find nodes that use only beacons',
      remedy: 'leave out beacon: false, or connect to a gossip hub (gossipConnect)',
    },
  ]
}

/** Findings about sent and received beacons, for each interface. */
export function ofBeacons(evidence: Evidence, beacon: BeaconDiagnostics): Finding[] {
  const { interface: choice } = evidence
  // Quiet addresses send no beacons.
  const chosen = choice?.chosen.filter(({ quiet }) => quiet === undefined) ?? []
  const relevant = relevantBeacons(evidence, beacon)
  const { alive, secure, open = 0, foreign, otherVersion, impostor } = relevant.heard

  const failing = beacon.failures.map((failure) => ofFailure(beacon, failure))
  const lately = beacon.failures.filter(({ msAgo }) => !isOver(beacon, msAgo))

  const hearing = chosen.filter((each) => isHeardBack(beacon, each))
  // On a /32 network there are no neighbours, so silence is normal.
  const isOpen = !hearing.every(hasNoNeighbours)
  // A beacon that was not sent cannot come back.
  const unsent = lately.map(({ address }) => address)
  const deaf = chosen.filter((each) => !hearing.includes(each) && !unsent.includes(each.address))

  const elsewhere = ofElsewhere(evidence, beacon)
  const unexpectedCount = secure + open + foreign + otherVersion + impostor
  const isHeardElsewhere = elsewhere.length > 0 && relevant.last.elsewhere !== undefined

  const found = [
    ...failing,
    ...deaf.map((each) => ofOwnBeaconsMissing(evidence, beacon, each)),
    ...elsewhere,
  ]
  if (alive > 0) found.push(ofNeighbours(relevant, isCutOff(evidence)))
  // Any received beacon shows that the network carries broadcasts.
  else if (isOpen && unexpectedCount === 0 && !isHeardElsewhere) {
    found.push(ofOnlyOwnBeacons(evidence, beacon, hearing))
  }
  return [...found, ...ofUnusableBeacons(evidence, beacon)]
}

/**
 * The beacons that can explain why peers are missing. If the node has peers, beacons from its own
 * machine are left out.
 */
function relevantBeacons(evidence: Evidence, beacon: BeaconDiagnostics): BeaconDiagnostics {
  if (isOnLoopback(evidence) || reachOf(evidence) === 'nobody') return beacon
  return { ...beacon, ...beacon.remote }
}

/**
 * Advice for each reason why the operating system did not send a beacon. Other codes have no advice
 * of their own.
 */
const SEND_ADVICE: Readonly<
  Partial<Record<FailureCode, { readonly why: string; readonly remedy: string }>>
> = {
  'not-permitted': {
    why: 'the firewall of this machine blocks outgoing beacons',
    remedy:
      'run sudo iptables -S OUTPUT, or sudo nft list ruleset, to find the rule, and let UDP to this port out',
  },
  'access-denied': {
    why: 'this process may not broadcast: a sandbox, a container or a firewall forbids it',
    remedy: 'run it outside of the sandbox, or use a gossip hub (gossipConnect, --gossip-connect)',
  },
  'host-unreachable': {
    why: 'on macOS 15 and later, the program has no permission for the local network; on other systems, no route leads there',
    remedy:
      'on macOS, open System Settings, Privacy & Security, Local Network, and allow the terminal or editor that runs this program; on other systems, check ip route',
  },
  'network-unreachable': {
    why: 'no route leads to that network: the interface is down, or a VPN took its routes away',
    remedy: 'check ip route and ip link, or choose another interface (interface, --interface)',
  },
  'interface-down': {
    why: 'the interface is down',
    remedy: 'sudo ip link set NAME up; the node then continues by itself',
  },
  'address-missing': {
    why: 'the machine no longer has that address',
    remedy: 'wait some seconds: the node finds the new address by itself',
  },
  'queue-full': {
    why: 'the send queue of the interface is full',
    remedy:
      'find the program that sends so much, or send fewer beacons (beaconIntervalMs, --beacon-interval)',
  },
}

function ofFailure(beacon: BeaconDiagnostics, failure: SendFailure): Finding {
  const { name, address, to, count, error, msAgo, code = 'other' } = failure
  const { why, remedy } = SEND_ADVICE[code] ?? {
    why: 'other nodes cannot find this one',
    remedy: 'check the firewall and the routes of this machine',
  }
  return {
    code: 'send-failed',
    // An old failure, such as an unplugged cable, is over.
    severity: isOver(beacon, msAgo) ? 'note' : 'problem',
    seen: `${count} beacons from ${name} (${address}) to ${to}, port ${beacon.port}, could not be sent, the last ${formatAsSeconds(msAgo)} ago: ${error}`,
    why,
    remedy,
  }
}

/** Whether the node has received its own beacon on an interface, and recently on any. */
function isHeardBack(beacon: BeaconDiagnostics, chosen: ChosenInterface): boolean {
  const { own } = beacon.last
  const count = beacon.networks[networkOf(chosen)]?.own ?? 0
  return count > 0 && own !== undefined && !isOver(beacon, own.msAgo)
}

function isOver({ intervalMs }: BeaconDiagnostics, msAgo: number): boolean {
  return msAgo > Math.max(MISSED_MIN_MS, MISSED_COUNT * intervalMs)
}

function ofOwnBeaconsMissing(
  evidence: Evidence,
  beacon: BeaconDiagnostics,
  chosen: ChosenInterface,
): Finding {
  const { port, networks } = beacon
  const others = networks[networkOf(chosen)]?.alive ?? 0
  const code = 'own-beacons-missing'
  const seen = `this node does not receive its own beacons to ${chosen.beaconsTo}, port ${port}, on ${nameOf(chosen)}`

  if (chosen.family === 'IPv6' && !chosen.broadcasts) {
    return {
      code,
      severity: 'warning',
      seen,
      why: 'loopback has no IPv6 multicast on this system without an extra route',
      remedy: `use 127.0.0.1 too, or run sudo ip -6 route add local ff02::1 dev ${chosen.name} table local`,
    }
  }

  return {
    code,
    severity: others > 0 ? 'warning' : 'problem',
    seen,
    why:
      others > 0
        ? 'it receives beacons of other nodes there, but they may not receive its own'
        : 'a machine normally receives its own broadcasts, so probably its firewall blocks UDP',
    remedy: firewallRemedy(evidence, 'udp', port),
  }
}

function ofOnlyOwnBeacons(
  evidence: Evidence,
  { port, heard }: BeaconDiagnostics,
  hearing: readonly ChosenInterface[],
): Finding {
  const whose = heard.alive > 0 ? 'beacons of its own machine' : 'its own beacons'
  const scan = couldScan(evidence, hearing) ? 'start the nodes with --scan (scan: true), or ' : ''
  const isLocal = hearing.every(({ loopback }) => loopback)
  const hasIpv4 = hearing.some(({ family }) => family === 'IPv4')
  const hasIpv6 = hearing.some(({ family }) => family === 'IPv6')
  const other = hasIpv4 && hasIpv6 ? '' : `use only ${hasIpv4 ? 'IPv6' : 'IPv4'}, `
  const [all, one] = hasIpv4 ? ['*', 'ITS-ADDRESS'] : ['[::]', '[ITS-ADDRESS]']
  return {
    code: 'only-own-beacons',
    severity: isCutOff(evidence) ? 'warning' : 'note',
    seen: `this node receives only ${whose} on ${listOf(hearing.map(nameOf))}, port ${port}`,
    why: isLocal
      ? 'no other node on this machine uses this beacon port'
      : `no other machine runs a node, or the others have another subnet or port, ${other}or a firewall or the network blocks broadcasts, as many VPNs and clouds do, or the access point isolates its clients, as in guest networks`,
    remedy: isLocal
      ? `start another node on this machine with beaconPort ${port} (--port ${port})`
      : `check that all nodes have the same subnet and port; if ping between two machines on WiFi fails, switch off AP isolation, or tunnel through SSH (docs/reference/networks.md#isolated-clients in the package); if the network blocks broadcasts, ${scan}start one node with --gossip-bind tcp://${all}:5671 and the others with --gossip-connect tcp://${one}:5671; if the firewall of this machine blocks them: ${firewallRemedy(evidence, 'udp', port)}`,
  }
}

function ofNeighbours(beacon: BeaconDiagnostics, isAlone: boolean): Finding {
  const { heard, last } = beacon
  const { address = '', msAgo = 0 } = last.alive ?? {}
  const seen = `this node received ${heard.alive} beacons of other nodes, the last from ${address}, ${formatAsSeconds(msAgo)} ago`
  if (!isAlone || !isOver(beacon, msAgo)) return fine('beacons-heard', seen)
  return {
    code: 'fell-silent',
    severity: 'warning',
    seen,
    why: 'no beacons arrive any more: the other nodes have stopped, or the network is interrupted',
    remedy: 'check that the other nodes still run, and check the WiFi or cable of both machines',
  }
}

/**
 * Nodes on an interface that this node does not use, unless they are peers through another
 * interface.
 */
function ofElsewhere(evidence: Evidence, beacon: BeaconDiagnostics): Finding[] {
  const { interface: choice, peers } = evidence
  const { address, uuid, msAgo, interface: name } = beacon.last.elsewhere ?? { msAgo: 0 }
  const used = choice?.chosen.map((chosen) => chosen.name) ?? []
  const isKnown = peers.some((peer) => peer.uuid === uuid && isThere(peer))
  if (name === undefined || used.includes(name) || isKnown) return []
  const reason = choice?.skipped.find((skipped) => skipped.name === name)?.reason ?? 'it is new'
  const all = [...new Set([...used, name])]
  const flags = all.map((each) => `--interface ${each.includes(' ') ? `'${each}'` : each}`)
  return [
    {
      code: 'neighbours-elsewhere',
      severity: severityOf(evidence, beacon, { kind: 'elsewhere', alone: 'warning' }),
      seen: `${beacon.heard.elsewhere} beacons of other nodes arrived on ${name}, the last from ${address}, ${formatAsSeconds(msAgo)} ago; ${name} is not used: ${reason}`,
      why: 'this node does not connect to nodes on an interface that it does not use',
      remedy: `use ${name} too: ${flags.join(' ')}, or interface: ['${all.join("', '")}']`,
    },
  ]
}

/**
 * The severity of receiving beacons of a kind that leads to no peer.
 * @param alone the severity if the node has no peers.
 */
function severityOf(
  evidence: Evidence,
  beacon: BeaconDiagnostics,
  { kind, alone }: { readonly kind: BeaconKind; readonly alone: Severity },
): Severity {
  const last = relevantBeacons(evidence, beacon).last[kind]
  // Old beacons do not explain the current state.
  if (last === undefined || isOver(beacon, last.msAgo)) return 'note'
  // With only local peers it is just a warning: a developer may run all nodes on one laptop, on
  // somebody else's network.
  return ({ nobody: alone, machine: 'warning', network: 'note' } as const)[reachOf(evidence)]
}

/** Beacons that do not lead to a peer. */
function ofUnusableBeacons(evidence: Evidence, beacon: BeaconDiagnostics): Finding[] {
  const { security } = evidence
  const { heard, last, port } = beacon
  const found: Finding[] = []

  const graded = (kind: BeaconKind, alone: Severity): Severity =>
    severityOf(evidence, beacon, { kind, alone })
  const of = (kind: 'secure' | 'open' | 'foreign' | 'otherVersion' | 'impostor' | 'noise') => {
    const { address = '', msAgo = 0 } = last[kind] ?? {}
    return `the last from ${address}, ${formatAsSeconds(msAgo)} ago`
  }

  if (heard.impostor > 0) {
    found.push({
      code: 'duplicate-uuid',
      severity: isOver(beacon, last.impostor?.msAgo ?? 0) ? 'note' : 'problem',
      seen: `${heard.impostor} beacons have the uuid of this node, but another address, ${of('impostor')}`,
      why: 'another node has the same uuid, or something repeats the beacons of this node; peers cannot tell them apart',
      remedy:
        'restart the copy with a state folder of its own, or find the relay, bridge or VPN that repeats broadcasts',
    })
  }

  if (heard.secure > 0) {
    const whose = security ? 'another sealed network' : 'a sealed network'
    const seen = `${heard.secure} beacons come from nodes of ${whose}, ${of('secure')}`
    const severity = graded('secure', 'problem')
    found.push(ofOutsider(security ? 'other-key' : 'sealed', { seen, severity }))
  }

  if ((heard.open ?? 0) > 0) {
    const seen = `${heard.open} beacons come from nodes that do not encrypt, ${of('open')}`
    const severity = graded('open', 'problem')
    found.push(ofOutsider('open', { seen, severity }))
  }

  if (heard.foreign > 0) {
    found.push({
      code: 'foreign-network',
      severity: graded('foreign', 'warning'),
      seen: `${heard.foreign} beacons come from another subnet, ${of('foreign')}`,
      why: 'this node does not connect to nodes of another subnet, because it usually cannot reach them',
      remedy:
        'give both machines addresses of one subnet with the same netmask, or use another interface (interface, --interface)',
    })
  }

  if (heard.otherVersion > 0) {
    found.push({
      code: 'other-version',
      severity: graded('otherVersion', 'warning'),
      seen: `${heard.otherVersion} beacons have an unknown version or size, ${of('otherVersion')}`,
      why: 'this node cannot connect to their senders',
      remedy:
        'check which program runs there: Lyre supports beacons of version 1, as Zyre sends them',
    })
  }

  if (heard.noise > 0) {
    found.push({
      code: 'noise',
      severity: 'note',
      seen: `${heard.noise} datagrams at port ${port} are not beacons, ${of('noise')}`,
      why: 'another program uses this port; a few such datagrams do no harm',
      remedy: 'if there are many, choose another port for all nodes (beaconPort, --port)',
    })
  }

  return found
}
