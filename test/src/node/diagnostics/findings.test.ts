/**
 * Findings in the diagnostics of nodes with one broken set-up each, and the warnings of a node
 * without peers.
 */

import t from 'tap'
import type { BeaconKind, HeardBeacon } from '../../../../protocol/discovery/beacon-kinds.ts'
import type { PeerDiagnostics } from '../../../../protocol/peers/peer/peer-record.ts'
import { Simulation } from '../../../../sim/index.ts'
import type { NetworkInterface } from '../../../../src/host/host.ts'
import { causesOf, type Evidence, findingsOf } from '../../../../src/node/diagnostics/findings.ts'
import type { BeaconDiagnostics } from '../../../../src/node/discovery/beacon-diagnostics.ts'
import { failureCodeOf } from '../../../../src/node/discovery/failure-codes.ts'
import type { GossipDiagnostics } from '../../../../src/node/discovery/gossip-discovery.ts'
import { chooseInterfaces } from '../../../../src/node/discovery/interfaces.ts'
import type { Lyre } from '../../../../src/node/lyre.ts'
import type { WarningEvent } from '../../../../src/node/warnings/warning-event.ts'
import { instantNode } from '../../../support/instant-node.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { World } from '../../../support/world.ts'

const LO = at('lo', '127.0.0.1', '255.0.0.0')
const ETH0 = at('eth0', '10.1.0.7')
const DOCKER0 = at('docker0', '172.17.0.1')
const V6 = { family: 'IPv6', netmask: 'ffff:ffff:ffff:ffff::' } as const
const GLOBAL = { ...at('eth0', 'fd00:7::7'), ...V6 }
const LINK = { ...at('eth0', 'fe80::7%eth0'), ...V6 }
const UUID = '0123456789abcdef0123456789abcdef'

function at(name: string, address: string, netmask = '255.255.0.0'): NetworkInterface {
  return { name, family: 'IPv4', address, netmask, loopback: name === 'lo', broadcasts: true }
}

function heard(address: string, msAgo = 200): HeardBeacon {
  return { address, port: 5_670, msAgo, uuid: null, reason: null }
}

/**
 * Beacon diagnostics of a node on eth0 that receives its own beacons, and these numbers of others
 * from 10.1.0.9.
 */
function beacons(
  counts: Partial<Record<BeaconKind, number>> = {},
  more: Partial<BeaconDiagnostics> = {},
): BeaconDiagnostics {
  const none = { alive: 0, goodbye: 0, impostor: 0, secure: 0, foreign: 0, otherVersion: 0 }
  const all = { ...none, noise: 0, own: 10, ...counts }
  const kinds = Object.entries(all).filter(([, count]) => count > 0)
  return {
    port: 5_670,
    intervalMs: 1_000,
    to: ['10.1.255.255'],
    sent: 10,
    sendErrors: 0,
    expected: 0,
    arrived: 0,
    lastError: null,
    failures: [],
    heard: all,
    last: Object.fromEntries(kinds.map(([kind]) => [kind, heard('10.1.0.9')])),
    networks: { '10.1.0.0/16': Object.fromEntries(kinds) },
    ...more,
  }
}

function node(more: Partial<Evidence> = {}, interfaces = [LO, ETH0], wanted: string[] = []) {
  const evidence: Evidence = {
    endpoint: 'tcp://10.1.0.7:49152',
    interface: chooseInterfaces(interfaces, wanted),
    beacon: beacons(),
    gossip: null,
    mdns: null,
    peers: [],
    ...more,
  }
  return evidence
}

function peer(more: Partial<PeerDiagnostics>): PeerDiagnostics {
  const endpoint = 'tcp://10.1.0.9:49152'
  const connections = { inbound: -2, outbound: 1 }
  const usual = { uuid: UUID, name: 'bob', endpoint, unreachable: null, connections }
  return { ...usual, ...more } as PeerDiagnostics
}

function gossip(more: Partial<GossipDiagnostics>): GossipDiagnostics {
  const told = { own: 0, told: 0, secure: 0, impostor: 0, noise: 0, unreachable: 0 }
  const none = {
    bind: null,
    ttlMs: 30_000,
    clients: 0,
    hubs: [],
    tuples: [],
    last: {},
    counters: {},
  }
  return { ...none, told, ...more } as unknown as GossipDiagnostics
}

function summary(evidence: Evidence): string[] {
  return findingsOf(evidence).map(({ severity, code }) => `${severity} ${code}`)
}

function failing(error: string, msAgo = 500, own = 0): BeaconDiagnostics {
  const at = { name: 'eth0', address: '10.1.0.7', to: '10.1.255.255' }
  const failures = [{ ...at, count: 10, error, code: failureCodeOf(error), msAgo }]
  return beacons({ own }, { sendErrors: 10, lastError: error, failures })
}

t.test('old beacons are no longer named as a cause', async (t) => {
  for (const [kind, code] of [
    ['impostor', 'duplicate-uuid'],
    ['secure', 'curve-neighbours'],
    ['foreign', 'foreign-network'],
    ['otherVersion', 'other-version'],
  ] as const) {
    const beacon = beacons({ [kind]: 3 }, { last: { [kind]: heard('10.1.0.9', 60_000) } })
    const [found] = findingsOf(node({ beacon })).filter((each) => each.code === code)
    t.match(found, { severity: 'note', seen: /60\.0 s ago/ }, kind)
    t.notOk(causesOf(node({ beacon })).some((each) => each.code === code))
  }
})

t.test('a node with peers has no problems', async (t) => {
  const well = node({ beacon: beacons({ alive: 20 }), peers: [peer({ state: 'entered' })] })
  t.strictSame(summary(well), [
    'ok interface-used',
    'ok interface-skipped',
    'ok peers-there',
    'ok beacons-heard',
  ])
  t.strictSame(causesOf(well), [])
  for (const { severity, seen, why, remedy } of findingsOf(well)) {
    t.equal(severity === 'ok', why === '' && remedy === '', seen)
  }
})

t.test('failures to send beacons are no problem once they are over', async (t) => {
  const over = failing('send ENETUNREACH x', 60_000, 10)
  const [found] = findingsOf(node({ beacon: over })).filter(({ code }) => code === 'send-failed')
  t.match(found, { severity: 'note', seen: /the last 60.0 s ago: send ENETUNREACH/ })
  const deaf = summary(node({ beacon: failing('send ENETUNREACH x', 60_000) }))
  t.ok(deaf.includes('problem own-beacons-missing'), 'and what was sent since may be missed')
})

const secure = beacons({ secure: 9 })
const silent = { alive: heard('10.1.0.9', 60_000), own: heard('10.1.0.7') }
/** What is broken, the evidence, the expected finding, and words that its texts must contain. */
const PRESENT = [peer({ state: 'entered' })]
const SET_UPS: readonly [string, Evidence, string, RegExp][] = [
  [
    'nobody',
    node(),
    'warning only-own-beacons',
    /only its own beacons on eth0 .*gossip-connect tcp/,
  ],
  [
    'UDP in',
    node({ beacon: beacons({ own: 0 }) }),
    'problem own-beacons-missing',
    /ufw allow 5670\/udp/,
  ],
  [
    'UDP in, since lately',
    node({ beacon: beacons({}, { last: { own: heard('10.1.0.7', 60_000) } }) }),
    'problem own-beacons-missing',
    /firewall/,
  ],
  [
    'own beacons are kept out, those of others are not',
    node({ beacon: beacons({ own: 0, alive: 5 }) }),
    'warning own-beacons-missing',
    /eth0/,
  ],
  [
    'UDP out',
    node({ beacon: failing('send EPERM 10.1.255.255:5670') }),
    'problem send-failed',
    /firewall/,
  ],
  [
    'macOS',
    node({ beacon: failing('send EHOSTUNREACH x') }),
    'problem send-failed',
    /Local Network/,
  ],
  [
    'sandbox',
    node({ beacon: failing('send EACCES x') }),
    'problem send-failed',
    /may not broadcast/,
  ],
  ['no route', node({ beacon: failing('send ENETUNREACH x') }), 'problem send-failed', /ip route/],
  ['new', node({ beacon: failing('send ESOMETHING x') }), 'problem send-failed', /ESOMETHING/],
  [
    'sealed network',
    node({ beacon: secure }),
    'problem curve-neighbours',
    /9 .*from 10\.1\.0\.9.*lyre pair --join here/,
  ],
  ['beside us', node({ beacon: secure, peers: PRESENT }), 'note curve-neighbours', /sealed/],
  [
    'two keys',
    { ...node({ beacon: secure }), security: {} },
    'problem other-key',
    /lyre pair on the machine with the newer key, lyre pair --join on the other/,
  ],
  ['open', node({ beacon: beacons({ open: 2 }) }), 'problem open-neighbours', /2 .*not encrypt/],
  ['no beacons', node({ keyMismatchCount: 3 }), 'note other-key', /3 connections were refused/],
  ['subnet', node({ beacon: beacons({ foreign: 3 }) }), 'warning foreign-network', /netmask/],
  ['copy', node({ beacon: beacons({ impostor: 3 }) }), 'problem duplicate-uuid', /copy/],
  ['version', node({ beacon: beacons({ otherVersion: 3 }) }), 'warning other-version', /version 1/],
  ['noise', node({ beacon: beacons({ noise: 3 }) }), 'note noise', /another port/],
  [
    'gone quiet',
    node({ beacon: beacons({ alive: 5 }, { last: silent }) }),
    'warning fell-silent',
    /60\.0 s ago/,
  ],
  ['no beacons', node({ beacon: null }), 'warning beacons-off', /requirePeer/],
  [
    'no beacons, but gossip',
    node({ beacon: null, gossip: gossip({}) }),
    'note beacons-off',
    /beacon: false/,
  ],
  [
    'their TCP',
    node({ peers: [peer({ state: 'dialling', unreachable: 'no answer from its inbox' })] }),
    'problem peer-unreachable',
    /bob at tcp:\/\/10\.1\.0\.9:49152 .no answer.*on the other machine.*firewall/,
  ],
  [
    'nobody listens there',
    node({
      peers: [peer({ state: 'discovered', unreachable: 'connect ECONNREFUSED', name: '' })],
    }),
    'problem peer-unreachable',
    /012345 at .*advertise/,
  ],
  [
    'no node listens there',
    node({
      peers: [
        peer({
          state: 'discovered',
          unreachable: 'closed before the handshake',
          unreachableCode: 'handshake-lost',
        }),
      ],
    }),
    'problem peer-unreachable',
    /CURVE/,
  ],
  [
    'our TCP',
    node({ peers: [peer({ state: 'greeted', unreachable: 'no HELLO from it' })] }),
    'problem inbound-blocked',
    /instead of 49152.*ufw allow/,
  ],
  [
    'the firewall of a peer',
    node({ peers: [peer({ state: 'entered', connections: { inbound: -7, outbound: -7 } })] }),
    'note one-way',
    /could not connect to .*let it in/,
  ],
]

t.test('each broken set-up has its finding and remedy', async (t) => {
  for (const [title, evidence, expected, words] of SET_UPS) {
    t.ok(summary(evidence).includes(expected), `${title}: ${summary(evidence)}`)
    const found = findingsOf(evidence).find(({ code }) => expected.endsWith(code))
    t.match(`${found?.seen} ${found?.why} ${found?.remedy}`, words, title)
  }
  for (const [title, evidence] of SET_UPS) {
    const order = findingsOf(evidence).map(({ severity }) => severity)
    const sorted = ['problem', 'warning', 'note', 'ok'].flatMap((each) =>
      order.filter((severity) => severity === each),
    )
    t.strictSame(order, sorted, `${title}: the worst first`)
  }
})

t.test('an interface without a network is a warning, unless requested', async (t) => {
  const link = at('eth1', '169.254.7.7')
  t.ok(summary(node({}, [LO, DOCKER0])).includes('warning only-virtual'))
  t.ok(summary(node({}, [LO, link])).includes('warning only-link-local'))
  t.ok(summary(node({}, [LO])).includes('warning only-loopback'))
  t.notMatch(summary(node({}, [LO, DOCKER0], ['docker0'])).join(), 'only-virtual')
  const skipped = findingsOf(node({}, [LO, ETH0, DOCKER0, at('br-1', '172.18.0.1')]))
  t.match(
    skipped.find(({ seen }) => seen.includes('br-1')),
    {
      code: 'interface-skipped',
      seen: /^docker0 \(172\.17\.0\.1\), br-1 .* not used: it looks like/,
    },
  )
  const choice = chooseInterfaces([ETH0], [])
  const reason = 'cannot listen at 10.2.0.1:49152: EADDRINUSE'
  const failed = [{ name: 'wlan0', address: '10.2.0.1', code: 'cannot-listen', reason } as const]
  const found = findingsOf(node({ interface: { ...choice, skipped: failed } }))
  t.match(found, [{ code: 'inbox-failed', seen: /EADDRINUSE/, remedy: /mailbox-port/ }])
  t.strictSame(summary(node({ interface: null, beacon: null, gossip: gossip({}) })), [
    'note beacons-off',
  ])
})

t.test('each interface is judged separately', async (t) => {
  const wlan0 = at('wlan0', '10.2.0.7')
  const found = findingsOf(node({}, [ETH0, wlan0]))
  t.match(found[0], { code: 'own-beacons-missing', seen: /on wlan0 \(10\.2\.0\.7\)$/ })
  t.notMatch(found.map(({ seen }) => seen).join(), /come back on eth0 \(10.1.0.7\), wlan0.*missing/)
})

t.test('many unreachable peers are counted, and some are named', async (t) => {
  const lost = { state: 'discovered', unreachable: 'timeout' } as const
  const peers = Array.from({ length: 9 }, (_, index) => peer({ ...lost, name: `n${index}` }))
  const [found] = findingsOf(node({ peers }))
  t.match(found?.seen, /^9 nodes .*n4 at \S+ \(timeout\) and 4 more$/)
})

t.test('problems of gossip and its hubs are found', async (t) => {
  const hub = { endpoint: 'tcp://10.1.0.5:5671', leases: null } as const
  const of = (more: Partial<GossipDiagnostics>) =>
    node({ interface: null, beacon: null, gossip: gossip(more) })

  const lost = of({ hubs: [{ ...hub, state: 'waiting', lastError: 'connect ECONNREFUSED' }] })
  t.match(findingsOf(lost)[0], {
    code: 'hub-unreachable',
    severity: 'problem',
    seen: 'the hub tcp://10.1.0.5:5671 cannot be reached: connect ECONNREFUSED',
  })

  const early = of({ hubs: [{ ...hub, state: 'dialling', lastError: null }] })
  t.match(findingsOf(early)[0]?.seen, /it has not answered yet$/)
  const own = of({ hubs: [{ ...hub, state: 'self', lastError: 'it is this node itself' }] })
  t.strictSame(summary(own), ['warning hub-alone', 'note beacons-off', 'ok hub-connected'])

  const connected = [{ ...hub, state: 'connected', leases: true, lastError: null } as const]
  t.strictSame(summary(of({ hubs: connected })), [
    'warning hub-alone',
    'note beacons-off',
    'ok hub-connected',
  ])

  const { told } = gossip({})
  const curve = {
    hubs: connected,
    told: { ...told, secure: 2 },
    last: { secure: { reason: 'it talks CURVE' } },
  } as unknown as GossipDiagnostics
  t.match(findingsOf(of(curve))[0], { code: 'gossip-leads-nowhere', seen: /it talks CURVE/ })
  t.strictSame(summary(of({ hubs: connected, told: { ...told, told: 1 } })), [
    'note beacons-off',
    'ok hub-connected',
  ])
})

t.test('problems of seeds and of the state folder are found', async (t) => {
  const seed = { endpoint: 'tcp://10.1.0.5:49152', remembered: false, lastReason: null }
  const of = (...seeds: NonNullable<Evidence['seeds']>) => node({ beacon: null, seeds })
  const dialling = { ...seed, state: 'dialling' }
  t.match(findingsOf(of(dialling))[0], {
    code: 'seed-unreachable',
    severity: 'problem',
    seen: 'no peer has entered at the seed address tcp://10.1.0.5:49152: it has not answered yet',
  })
  const refused = { ...dialling, remembered: true, lastReason: 'refused' }
  const seeds = findingsOf(of(refused)).filter(({ code }) => code === 'seed-unreachable')
  t.match(seeds, wholeList([{ severity: 'note', seen: /: refused$/ }]))
  for (const state of ['entered', 'found', 'self', 'given-up']) {
    t.notMatch(summary(of({ ...seed, state })).join(), 'seed-unreachable', state)
  }
  t.ok(summary(of(dialling)).includes('note beacons-off'), 'seeds find others without beacons')
  const identity = { folder: '/var/lib/x', problems: ['no space left'] }
  const kept = findingsOf(node({ identity })).filter(({ code }) => code === 'state-unwritten')
  t.match(kept, wholeList([{ severity: 'warning', seen: 'in /var/lib/x: no space left' }]))
})

/** The finding about multicast DNS of a node in this world. */
async function mdnsOf(world: World, others: readonly Lyre[] = []): Promise<string> {
  const lyre = instantNode({ mdns: true }, world.host())
  for (const other of others) await other.start()
  await lyre.start()
  await world.advance(2_000)
  return findingsOf(lyre.diagnostics())
    .filter(({ code }) => code.startsWith('mdns'))
    .map(({ severity, code, seen }) => `${severity} ${code}: ${seen}`)
    .join()
}

t.test('problems of multicast DNS are found', async (t) => {
  t.match(await mdnsOf(new World()), /^note mdns-alone: .* finds no other node .* port 5353$/)
  const blocked = new World()
  blocked.mdnsError = new Error('bind EADDRINUSE 0.0.0.0:5353')
  t.match(await mdnsOf(blocked), /^warning mdns-closed: .*bind EADDRINUSE/)
  const world = new World()
  const stranger = instantNode({ mdns: true, beaconPort: 5_671 }, world.host())
  t.match(
    await mdnsOf(world, [stranger]),
    /^warning mdns-other-network: .* 1 node with another beacon port/,
  )
  const peers = new World()
  const bob = instantNode({ mdns: true }, peers.host())
  t.match(await mdnsOf(peers, [bob]), /^ok mdns-heard: multicast DNS finds 1 node/)
  const deaf = new World()
  const lyre = instantNode({ mdns: true }, deaf.host())
  await lyre.start()
  deaf.silence()
  await deaf.advance(2_000)
  t.match(summary(lyre.diagnostics()).join(), 'warning mdns-own-missing')
})

t.test('a lonely node warns once, and again after it had a peer', async (t) => {
  const world = new World()
  const ada = instantNode({ lonelyAfterMs: 6_000 }, world.host())
  const warnings: WarningEvent[] = []
  ada.on('warning', (warning) => warnings.push(warning))
  const stream = ada.events()
  await ada.start()
  await world.advance(5_999)
  t.equal(warnings.length, 0)
  await world.advance(60_000)
  t.match(
    warnings,
    wholeList([
      {
        code: 'nobody-heard',
        text: /^no peers for 6 s: beacons leave by lo/,
        causes: wholeList([{ code: 'only-loopback' }, { code: 'only-own-beacons' }]),
      },
    ]),
  )
  t.match(await stream.next(), { value: { type: 'warning' } })

  const bob = instantNode({}, world.host())
  await bob.start()
  await world.advance(30_000)
  t.equal(warnings.length, 1, 'nor while somebody is there')
  const stopped = bob.stop()
  await world.advance(2_000)
  await stopped
  t.equal(ada.peers().length, 0)
  await world.advance(60_000)
  t.equal(warnings.length, 2)
  t.strictSame(
    warnings.map(({ afterGoodbye }) => afterGoodbye),
    [undefined, true],
  )
  const end = ada.stop()
  await world.advance(2_000)
  await end
  await world.advance(60_000)
  t.equal(warnings.length, 2, 'one that has stopped is not lonely')
  t.equal(world.nextAt, Number.POSITIVE_INFINITY, 'and has no timer')
})

t.test('a warning after the last peer vanished names that as a cause', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  const ada = simulation.createLyre()
  const bob = simulation.createLyre()
  const warnings: WarningEvent[] = []
  ada.on('warning', (warning) => warnings.push(warning))
  await Promise.all([ada.start(), bob.start()])
  await simulation.run(2_000)
  simulation.crash(bob)
  await simulation.run(120_000)
  t.match(
    warnings.map(({ code, causes }) => [code, ...causes.map((cause) => cause.code)]),
    wholeList([['nobody-heard', 'fell-silent']]),
  )
})

t.test('a node without beacons warns, too, unless lonelyAfterMs is off', async (t) => {
  for (const [lonelyAfterMs, count] of [
    [10_000, 1],
    [0, 0],
    [Number.POSITIVE_INFINITY, 0],
  ] as const) {
    const world = new World()
    const lyre = instantNode({ beacon: false, lonelyAfterMs }, world.host())
    const codes: string[] = []
    lyre.on('warning', ({ causes }) => codes.push(...causes.map(({ code }) => code)))
    await lyre.start()
    await world.advance(100_000)
    t.equal(codes.filter((code) => code === 'beacons-off').length, count, `${lonelyAfterMs}`)
  }
})

t.test('a link-local address beside a global one sends no beacons', async (t) => {
  const own = { own: 10 }
  const beacon = beacons({}, { networks: { 'fd00:7::/64': own }, to: ['ff02::1%eth0'] })
  const found = findingsOf(node({ beacon }, [LO, GLOBAL, LINK]))
  const used = found.filter(({ code }) => code === 'interface-used')
  t.match(
    used.map(({ severity, seen }) => [severity, seen]),
    wholeList([
      ['ok', /^beacons leave by eth0 \(fd00:7::7\) to ff02::1%eth0/],
      ['ok', /^eth0 \(fe80::7%eth0\) can be dialled: beacons come from fd00:7::7/],
    ]),
  )
  t.notOk(
    found.some(({ code }) => code === 'own-beacons-missing'),
    'it sends none',
  )
  const [alone] = found.filter(({ code }) => code === 'only-own-beacons')
  t.match(alone, { why: /use only IPv4/, remedy: /tcp:\/\/\[::\]:5671/ })
})

t.test('a node with only link-local addresses gets a finding', async (t) => {
  const networks = { 'fe80::%eth0/64': { own: 10 } }
  const [cause] = causesOf(node({ beacon: beacons({}, { networks }) }, [LO, LINK]))
  t.match(cause, { code: 'only-link-local', seen: /fe80::7%eth0/ })
  const both = node({}, [LO, ETH0, LINK])
  const chosen = chooseInterfaces([LO, ETH0, LINK], [], { ipv6: true })
  const found = findingsOf({ ...both, interface: chosen })
  t.notOk(
    found.some(({ code }) => code === 'only-link-local'),
    'but not beside IPv4',
  )
  t.match(found.find(({ code }) => code === 'own-beacons-missing')?.seen, /ff02::1%eth0/)
})

t.test('ipv6: false and the address ::1 are explained', async (t) => {
  const off = chooseInterfaces([ETH0, { ...GLOBAL, name: 'eth1' }], [], { ipv6: false })
  const skipped = findingsOf(node({ interface: off })).find(
    ({ code }) => code === 'interface-skipped',
  )
  t.match(skipped, { severity: 'note', remedy: /leave out ipv6: false/ })
  const one = { ...LO, ...V6, address: '::1', broadcasts: false }
  const beacon = beacons({ own: 0 }, { networks: {} })
  const found = findingsOf(node({ beacon }, [LO, one], ['::1']))
  t.match(
    found.find(({ code }) => code === 'own-beacons-missing'),
    { severity: 'warning', remedy: /ip -6 route add local ff02::1 dev lo/ },
  )
})

t.test('an unreadable list of interfaces has a finding with a remedy', (t) => {
  for (const [error, msAgo, wanted, severity, remedy] of [
    ['EMFILE (too many open files)', 0, [], 'warning', /ulimit -n/],
    ['EMFILE (too many open files)', 60_000, [], 'note', /ulimit -n/],
    ['EAFNOSUPPORT', 0, [], 'warning', /AF_NETLINK/],
    ['EAFNOSUPPORT', 0, ['10.1.0.7'], 'note', /AF_NETLINK/],
  ] as const) {
    const unlisted = { count: 3, error, code: failureCodeOf(error), msAgo }
    const choice = { ...chooseInterfaces([LO, ETH0], wanted), unlisted }
    const found = findingsOf(node({ interface: choice })).find(
      ({ code }) => code === 'interfaces-unlisted',
    )
    t.match(found, { severity, remedy, seen: error })
  }
  t.end()
})

t.test('a lack of file descriptors is not blamed on a firewall', async (t) => {
  const unreachable = 'connect EMFILE 10.1.0.9:49152 - Local (undefined:undefined)'
  const bob = peer({ state: 'discovered', unreachable })
  const carol = peer({ state: 'entered' })
  const dave = peer({ state: 'greeted', unreachable: 'no HELLO came back' })
  const found = findingsOf(node({ beacon: beacons({ alive: 20 }), peers: [bob, carol, dave] }))
  const problems = found.filter(({ severity }) => severity === 'problem')
  t.match(
    problems,
    wholeList([{ code: 'files-exhausted', seen: /^1 node cannot/, remedy: /ulimit -n/ }]),
  )
  t.equal(problems.length, 1)
})

t.test('neighbours on an unused interface are named, with the flag', async (t) => {
  const by = (name: string, uuid = UUID) => {
    const last = { ...heard('10.8.0.9'), interface: name, uuid }
    return beacons({ elsewhere: 3 }, { last: { own: heard('10.1.0.7'), elsewhere: last } })
  }
  const elsewhere = (of: Evidence) =>
    findingsOf(of).filter(({ code }) => /elsewhere|only-own|foreign/.test(code))

  const tun0 = at('tun0', '10.8.0.1')
  t.match(
    elsewhere(node({ beacon: by('tun0') }, [LO, ETH0, tun0])),
    wholeList([
      {
        code: 'neighbours-elsewhere',
        severity: 'warning',
        seen: /^3 beacons .* on tun0, .* from 10\.8\.0\.9, 0\.2 s ago; tun0 is not used: it looks like/,
        remedy: "use tun0 too: --interface eth0 --interface tun0, or interface: ['eth0', 'tun0']",
      },
    ]),
  )

  const windows = at('vEthernet (WSL)', '172.20.0.1')
  const [quoted] = elsewhere(node({ beacon: by(windows.name) }, [ETH0, windows], ['eth0']))
  t.match(quoted, { seen: /eth0 was asked for$/, remedy: /--interface 'vEthernet \(WSL\)',/ })

  t.match(
    elsewhere(node({ beacon: by('eth0') })),
    wholeList([{ code: 'only-own-beacons' }]),
    'it is used now',
  )
  const known = node({ beacon: by('tun0'), peers: [peer({ state: 'entered' })] })
  t.notMatch(elsewhere(known), [{ code: 'neighbours-elsewhere' }])

  const heardThere = chooseInterfaces([ETH0, DOCKER0], [], { heard: ['172.17.0.1'] })
  const codes = summary(node({ interface: heardThere }))
  t.notMatch(codes.join(), 'only-virtual')
})

t.test('on a network of one address, seeds are recommended', async (t) => {
  const cloud = at('ens4', '10.128.0.2', '255.255.255.255')
  const own = { own: heard('10.128.0.2') }
  const beacon = beacons({}, { last: own, networks: { '10.128.0.2/32': { own: 10 } } })
  const alone = node({ beacon }, [LO, cloud])
  t.match(
    causesOf(alone),
    wholeList([{ code: 'no-neighbours', seen: /^the network of ens4 .*\/32/ }]),
  )
  t.equal(causesOf(alone).length, 1)
  t.match(causesOf(alone)[0]?.remedy, '--connect tcp://')
  t.strictSame(causesOf(node({ beacon, peers: [peer({ state: 'entered' })] }, [cloud])), [])
  const robot = at('eth0', '10.0.0.1', '255.255.255.254')
  t.notMatch(summary(node({}, [robot])).join(), 'no-neighbours')
})

t.test('a peer with a malformed HELLO is not blamed on a firewall', async (t) => {
  const dave = peer({ state: 'greeted', unreachable: 'its HELLO never came' })
  const counters = { 'refused: zre.md 2.3': 4, 'dial-failed': 7 }
  const codes = (more: Partial<Evidence>) =>
    findingsOf(node({ beacon: beacons({ alive: 20 }), ...more }))
      .filter(({ severity }) => severity !== 'ok')
      .map(({ severity, code, seen }) => `${severity} ${code} ${seen}`)
  t.match(
    codes({ peers: [dave], counters }),
    wholeList([
      /^problem malformed-messages .*refused: zre\.md 2\.3, 4 times\); bob at tcp:.* did not enter$/,
    ]),
  )
  t.match(
    codes({ peers: [peer({ state: 'entered' })], counters }),
    wholeList([/^note malformed-messages/]),
  )
  t.match(
    codes({ peers: [dave], counters: { 'refused: zmtp.md 1.1': 1 } }),
    wholeList([/inbound-blocked/]),
  )
})

t.test('a node that has crashed is not taken for one behind a firewall', async (t) => {
  const isBlamed = (...peers) =>
    findingsOf(node({ peers })).some(({ code }) => code === 'peer-unreachable')
  const former = { state: 'discovered', unreachable: 'connect ECONNREFUSED', epoch: 1 }
  t.notOk(isBlamed(peer({ ...former, beaconMsAgo: 5_000 })))
  t.ok(isBlamed(peer({ ...former, beaconMsAgo: 500 })), 'its beacons say that it runs')
  const replaced = peer({
    state: 'discovered',
    unreachable: 'another peer is at its endpoint',
    unreachableCode: 'endpoint-taken',
  })
  t.notOk(isBlamed(replaced, peer({ state: 'entered' })))
})

t.test('advice names the firewall of the operating system', async (t) => {
  const blocked = [
    node(),
    node({ beacon: beacons({ own: 0 }) }),
    node({ peers: [peer({ state: 'greeted', unreachable: 'no HELLO from it' })] }),
  ]
  const firewalls = { linux: 'ufw', win32: 'Windows Firewall', darwin: 'macOS', freebsd: 'filter' }
  for (const [platform, firewall] of Object.entries(firewalls)) {
    for (const evidence of blocked) {
      const [{ remedy }] = causesOf({ ...evidence, platform })
      const named = Object.values(firewalls).filter((name) => remedy.includes(name))
      t.strictSame(named, [firewall])
    }
  }
})
