// `lyre doctor` turns the diagnostics of its node and the facts about the machine into findings.
// These functions are pure. Findings that need only a node come from findingsOf() of the API. This
// file adds those that need facts about the machine.

import { andMore } from '../../../protocol/base/short-lists.ts'
import { type Evidence, type Finding, findingsOf, worstFirst } from '../../../src/index.ts'
import type { Detour } from './detours.ts'
import type { Facts, Firewall } from './machine-facts.ts'
import { allowOn, type Ports, remedyOn } from './platform-remedies.ts'

/** Why a node could not start with the given options. */
export interface StartFailure {
  /** The resource that was not available. */
  readonly what:
    | 'interface'
    | 'interfaces'
    | 'scan'
    | 'beacon-port'
    | 'mailbox-port'
    | 'gossip-port'
    | 'other'
  readonly message: string
  /** The error code of the operating system, such as EADDRINUSE, or an empty text. */
  readonly code: string
  /** The process that is using the port, if known. */
  readonly portOwner?: string | undefined
  /**
   * The endpoint at which `doctor` connected to that process, to find out whether it is a node or a
   * hub.
   */
  readonly portOwnerAt?: string | undefined
}

/** Everything that the findings are made from. */
export interface Examined {
  /** Undefined if no node could start. */
  readonly node: Evidence | undefined
  readonly failures: readonly StartFailure[]
  readonly facts: Facts
  readonly detours?: readonly Detour[]
  /** The createLyre() call that uses the key, as source text. Undefined in an open network. */
  readonly sealing?: string | undefined
  readonly beaconPort: number
  /** The ports of --mailbox-port, which a firewall has to let in. */
  readonly mailboxPorts: { readonly from: number; readonly to: number } | undefined
  /** The largest event loop lag. */
  readonly lateMs: number
  /** How far the wall clock and the monotonic clock drifted apart. */
  readonly jumpedMs: number
}

/** A finding about the node or the machine. */
export interface Diagnosis extends Omit<Finding, 'code'> {
  readonly code: string
}

const RULES_MAX = 4
/** The ports to recommend if the user chose none: the start of the dynamic port range. */
const SUGGESTED = { from: 49_152, to: 49_160 }
/** How many file descriptors a node without peers needs. */
const OWN_FILES = 64
/** How many sockets each peer needs. */
const PEER_FILES = 2
/** The default limit of a node for its peers. */
const PEERS_MAX = 1_024
const LATE_MS = 500
const JUMPED_MS = 500
/**
 * A clock that shows an earlier year is wrong. Machines whose clock has no battery start in 1970.
 */
const YEAR_MIN = 2_024

/** All findings, the worst first. */
export function examine(examined: Examined): Diagnosis[] {
  const { platform } = examined.facts
  const isPortless = examined.failures.some(({ what }) => what === 'beacon-port')
  const all =
    examined.node === undefined
      ? []
      : findingsOf({ ...withoutProbes(examined.node, examined), platform })
  // If the port was not available, `doctor` itself turned the beacons off.
  const found = all.filter(({ code }) => code !== 'beacons-off' || !isPortless)

  const diagnoses: Diagnosis[] = [
    ...examined.failures.map((failure) => ofFailure(failure, examined)),
    ...found.map((finding) => withTunnel(finding, examined)),
    ...ofKey(examined),
    ...ofFirewalls(examined, found),
    ...ofSurroundings(examined, found),
    ...ofWireless(examined),
    ...ofHardware(examined),
    ...ofLimits(examined),
    ...ofClocks(examined),
  ]

  return worstFirst(diagnoses).map((one) => ({
    ...one,
    remedy: remedyOn(platform, one),
  }))
}

/** If a tunnel explains why nodes cannot be reached, their firewalls are not to blame. */
function withTunnel(finding: Finding, { detours: [detour] = [] }: Examined): Diagnosis {
  if (finding.code !== 'peer-unreachable' || detour === undefined) return finding
  const { address, own, tunnel } = detour
  return {
    ...finding,
    why: `${address} is on the subnet of ${own}, but this machine sends to it through ${tunnel}, so a VPN or another tunnel has taken that subnet`,
    remedy: `allow access to the local network in the settings of the VPN, or turn ${tunnel} off. With Tailscale, run sudo tailscale set --accept-routes=false`,
  }
}

function portsOf(examined: Examined): Ports {
  return { udp: examined.beaconPort, tcp: rangeOf(examined, '-') }
}

function ofKey({ sealing }: Examined): Diagnosis[] {
  if (sealing === undefined) return []
  return [
    {
      code: 'network-sealed',
      severity: 'note',
      seen: 'this command uses the key of a sealed network',
      why: 'programs run open if they do not find this key, or have started before it was saved',
      remedy: sealing,
    },
  ]
}

/**
 * The diagnostics without the connections that `doctor` made to find out which program uses a port.
 */
function withoutProbes(node: Evidence, { failures }: Examined): Evidence {
  const isAsked = ({ endpoint }: { readonly endpoint: string }) =>
    !failures.some(({ portOwnerAt }) => portOwnerAt === endpoint)
  const { gossip, seeds = [] } = node
  const hubs = gossip?.hubs.filter(isAsked) ?? []
  return { ...node, seeds: seeds.filter(isAsked), gossip: gossip && { ...gossip, hubs } }
}

/** Whether the process that is using the port answered as a node or a hub. */
function isLyre({ portOwnerAt }: StartFailure, node: Evidence | undefined): boolean {
  const seed = node?.seeds?.find(({ endpoint }) => endpoint === portOwnerAt)
  const hub = node?.gossip?.hubs.find(({ endpoint }) => endpoint === portOwnerAt)
  return seed?.state === 'entered' || seed?.state === 'found' || hub?.state === 'connected'
}

function ofFailure(failure: StartFailure, { beaconPort, node, facts }: Examined): Diagnosis {
  const { what, message, code, portOwner, portOwnerAt } = failure
  if (portOwnerAt !== undefined && isLyre(failure, node)) {
    const who = what === 'gossip-port' ? 'a gossip hub' : 'a node'
    return {
      code: 'port-in-use',
      severity: 'ok',
      seen: `${who} on this machine already runs at ${portOwnerAt}, with the port that you gave`,
      why: '',
      remedy: '',
    }
  }

  const seen = portOwner === undefined ? message : `${message}; it belongs to ${portOwner}`
  const problem = { severity: 'problem', seen } as const
  switch (what) {
    case 'interface':
      return {
        ...problem,
        code: 'no-interface',
        why: 'without an address, the node cannot find peers',
        remedy: 'run ip address: the network may be down, or the machine got no address',
      }

    case 'interfaces':
      return {
        ...problem,
        code: 'interfaces-unlisted',
        why: 'a node with default settings takes its addresses from that list',
        remedy:
          'give an address of this machine (interface, --interface 192.168.1.7), or allow the list: in a systemd unit, add AF_NETLINK to RestrictAddressFamilies',
      }

    case 'scan':
      return {
        ...problem,
        code: 'scan-refused',
        why: 'a node with --scan does not start on this network',
        remedy: 'leave out --scan (LYRE_SCAN)',
      }

    case 'beacon-port':
      return code === 'EACCES' && portOwner === undefined
        ? { ...problem, ...ofDenial(beaconPort, facts.platform) }
        : {
            ...problem,
            code: 'beacon-port-taken',
            why: 'another program uses the port and does not share it, as ZRE nodes do',
            remedy: `end that program (sudo ss -ulpn 'sport = :${beaconPort}' shows it), or give all nodes another port (beaconPort, --port)`,
          }

    case 'mailbox-port':
      return {
        ...problem,
        code: 'mailbox-port-taken',
        why: 'peers cannot connect to a node without a TCP port, and each node on a machine needs its own',
        remedy:
          'give a range with room for all nodes of this machine (mailboxPort, --mailbox-port 49152-49250)',
      }

    case 'gossip-port':
      return {
        ...problem,
        code: 'gossip-port-taken',
        why: 'other nodes know this hub, and it is not there',
        remedy:
          'find the program that has the port: sudo ss -tlpn. Mostly it is another hub on this machine',
      }

    case 'other':
      return {
        ...problem,
        code: 'start-failed',
        why: 'the node cannot start with these options',
        remedy: 'check the options and the message of the operating system',
      }
  }
}

/** Explains EACCES on the beacon port, whose cause depends on the system. */
function ofDenial(
  port: number,
  platform: NodeJS.Platform,
): Pick<Diagnosis, 'code' | 'why' | 'remedy'> {
  const otherPort = 'give all nodes another port (beaconPort, --port)'
  if (platform === 'win32') {
    return {
      code: 'beacon-port-taken',
      why: 'another program uses the port and does not share it, or Windows has reserved it for Hyper-V or WSL',
      remedy: `end that program (netstat -ano -p UDP shows it, and netsh interface ipv4 show excludedportrange protocol=udp the reserved ports), or ${otherPort}`,
    }
  }
  const code = 'beacon-port-forbidden'
  if (port < 1_024) {
    const remedy = 'give all nodes a port above 1023 (beaconPort, --port)'
    return { code, why: 'only root may use ports below 1024', remedy }
  }
  const why = 'a sandbox or a security policy, such as SELinux, forbids this port'
  return { code, why, remedy: `allow the port there, or ${otherPort}` }
}

// Firewalls.

/** The firewalls that filter only one address family. */
const FAMILIES: Readonly<Partial<Record<Firewall['kind'], 'IPv4' | 'IPv6'>>> = {
  iptables: 'IPv4',
  ip6tables: 'IPv6',
}

function ofFirewalls(examined: Examined, found: readonly Finding[]): Diagnosis[] {
  const isBlamed = found.some(
    ({ code, severity }) =>
      (code === 'own-beacons-missing' && severity === 'problem') ||
      code === 'inbound-blocked' ||
      code === 'send-failed',
  )

  const families = examined.node?.interface?.chosen.map(({ family }) => family) ?? []
  const firewalls = examined.facts.firewalls.filter(({ kind }) => {
    const family = FAMILIES[kind]
    return family === undefined || families.length === 0 || families.includes(family)
  })

  return firewalls.map((firewall): Diagnosis => {
    const { kind, rules } = firewall
    const shown = rules.slice(0, RULES_MAX).join('; ')
    const more = andMore(rules.length - RULES_MAX, '; ')
    const ports = examined.mailboxPorts
    const isOut = rules.some((rule) => /output/i.test(rule))
    const isTables = kind === 'iptables' || kind === 'ip6tables'
    const out = isTables && isOut ? ` && ${commandOut(kind, examined)}` : ''
    const fixed =
      ports === undefined ? ', and start nodes with --mailbox-port 49152-49160 (mailboxPort)' : ''

    return {
      code: 'firewall',
      severity: isBlamed ? 'warning' : 'note',
      seen: `${kind} is active${shown === '' ? '' : `: ${shown}${more}`}`,
      why: isBlamed
        ? 'it may block datagrams or connections'
        : 'it lets our own beacons pass, but may block TCP connections from other nodes',
      remedy: `allow UDP ${examined.beaconPort} and TCP ${rangeOf(examined, '-')}: ${commandsOf(kind, examined)}${out}${fixed}`,
    }
  })
}

function rangeOf({ mailboxPorts: { from, to } = SUGGESTED }: Examined, between: string): string {
  return from === to ? String(from) : `${from}${between}${to}`
}

/** A command that allows outgoing beacons. */
function commandOut(tool: 'iptables' | 'ip6tables', { beaconPort }: Examined): string {
  return `sudo ${tool} -I OUTPUT -p udp --dport ${beaconPort} -j ACCEPT`
}

/** A command that opens the ports of the node. */
function commandsOf(kind: Firewall['kind'], examined: Examined): string {
  const { beaconPort: udp } = examined
  switch (kind) {
    case 'ufw':
      return `sudo ufw allow ${udp}/udp && sudo ufw allow ${rangeOf(examined, ':')}/tcp`
    case 'firewalld':
      return `sudo firewall-cmd --permanent --add-port=${udp}/udp --add-port=${rangeOf(examined, '-')}/tcp && sudo firewall-cmd --reload`
    case 'iptables':
    case 'ip6tables':
      return `sudo ${kind} -I INPUT -p udp --dport ${udp} -j ACCEPT && sudo ${kind} -I INPUT -p tcp --dport ${rangeOf(examined, ':')} -j ACCEPT`
    case 'nftables':
      return `sudo nft insert rule inet filter input udp dport ${udp} accept && sudo nft insert rule inet filter input tcp dport ${rangeOf(examined, '-')} accept, with the names of your table and chain`
    case 'macOS':
    case 'Windows Firewall':
      return allowOn(examined.facts.platform, portsOf(examined))
  }
}

// WSL and containers.

function ofSurroundings(
  { facts, beaconPort, node }: Examined,
  found: readonly Finding[],
): Diagnosis[] {
  const codes = found.map(({ code }) => code)
  const isAlone = !codes.includes('peers-there') || codes.includes('only-local-peers')
  // On loopback, the node needs no network.
  const isLocal = node?.interface?.chosen.every(({ loopback }) => loopback) === true
  const severity = isAlone && !isLocal ? 'warning' : 'note'
  const hub =
    'make a node that all can reach a gossip hub (--gossip-bind *:5671), and name it here (--gossip-connect)'

  const all: Diagnosis[] = []
  if (facts.wsl !== null) {
    all.push({
      code: 'wsl',
      severity,
      seen: `this is WSL ${facts.wsl}`,
      why:
        facts.wsl === 2
          ? 'it is behind a NAT of Windows, which stops broadcasts; mirrored networking lets some of them pass'
          : 'it uses the network of Windows, and the firewall of Windows decides',
      remedy:
        facts.wsl === 2
          ? `write networkingMode=mirrored below [wsl2] in .wslconfig, run wsl --shutdown, and allow UDP ${beaconPort} in the firewall of Windows; if that is not enough, ${hub}`
          : `allow node.exe or UDP ${beaconPort} in the firewall of Windows`,
    })
  }

  if (facts.container !== null) {
    all.push({
      code: 'container',
      severity,
      seen: `this is a container (${facts.container})`,
      why: 'on its own bridge it can reach other containers, but not the network of its host',
      remedy: `use the network of the host (docker run --network host), or ${hub}`,
    })
  }

  return all
}

function ofWireless({ facts, node }: Examined): Diagnosis[] {
  const used = node?.interface?.chosen.map(({ name }) => name) ?? []
  return facts.wireless
    .filter(({ name }) => used.includes(name))
    .map(({ name, powerSave }): Diagnosis => {
      if (powerSave === false) {
        const seen = `${name} is WiFi, and its power saving is off`
        return { code: 'wifi', severity: 'ok', seen, why: '', remedy: '' }
      }
      const isOn = powerSave === true
      const connection = `"$(nmcli -e no -g GENERAL.CONNECTION device show ${name})"`
      return {
        code: isOn ? 'wifi-power-save' : 'wifi',
        severity: isOn ? 'warning' : 'note',
        seen: isOn
          ? `${name} is WiFi, and its power saving is on`
          : `${name} is WiFi; without the tool iw, its power saving is unknown`,
        why: 'a radio that sleeps receives broadcasts late or not at all, so nodes are found slowly and look evasive',
        remedy: isOn
          ? `run sudo iw dev ${name} set power_save off; to keep it off, with NetworkManager: sudo nmcli connection modify ${connection} 802-11-wireless.powersave 2`
          : 'run sudo apt install iw, then run lyre doctor again',
      }
    })
}

function ofHardware({ facts, node }: Examined): Diagnosis[] {
  const choice = node?.interface
  if (choice === undefined || choice === null) return []
  const known = [...choice.chosen, ...choice.skipped].map(({ name }) => name)
  return facts.hardware
    .filter(({ name }) => !known.includes(name))
    .map(({ name, state }) => ({
      code: 'interface-idle',
      severity: 'note',
      seen: `${name} has no address, and its state is ${state}`,
      why: 'nodes that are only reachable through it are not found',
      remedy:
        state === 'up' ? 'it waits for an address: check DHCP' : 'check its cable or the WiFi',
    }))
}

// Resource limits and clocks.

function ofLimits({ facts: { openFilesMax }, node }: Examined): Diagnosis[] {
  if (openFilesMax === null) return []
  const peersMax = Math.max(0, Math.floor((openFilesMax - OWN_FILES) / PEER_FILES))
  const peers = node?.peers.length ?? 0
  if (peersMax >= PEERS_MAX) {
    const seen = `the limit of ${openFilesMax} open files is enough for ${PEERS_MAX} peers`
    return [{ code: 'file-limit', severity: 'ok', seen, why: '', remedy: '' }]
  }
  return [
    {
      code: 'file-limit',
      severity: peersMax <= peers ? 'problem' : peersMax < 100 ? 'warning' : 'note',
      seen: `the limit of ${openFilesMax} open files is enough for about ${peersMax} peers`,
      why: 'each peer needs two sockets; beyond the limit, connections fail with EMFILE',
      remedy:
        'run ulimit -n 4096 before the node starts, or set LimitNOFILE=4096 in its systemd unit',
    },
  ]
}

function ofClocks({ facts: { year }, lateMs, jumpedMs }: Examined): Diagnosis[] {
  const all: Diagnosis[] = []
  if (year < YEAR_MIN) {
    all.push({
      code: 'clock-low',
      severity: 'note',
      seen: `the clock of this machine is in the year ${year}`,
      why: 'Lyre does not need the date, but logs and certificates do',
      remedy: 'set it by the network: timedatectl set-ntp true',
    })
  }

  if (Math.abs(jumpedMs) > JUMPED_MS) {
    all.push({
      code: 'clock-jumped',
      severity: 'note',
      seen: `the clock jumped by ${Math.round(jumpedMs)} ms meanwhile`,
      why: 'the machine slept, or its clock was corrected; peers may look silent for a while',
      remedy: 'run lyre doctor again later',
    })
  }

  if (lateMs > LATE_MS) {
    all.push({
      code: 'machine-busy',
      severity: 'warning',
      seen: `this process waited ${Math.round(lateMs)} ms for the processor`,
      why: 'if a node waits for seconds, it looks evasive to its peers, and they to it',
      remedy: 'find the busy programs: top',
    })
  }

  return all
}
