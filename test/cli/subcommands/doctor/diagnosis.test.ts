/** What `lyre doctor` finds on simulated machines with one problem each. */

import t from 'tap'
import { findDetours } from '../../../../cli/subcommands/doctor/detours.ts'
import {
  type Examined,
  examine,
  type StartFailure,
} from '../../../../cli/subcommands/doctor/diagnosis.ts'
import {
  type Facts,
  gatherFacts,
  hasInterface,
  type Machine,
  portOwnerOf,
} from '../../../../cli/subcommands/doctor/machine-facts.ts'
import { instantNode } from '../../../support/instant-node.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { World } from '../../../support/world.ts'

/** A machine that has only these files, folders and tools. */
function machine(
  has: {
    readonly files?: Readonly<Record<string, string>>
    readonly folders?: Readonly<Record<string, readonly string[]>>
    /** The output of tools by command line. */
    readonly tools?: Readonly<Record<string, string>>
  } & Partial<Pick<Machine, 'platform' | 'release' | 'variables' | 'now'>> = {},
): Machine {
  const { files = {}, folders = {}, tools = {}, ...more } = has
  return {
    platform: 'linux',
    release: '6.8.0-45-generic',
    variables: {},
    now: () => Date.UTC(2026, 10, 27),
    read: (path) => files[path],
    list: (path) => folders[path] ?? [],
    run: async (tool, args) => tools[[tool, ...args].join(' ')],
    ...more,
  }
}

/** The diagnostics of a node on eth0 and wlan0, alone or with a peer. */
async function node({ alone = true, loopback = false } = {}) {
  const world = new World()
  const [lo] = world.interfaces
  if (lo === undefined) throw new Error('the world has loopback')
  const eth0 = { ...lo, name: 'eth0', address: '10.1.0.1', netmask: '255.255.0.0', loopback: false }
  if (!loopback) world.interfaces = [eth0, { ...eth0, name: 'wlan0', address: '10.2.0.1' }]
  const lyre = instantNode({}, world.host())
  await lyre.start()
  if (!alone) await instantNode({}, world.host()).start()
  await world.advance(2_000)
  return lyre.diagnostics()
}

function seen(facts: Facts, more: Partial<Examined> = {}): Examined {
  const none = { node: undefined, failures: [], mailboxPorts: undefined, lateMs: 0, jumpedMs: 0 }
  return { ...none, beaconPort: 5_670, facts, ...more }
}

/** The findings on a machine whose code begins with this text. */
async function found(of: Machine, code: string, more: Partial<Examined> = {}) {
  const all = examine(seen(await gatherFacts(of), more))
  return all.filter((finding) => finding.code.startsWith(code))
}

t.test('a machine without readable facts has no findings', async (t) => {
  t.same(examine(seen(await gatherFacts(machine()))), [])
  const windows = machine({ platform: 'win32', files: { '/.dockerenv': '' } })
  t.same(examine(seen(await gatherFacts(windows))), [])
})

t.test('firewalls are recognised, with commands to open our ports', async (t) => {
  const ufw = machine({ files: { '/etc/ufw/ufw.conf': 'LOGLEVEL=low\nENABLED=yes\n' } })
  const [closed] = await found(ufw, 'firewall')
  t.match(closed, { severity: 'note', seen: 'ufw is active' })
  t.match(closed?.remedy, 'sudo ufw allow 5670/udp && sudo ufw allow 49152:49160/tcp, and start')
  const [own] = await found(ufw, 'firewall', {
    beaconPort: 5_999,
    mailboxPorts: { from: 7_000, to: 7_000 },
  })
  t.match(own?.remedy, /allow 5999\/udp && sudo ufw allow 7000\/tcp$/)
  t.same(await found(machine({ files: { '/etc/ufw/ufw.conf': 'ENABLED=no' } }), 'firewall'), [])

  const firewalld = machine({
    tools: { 'firewall-cmd --state': 'running\n', 'firewall-cmd --list-ports': '22/tcp\n' },
  })
  t.match(
    await found(firewalld, 'firewall'),
    wholeList([
      { seen: 'firewalld is active: open ports: 22/tcp', remedy: /--add-port=49152-49160\/tcp/ },
    ]),
  )
  const mac = machine({
    platform: 'darwin',
    tools: {
      '/usr/libexec/ApplicationFirewall/socketfilterfw --getglobalstate':
        'Firewall is enabled. (State = 1)\n',
    },
  })
  t.match(
    await found(mac, 'firewall'),
    wholeList([{ seen: 'macOS is active', remedy: /for node/ }]),
  )
  t.same(await found(machine({ platform: 'darwin' }), 'firewall'), [])
})

t.test('only packet filter rules that drop traffic are shown', async (t) => {
  const rules = [
    '-P INPUT DROP',
    '-P FORWARD DROP',
    '-P OUTPUT ACCEPT',
    '-A INPUT -i lo -j ACCEPT',
    '-A INPUT -p udp -m udp --dport 5670 -j DROP',
    '-A OUTPUT -p udp -j REJECT --reject-with icmp-port-unreachable',
    '-A DOCKER -j DROP',
  ]
  const [iptables] = await found(
    machine({ tools: { 'iptables -S': rules.join('\n') } }),
    'firewall',
  )
  t.equal(iptables?.seen, `iptables is active: ${[rules[0], rules[4], rules[5]].join('; ')}`)
  t.match(iptables?.remedy, /-I INPUT -p udp --dport 5670 -j ACCEPT.*-I OUTPUT -p udp/)
  const harmless = '-P INPUT ACCEPT\n-P FORWARD DROP\n-A FORWARD -j DROP\n'
  t.same(await found(machine({ tools: { 'iptables -S': harmless } }), 'firewall'), [])

  const ruleset = `table inet filter {
    chain input {
      type filter hook input priority filter; policy drop;
      iif "lo" accept
      tcp dport 22 accept
      udp dport 5670 drop
    }
    chain forward {
      type filter hook forward priority filter; policy drop;
      counter drop
    }
  }`
  t.match(
    await found(machine({ tools: { 'nft list ruleset': ruleset } }), 'firewall'),
    wholeList([{ seen: 'nftables is active: input: policy drop; udp dport 5670 drop' }]),
  )
  const many = Array.from({ length: 7 }, (_, port) => `-A INPUT -p tcp --dport ${port} -j DROP`)
  const [long] = await found(machine({ tools: { 'iptables -S': many.join('\n') } }), 'firewall')
  t.match(long?.seen, /--dport 3 -j DROP; and 3 more$/)
})

t.test('IPv6 rules are shown only if the node uses IPv6', async (t) => {
  const rules = '-P INPUT DROP\n-A OUTPUT -p udp -j DROP'
  const both = machine({ tools: { 'iptables -S': rules, 'ip6tables -S': rules } })
  const kinds = async (more: Partial<Examined>) =>
    (await found(both, 'firewall', more)).map(({ seen }) => seen.split(' ')[0])
  t.same(await kinds({}), ['iptables', 'ip6tables'], 'nobody knows what the node would have')
  const { interface: choice, ...rest } = await node()
  t.same(await kinds({ node: { interface: choice, ...rest } }), ['iptables'])
  const [eth0] = choice?.chosen ?? []
  if (eth0 === undefined) throw new Error('it is on eth0')
  const ipv6 = { chosen: [{ ...eth0, family: 'IPv6', address: 'fd00:7::1' } as const], skipped: [] }
  const only = { node: { interface: ipv6, ...rest } }
  t.same(await kinds(only), ['ip6tables'])
  const [remedy] = (await found(both, 'firewall', only)).map(({ remedy }) => remedy)
  t.match(remedy, /sudo ip6tables -I INPUT .* sudo ip6tables -I OUTPUT -p udp/)
})

t.test('a firewall is a warning only if traffic is missing', async (t) => {
  const ufw = machine({ files: { '/etc/ufw/ufw.conf': 'ENABLED=yes' } })
  const { beacon, ...rest } = await node()
  if (beacon === null) throw new Error('it beacons')
  const deaf = { ...beacon, networks: {}, last: {} }
  t.match(
    await found(ufw, 'firewall', { node: { ...rest, beacon } }),
    wholeList([{ severity: 'note' }]),
  )
  t.match(
    await found(ufw, 'firewall', { node: { ...rest, beacon: deaf } }),
    wholeList([{ severity: 'warning', why: /may block datagrams or connections/ }]),
  )
})

t.test('WSL and containers are recognised, and blamed if no other machine answers', async (t) => {
  const wsl2 = machine({ release: '5.15.153.1-microsoft-standard-WSL2' })
  const wsl1 = machine({ files: { '/proc/version': 'Linux version 4.4.0-19041-Microsoft' } })
  t.match(
    await found(wsl2, 'wsl', { node: await node() }),
    wholeList([
      {
        severity: 'warning',
        seen: 'this is WSL 2',
        remedy: /networkingMode=mirrored.*gossip-connect/,
      },
    ]),
  )

  const beside = await node({ alone: false })
  t.match(
    await found(wsl2, 'wsl', { node: beside }),
    wholeList([{ severity: 'warning' }]),
    'a local peer',
  )
  const peers = beside.peers.map((peer) => ({ ...peer, endpoint: 'tcp://10.1.0.9:49152' }))
  t.match(
    await found(wsl1, 'wsl', { node: { ...beside, peers } }),
    wholeList([{ severity: 'note', seen: 'this is WSL 1', remedy: /firewall of Windows/ }]),
  )

  for (const [kind, has] of [
    ['Docker', { files: { '/.dockerenv': '' } }],
    ['Podman', { files: { '/run/.containerenv': '' } }],
    ['Kubernetes', { variables: { KUBERNETES_SERVICE_HOST: '10.0.0.1' } }],
    ['systemd-nspawn', { files: { '/run/systemd/container': 'systemd-nspawn' } }],
    ['lxc', { files: { '/proc/1/cgroup': '1:name=systemd:/lxc/web\n' } }],
  ] as const) {
    const all = await found(machine(has), 'container', { node: await node() })
    t.match(all, wholeList([{ severity: 'warning', seen: `this is a container (${kind})` }]))
  }

  const local = { node: await node({ loopback: true }) }
  t.match(await found(wsl2, 'wsl', local), wholeList([{ severity: 'note' }]), 'not on loopback')
})

t.test('WiFi power saving is a finding if a node uses that interface', async (t) => {
  const wireless =
    'Inter-| sta-|   Quality        |   Discarded packets\n face | tus | link level noise |\n wlan0: 0000   54.  -56.  -256\n'
  const files = { '/proc/net/wireless': wireless }
  const tool = (state: string) => ({ 'iw dev wlan0 get power_save': `Power save: ${state}\n` })
  const used = { node: await node() }
  t.match(
    await found(machine({ files, tools: tool('on') }), 'wifi', used),
    wholeList([
      {
        code: 'wifi-power-save',
        severity: 'warning',
        remedy:
          /sudo iw dev wlan0 set power_save off; .*: sudo nmcli connection modify "\$\(.* wlan0\)"/,
      },
    ]),
  )
  t.match(
    await found(machine({ files, tools: tool('off') }), 'wifi', used),
    wholeList([{ severity: 'ok' }]),
  )
  t.match(
    await found(machine({ files }), 'wifi', used),
    wholeList([{ severity: 'note', remedy: /apt install iw, then run lyre doctor again/ }]),
  )
  const folders = {
    '/sys/class/net': ['lo', 'wlan0'],
    '/sys/class/net/wlan0/phy80211': ['name'],
    '/sys/class/net/wlan0/device': ['vendor'],
  }
  t.match(
    await found(machine({ folders, tools: tool('on') }), 'wifi', used),
    wholeList([{ severity: 'warning' }]),
  )
  t.same(await found(machine({ folders, tools: tool('on') }), 'wifi'), [], 'nobody uses it')
})

t.test('hardware without an address is a finding', async (t) => {
  const folders = {
    '/sys/class/net': ['lo', 'eth0', 'eth1', 'docker0'],
    '/sys/class/net/eth0/device': ['vendor'],
    '/sys/class/net/eth1/device': ['vendor'],
  }
  const down = machine({ folders, files: { '/sys/class/net/eth1/operstate': 'down\n' } })
  t.match(
    await found(down, 'interface-idle', { node: await node() }),
    wholeList([
      { severity: 'note', seen: 'eth1 has no address, and its state is down', remedy: /cable/ },
    ]),
  )
  t.ok(hasInterface(down, 'eth1'), 'which has no address, but is no mistake')
  t.notOk(hasInterface(down, 'nix0'))
  const up = machine({ folders, files: { '/sys/class/net/eth1/operstate': 'up\n' } })
  t.match(
    await found(up, 'interface-idle', { node: await node() }),
    wholeList([{ remedy: /DHCP/ }]),
  )
})

t.test('the file limit and the clock are checked', async (t) => {
  const limits = (count: string) =>
    machine({
      files: { '/proc/self/limits': `Max open files            ${count}   4096   files\n` },
    })
  t.match(await found(limits('1048576'), 'file-limit'), wholeList([{ severity: 'ok' }]))
  t.match(await found(limits('unlimited'), 'file-limit'), wholeList([{ severity: 'ok' }]))
  t.match(
    await found(limits('1024'), 'file-limit'),
    wholeList([{ severity: 'note', seen: /about 480 peers/ }]),
  )
  t.match(
    await found(limits('128'), 'file-limit'),
    wholeList([{ severity: 'warning', seen: /about 32 peers/ }]),
  )
  const crowd = { node: await node({ alone: false }) }
  t.match(
    await found(limits('65'), 'file-limit', crowd),
    wholeList([{ severity: 'problem', remedy: /ulimit/ }]),
  )
  t.match(
    await found(machine({ now: () => 0 }), 'clock-low'),
    wholeList([{ seen: /in the year 1970/ }]),
  )
  t.match(
    await found(machine(), '', { lateMs: 2_000, jumpedMs: -90_000 }),
    wholeList([
      { code: 'machine-busy', severity: 'warning', seen: /2000 ms/ },
      { code: 'clock-jumped', severity: 'note', seen: /by -90000 ms/ },
    ]),
  )
})

t.test('each failure to start is a problem with a remedy', async (t) => {
  const failures: readonly [StartFailure, string, RegExp][] = [
    [
      {
        what: 'beacon-port',
        message: 'in use',
        code: 'EADDRINUSE',
        portOwner: 'python3, process 7',
      },
      'beacon-port-taken',
      /in use; it belongs to python3, process 7.*sport = :5670/,
    ],
    [{ what: 'beacon-port', message: 'no', code: 'EACCES' }, 'beacon-port-forbidden', /policy/],
    [{ what: 'mailbox-port', message: 'no', code: 'EADDRINUSE' }, 'mailbox-port-taken', /range/],
    [{ what: 'gossip-port', message: 'no', code: 'EADDRINUSE' }, 'gossip-port-taken', /ss -tlpn/],
    [{ what: 'interface', message: 'none at all', code: '' }, 'no-interface', /ip address/],
    [{ what: 'other', message: 'no', code: 'EMFILE' }, 'start-failed', /options/],
  ]

  for (const [failure, code, words] of failures) {
    const [first] = await found(machine(), '', { failures: [failure] })
    t.match(first, { code, severity: 'problem' })
    t.match(`${first?.seen} ${first?.why} ${first?.remedy}`, words)
  }

  const [failure] = failures[0] ?? []
  const without = { ...(await node()), beacon: null }
  const failed = { failures: failure === undefined ? [] : [failure], node: without }
  t.same(await found(machine(), 'beacons-off', failed), [], 'nobody asked for no beacons')
})

t.test("the owner of a port comes from ss or from the kernel's table", async (t) => {
  const ss =
    'UNCONN 0 0 0.0.0.0:5670 0.0.0.0:* users:(("python3",pid=4711,fd=3),("sh",pid=1,fd=3))\n'
  const told = machine({ tools: { 'ss -H -ulpn sport = :5670': ss } })
  t.equal(await portOwnerOf(told, 5_670), 'python3, process 4711')
  const line =
    ' 2051: 00000000:1626 00000000:0000 07 00000000:00000000 00:00000000 00000000  1000        0 91829'
  const table = machine({ files: { '/proc/net/udp': `  sl  local_address\n${line} 2 0 0\n` } })
  t.equal(await portOwnerOf(table, 5_670), 'a process of user 1000')
  t.equal(await portOwnerOf(table, 5_671), undefined)
  t.equal(await portOwnerOf(machine(), 5_670), undefined)
})

t.test('a denied port is explained by its number and by the system', async (t) => {
  const failures = [{ what: 'beacon-port', message: 'no', code: 'EACCES' }]
  t.match(
    await found(machine(), '', { failures, beaconPort: 80 }),
    wholeList([{ code: 'beacon-port-forbidden', why: /below 1024/ }]),
  )
  t.match(
    await found(machine({ platform: 'win32' }), '', { failures }),
    wholeList([{ code: 'beacon-port-taken', remedy: /netstat -ano.*excludedportrange/ }]),
  )
})

t.test('Windows and macOS name the owner of a port', async (t) => {
  const table = '  UDP    0.0.0.0:56700   *:*    4\r\n  UDP    0.0.0.0:5670    *:*    1352\r\n'
  const windows = machine({ platform: 'win32', tools: { 'netstat -ano -p UDP': table } })
  t.equal(await portOwnerOf(windows, 5_670), 'process 1352')
  const mac = machine({
    platform: 'darwin',
    tools: { 'lsof -nP -iUDP:5670 -Fpc': 'p7\ncPython\nf3\n' },
  })
  t.equal(await portOwnerOf(mac, 5_670), 'Python, process 7')
})

t.test('Windows Firewall is recognised, with commands to open our ports', async (t) => {
  const profile = (name, value) =>
    `HKEY_LOCAL_MACHINE\\FirewallPolicy\\${name}Profile\r\n    EnableFirewall    REG_DWORD    0x${value}\r\n\r\n`
  const windows = (values) => ({ ...machine({ platform: 'win32' }), run: async () => values })
  t.match(
    await found(windows(profile('Domain', 0) + profile('Standard', 1)), 'firewall'),
    wholeList([
      {
        seen: /^Windows Firewall is active: private networks$/,
        remedy: /netsh advfirewall .*UDP localport=5670.*TCP localport=49152-49160/,
      },
    ]),
  )
  t.same(await found(windows(profile('Public', 0)), 'firewall'), [])
})

t.test('remedies name only tools that the system has', async (t) => {
  const kinds = ['interface', 'interfaces', 'beacon-port', 'mailbox-port', 'gossip-port']
  const failures = kinds.map((what) => ({ what, message: 'no', code: 'EADDRINUSE' }))
  const alone = await node()
  const deaf = { ...alone, beacon: { ...alone.beacon, networks: {} } }
  for (const [platform, own, foreign] of [
    ['win32', /ipconfig/, /sudo|ulimit|: top|ip address|systemd|timedatectl/],
    ['darwin', /ifconfig/, /ufw|sudo ss|ip address|systemd|timedatectl/],
  ]) {
    const all = await found(machine({ platform, now: () => 0 }), '', {
      failures,
      node: deaf,
      lateMs: 2_000,
    })
    const remedies = all.map(({ remedy }) => remedy).join('\n')
    t.ok(all.some(({ code }) => code === 'own-beacons-missing'))
    t.match(remedies, own)
    t.notMatch(remedies, foreign)
  }
})

for (const [platform, command, outputOf] of [
  ['linux', 'ip route get 10.1.0.7', (name) => `10.1.0.7 dev ${name} table 52 src 100.64.0.9`],
  ['darwin', 'route -n get 10.1.0.7', (name) => `   route to: 10.1.0.7\n  interface: ${name}\n`],
]) {
  t.test(`a tunnel that has taken the own subnet is found on ${platform}`, async (t) => {
    const peers = [{ endpoint: 'tcp://10.1.0.7:5000', unreachable: 'no answer' }]
    const evidence = { ...(await node()), peers }
    const through = (name) =>
      findDetours(machine({ platform, tools: { [command]: outputOf(name) } }), evidence)
    t.strictSame(await through('tun0'), [{ address: '10.1.0.7', own: 'eth0', tunnel: 'tun0' }])
    t.strictSame(await through('eth0'), [])
  })
}
