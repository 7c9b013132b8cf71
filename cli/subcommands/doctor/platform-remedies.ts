// Adapts the remedies of `lyre doctor` to other systems. By default they name Linux tools, because
// most nodes run on Linux.

/** The ports that a remedy is about. */
export interface Ports {
  readonly udp: number
  /** One port, or a range such as `49152-49160`. */
  readonly tcp: string
}

/** The commands and advice for one operating system. */
interface Tools {
  readonly addresses: string
  readonly routes: string
  readonly showPortOwner: (protocol: 'UDP' | 'TCP') => string
  readonly allow: (ports: Ports) => string
  readonly moreFiles: string
  readonly setClock: string
  readonly busy: string
}

const WINDOWS: Tools = {
  addresses: 'ipconfig',
  routes: 'route print',
  showPortOwner: (protocol) => `netstat -ano -p ${protocol}`,
  allow: ({ udp, tcp }) => {
    const rule = 'netsh advfirewall firewall add rule name=Lyre dir=in action=allow'
    return `as administrator, run ${rule} protocol=UDP localport=${udp}, then ${rule} protocol=TCP localport=${tcp}; also remove rules that block node.exe`
  },
  moreFiles: 'close files and connections that the program does not need',
  setClock: 'as administrator, run w32tm /resync',
  busy: 'Task Manager',
}

const BSD: Tools = {
  addresses: 'ifconfig',
  routes: 'netstat -rn',
  showPortOwner: (protocol) => `sudo lsof -nP -i${protocol}`,
  allow: ({ udp, tcp }) => `let UDP ${udp} and TCP ${tcp} pass the packet filter`,
  moreFiles: 'run ulimit -n 4096 before the node starts',
  setClock: 'turn on the network time of the system',
  busy: 'top',
}

const MACOS: Tools = {
  ...BSD,
  allow: () => 'System Settings, Network, Firewall, Options: allow incoming connections for node',
  setClock: 'System Settings, General, Date & Time: set the time automatically',
}

/** The tools that only Linux has. */
const OF_LINUX = /\b(ufw|iptables|ss|ip (-6 )?(address|route|link)|systemd|timedatectl|top$)\b/

/** The remedy of a finding, with the tools of this system. */
export function remedyOn(
  platform: NodeJS.Platform,
  { code, remedy }: { readonly code: string; readonly remedy: string },
): string {
  if (platform === 'linux' || platform === 'android' || !OF_LINUX.test(remedy)) return remedy

  const tools = toolsOf(platform)
  const otherPort = 'give all nodes another port (beaconPort, --port)'
  switch (code) {
    case 'no-interface':
      return `run ${tools.addresses}: the network may be down, or the machine got no address`
    case 'interfaces-unlisted':
      return 'give an address of this machine (interface, --interface 192.168.1.7)'
    case 'beacon-port-taken':
      return `end that program (${tools.showPortOwner('UDP')} shows it), or ${otherPort}`
    case 'mdns-closed':
      return `find the program that blocks the port: ${tools.showPortOwner('UDP')}`
    case 'gossip-port-taken':
      return `find the program that has the port: ${tools.showPortOwner('TCP')}. Mostly it is another hub on this machine`
    case 'own-beacons-missing':
      return 'use 127.0.0.1 too'

    case 'send-failed': {
      const permission =
        'System Settings, Privacy & Security, Local Network: allow the terminal or editor; '
      return `${platform === 'darwin' ? permission : ''}check the firewall, the interface (${tools.addresses}) and the routes (${tools.routes})`
    }

    case 'clock-low':
      return tools.setClock
    case 'machine-busy':
      return `find the busy programs: ${tools.busy}`
    default:
      return remedy.includes('ulimit') ? tools.moreFiles : remedy
  }
}

/** Instructions for opening the ports in a platform's built-in firewall. */
export function allowOn(platform: NodeJS.Platform, ports: Ports): string {
  return toolsOf(platform).allow(ports)
}

function toolsOf(platform: NodeJS.Platform): Tools {
  return platform === 'win32' ? WINDOWS : platform === 'darwin' ? MACOS : BSD
}
