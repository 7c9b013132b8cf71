// Advice for the firewall of the operating system on which a node runs.

import type { Evidence } from './evidence.ts'

/**
 * How to let inbound traffic pass.
 * @param ports one port, or a range such as `49152-49160`.
 */
export function firewallRemedy(
  { platform = 'linux' }: Evidence,
  protocol: 'udp' | 'tcp',
  ports: number | string,
): string {
  const name = protocol.toUpperCase()
  switch (platform) {
    case 'linux':
    case 'android':
      return `sudo ufw allow ${String(ports).replace('-', ':')}/${protocol}, or sudo firewall-cmd --add-port=${ports}/${protocol}`
    case 'win32':
      return `in Windows Firewall, remove rules that block node.exe, and as administrator run netsh advfirewall firewall add rule name=Lyre dir=in action=allow protocol=${name} localport=${ports}`
    case 'darwin':
      return 'in System Settings, Network, Firewall, Options of macOS, allow incoming connections for node'
    default:
      return `let ${name} ${ports} pass the packet filter`
  }
}
