// Findings about the interfaces that a node uses, and those that it does not use.

import { isLinkLocal } from '../../../../protocol/base/addresses.ts'
import { prefixOf } from '../../../../protocol/discovery/subnets.ts'
import { formatAsSeconds } from '../../../base/durations.ts'
import { type InterfaceChoice, kindOf, type SkippedInterface } from '../../discovery/interfaces.ts'
import type { ChosenInterface } from '../../node-addresses.ts'
import type { Finding } from '../../warnings/finding.ts'
import type { Evidence } from './evidence.ts'
import { isCutOff } from './peer-locality.ts'
import { fine, listOf, nameOf } from './text-helpers.ts'

const WORSE = {
  virtual: {
    code: 'only-virtual',
    why: 'its beacons reach only containers, virtual machines or a tunnel, not the local network',
    remedy:
      'connect this machine to a network, or choose the interface of that network (interface, --interface)',
  },
  'link-local': {
    code: 'only-link-local',
    why: 'this machine got no address from a router, so it finds only machines on the same link that have none either',
    remedy: 'check the cable or the WiFi, and whether DHCP works on the router',
  },
  loopback: {
    code: 'only-loopback',
    why: 'its beacons do not leave this machine',
    remedy: 'connect this machine to a network; the node then uses it by itself',
  },
} as const

const NO_INTERFACE: Finding = {
  code: 'no-interface',
  severity: 'problem',
  seen: 'this machine has no usable interface',
  why: 'without an address, the node cannot find peers',
  remedy: 'run ip address: the network may be down, or the machine got no address',
}

/** One finding for each interface that is used, and one for each reason why others are not. */
export function ofInterfaces(evidence: Evidence): Finding[] {
  const { interface: choice } = evidence
  if (choice === null) return []
  const used = choice.chosen.map((chosen) =>
    hasNoNeighbours(chosen) ? ofHost(chosen, evidence) : ofChosen(chosen, choice),
  )
  const skipped = new Map<string, SkippedInterface[]>()
  for (const each of choice.skipped) {
    skipped.set(each.reason, [...(skipped.get(each.reason) ?? []), each])
  }
  const names = choice.chosen.map(({ name }) => name)
  const unlisted = choice.unlisted === undefined ? [] : [ofUnlisted(choice, choice.unlisted)]
  return [
    ...(used.length === 0 ? [NO_INTERFACE] : used),
    ...unlisted,
    ...[...skipped].map(([reason, all]) => ofSkipped(reason, { all, names })),
  ]
}

function ofChosen(chosen: ChosenInterface, choice: InterfaceChoice): Finding {
  const { beaconsTo, reason, quiet } = chosen
  if (quiet) return fine('interface-used', `${nameOf(chosen)} can be dialled: ${reason}`)
  const seen = `beacons leave by ${nameOf(chosen)} to ${beaconsTo}: ${reason}`
  const kind = kindOf(chosen)
  // A link-local address is fine beside a real network address, because IPv6 always adds one.
  const isBeside = isLinkLocal(chosen.address) && choice.chosen.some(isNetwork)
  if (kind === 'network' || isBeside || chosen.heard || chosen.named)
    return fine('interface-used', seen)
  return { severity: 'warning', seen, ...WORSE[kind] }
}

/** Whether the netmask is /32, as in many clouds. IPv6 beacons do not depend on the netmask. */
export function hasNoNeighbours(chosen: ChosenInterface): boolean {
  return chosen.family === 'IPv4' && !chosen.loopback && prefixOf(chosen) === 32
}

function ofHost(chosen: ChosenInterface, evidence: Evidence): Finding {
  const { interface: choice, gossip, seeds = [] } = evidence
  const hasOthers = choice?.chosen.some((one) => !one.loopback && !hasNoNeighbours(one)) === true
  const isFine = hasOthers || gossip !== null || seeds.length > 0 || !isCutOff(evidence)
  return {
    code: 'no-neighbours',
    severity: isFine ? 'note' : 'warning',
    seen: `the network of ${nameOf(chosen)} has a netmask of /32, so it contains only this machine`,
    why: 'beacons cannot reach other machines from there',
    remedy:
      "name other nodes as seeds (seeds: 'tcp://10.0.0.5:5681', --connect tcp://10.0.0.5:5681), or use a gossip hub (gossipConnect, --gossip-connect)",
  }
}

/** A failure to list the interfaces counts as resolved if it is older than this. */
const UNLISTED_MS = 5_000

function ofUnlisted(
  { chosen }: InterfaceChoice,
  { count, error, msAgo, code }: NonNullable<InterfaceChoice['unlisted']>,
): Finding {
  // With interfaces that the user named, the node does not need the list.
  const isHarmless = msAgo > UNLISTED_MS || chosen.every(({ named }) => named)
  return {
    code: 'interfaces-unlisted',
    severity: isHarmless ? 'note' : 'warning',
    seen: `the system did not list its network interfaces ${count} times, the last ${formatAsSeconds(msAgo)} ago: ${error}`,
    why: 'the node keeps its addresses, but does not notice new ones',
    remedy:
      code === 'files-exhausted'
        ? 'let the process open more files: ulimit -n 4096, or LimitNOFILE=4096 in its systemd unit'
        : 'in the systemd unit, add AF_NETLINK to RestrictAddressFamilies',
  }
}

function isNetwork(chosen: ChosenInterface): boolean {
  return kindOf(chosen) === 'network'
}

/** @param names the interfaces that the node uses. A skipped address may belong to one of them. */
function ofSkipped(
  reason: string,
  { all, names }: { readonly all: readonly SkippedInterface[]; readonly names: readonly string[] },
): Finding {
  const [{ code } = {}] = all
  const seen = `${listOf(all.map(nameOf))} not used: ${reason}`
  const isNeeded = all.some(({ name, address }) => !names.includes(name) && !isLoopback(address))

  if (code === 'cannot-listen') {
    return {
      code: 'inbox-failed',
      severity: 'warning',
      seen,
      why: 'peers cannot connect to this node there',
      remedy: 'choose another mailboxPort (--mailbox-port), or a wider range',
    }
  }

  if (!isNeeded) return fine('interface-skipped', seen)
  return {
    code: 'interface-skipped',
    severity: 'note',
    seen,
    why: 'this node does not find nodes that only this interface reaches',
    remedy:
      code === 'ipv6-off'
        ? 'if you need them, leave out ipv6: false'
        : 'if you need them, name it (interface, --interface)',
  }
}

function isLoopback(address: string): boolean {
  return address.startsWith('127.') || address === '::1'
}
