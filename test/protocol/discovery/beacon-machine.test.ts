import t from 'tap'
import { encodeBeacon } from '../../../protocol/discovery/beacon.ts'
import type { UsedInterface } from '../../../protocol/discovery/beacon-interfaces.ts'
import {
  type BeaconEffect,
  BeaconMachine,
  type BeaconMachineOptions,
} from '../../../protocol/discovery/beacon-machine.ts'
import { SCAN_PORTS } from '../../../protocol/discovery/scan-ranges.ts'

const OWN = '1'.repeat(32)
const OTHER = '2'.repeat(32)
const KEY = new Uint8Array(32).fill(7)
const NEIGHBOUR = { address: '10.0.0.2', port: 40_000 }
const SOURCE = { uuid: OTHER, ...NEIGHBOUR }
const ON_WIFI = { address: '10.1.0.2', port: 40_000 }
const ETHERNET: UsedInterface = {
  name: 'eth0',
  family: 'IPv4',
  address: '10.0.0.1',
  netmask: '255.255.255.0',
  loopback: false,
  beaconsTo: '10.0.0.255',
}
const WIFI = { ...ETHERNET, name: 'wlan0', address: '10.1.0.1', beaconsTo: '10.1.0.255' }
const LINK: UsedInterface = {
  ...ETHERNET,
  family: 'IPv6',
  address: 'fe80::1%eth0',
  netmask: 'ffff:ffff:ffff:ffff::',
  beaconsTo: 'ff02::1%eth0',
}
const SEALED = { isSealed: true, accepts: (key?: Uint8Array) => key?.[0] === KEY[0] }

/** A node in an open network, which also listens on the WiFi. */
function create(options: Partial<BeaconMachineOptions> = {}, used = [ETHERNET]): BeaconMachine {
  const machine = new BeaconMachine({
    uuid: OWN,
    port: 5670,
    intervalMs: 1_000,
    membership: { isSealed: false, accepts: (key) => key === undefined },
    isUnreached: () => true,
    ...options,
  })
  machine.setChosen(used)
  machine.setUsed(used)
  machine.setUnused([WIFI])
  return machine
}

function beaconOf(uuid = OTHER, port = 49_152, publicKey?: Uint8Array): Uint8Array {
  return encodeBeacon({ uuid, port, publicKey })
}

function effectsOf(machine: BeaconMachine): BeaconEffect[] {
  const effects: BeaconEffect[] = []
  for (let effect = machine.pollEffect(); effect; effect = machine.pollEffect())
    effects.push(effect)
  return effects
}

t.test('the next beacon is due up to a tenth of the interval early', async (t) => {
  const machine = create()
  t.equal(machine.pollTimeout(), Number.POSITIVE_INFINITY)
  machine.handleSent(0, 50)
  t.equal(machine.pollTimeout(), 1_050)
  machine.handleSent(1, 50)
  t.same([machine.isBeaconDue(949), machine.isBeaconDue(950)], [false, true])
})

t.test('a stopped machine sends nothing, and accepts no neighbour', async (t) => {
  const machine = create()
  machine.handleSent(0, 0)
  machine.stop()
  t.equal(machine.pollTimeout(), Number.POSITIVE_INFINITY)
  t.equal(machine.handleDatagram(beaconOf(), NEIGHBOUR, 0).kind, 'foreign')
})

t.test('a beacon announces an inbox at the address of its sender', async (t) => {
  const machine = create()
  const { kind, uuid, endpoint } = machine.handleDatagram(beaconOf(), NEIGHBOUR, 0)
  t.same([kind, uuid, endpoint], ['alive', OTHER, 'tcp://10.0.0.2:49152'])
  t.same(effectsOf(machine), [])
})

t.test('each datagram gets a kind, and a reason if it is ignored (beacon.md 2.4)', async (t) => {
  const cases: [Uint8Array, string, string, string | null][] = [
    [beaconOf(OTHER, 0), '10.0.0.2', 'goodbye', null],
    [beaconOf(OWN), '10.0.0.1', 'own', null],
    [
      beaconOf(OWN),
      '10.0.0.2',
      'impostor',
      'it has our uuid, but our address is 10.0.0.1, 10.1.0.1',
    ],
    [beaconOf(), '10.1.0.2', 'elsewhere', 'we do not use wlan0'],
    [beaconOf(), '10.2.0.2', 'foreign', 'it is on another network: ours is 10.0.0.0/24'],
    [beaconOf(OTHER, 1, KEY), '10.0.0.2', 'secure', 'it encrypts, and this node does not'],
    [beaconOf().slice(0, 21), '10.0.0.2', 'otherVersion', 'a beacon of version 1 with 21 bytes'],
    [new Uint8Array(2), '10.0.0.2', 'noise', 'not a ZRE beacon'],
  ]
  for (const [bytes, address, kind, reason] of cases) {
    const verdict = create().handleDatagram(bytes, { address, port: 40_000 }, 0)
    t.equal(verdict.kind, kind)
    if (reason === null) t.equal(verdict.reason, null)
    else t.match(verdict.reason, reason)
  }
})

t.test('a sealed node accepts only beacons with its key', async (t) => {
  const machine = create({ membership: SEALED })
  const kinds = [KEY, new Uint8Array(32), undefined].map(
    (key) => machine.handleDatagram(beaconOf(OTHER, 1, key), NEIGHBOUR, 0).kind,
  )
  t.same(kinds, ['alive', 'secure', 'open'])
})

t.test('a cached beacon is refused once its key has expired', async (t) => {
  let isValid = true
  const machine = create({ membership: { isSealed: true, accepts: () => isValid } })
  const hear = () => machine.handleDatagram(beaconOf(OTHER, 1, KEY), NEIGHBOUR, 0).kind
  t.equal(hear(), 'alive')
  isValid = false
  t.equal(hear(), 'secure')
})

t.test('a beacon is decoded again only after a change or a long silence', async (t) => {
  const machine = create()
  const hear = (now: number, port = 1) =>
    machine.handleDatagram(beaconOf(OTHER, port), NEIGHBOUR, now)
  const first = hear(20_000)
  machine.handleTimeout(30_000)
  t.equal(hear(30_000), first)

  machine.handleTimeout(60_001)
  const second = hear(60_001)
  t.not(second, first)
  machine.clearCache()
  t.not(hear(60_001), second)
  t.equal(hear(60_001, 2).endpoint, 'tcp://10.0.0.2:2')
})

t.test('the cache holds at most 4,096 beacons', async (t) => {
  const machine = create()
  const hear = (index: number) => {
    const uuid = index.toString(16).padStart(8, '0').padEnd(32, 'f')
    return machine.handleDatagram(beaconOf(uuid), NEIGHBOUR, 0)
  }
  const first = hear(0)
  for (let index = 1; index < 4_096; index++) hear(index)
  t.equal(hear(0), first)
  hear(4_096)
  t.not(hear(0), first)
})

t.test('an unreached node gets a reply from the beacon port (beacon.md 3.1)', async (t) => {
  const machine = create()
  t.ok(machine.handleUnconnected(SOURCE, 0))
  t.equal(machine.pollTimeout(), 300)
  machine.handleTimeout(300)
  t.same(effectsOf(machine), [
    { type: 'reply', on: ETHERNET, to: NEIGHBOUR, isFromBeaconPort: true },
  ])

  machine.handleEnter(OTHER)
  machine.handleUnconnected(SOURCE, 301)
  t.equal(machine.pollTimeout(), 601, 'its entry ends the pause between replies')
})

t.test('a reply avoids the beacon port if an unused address shares the subnet', async (t) => {
  const machine = create()
  machine.setUnused([{ ...WIFI, address: '10.0.0.9' }])
  machine.handleUnconnected(SOURCE, 0)
  machine.handleTimeout(300)
  t.same(effectsOf(machine), [
    { type: 'reply', on: ETHERNET, to: NEIGHBOUR, isFromBeaconPort: false },
  ])
})

t.test('no reply goes to a broadcast address, another subnet or the beacon port', async (t) => {
  const machine = create()
  for (const change of [{ address: '10.0.0.255' }, ON_WIFI, { port: 5670 }, { port: 0 }]) {
    t.notOk(machine.handleUnconnected({ ...SOURCE, ...change }, 0))
  }
  t.equal(machine.pollTimeout(), Number.POSITIVE_INFINITY)
})

t.test('a reply is dropped if the node was reached, or its interface is gone', async (t) => {
  const reached = create({ isUnreached: () => false })
  const unplugged = create()
  for (const machine of [reached, unplugged]) machine.handleUnconnected(SOURCE, 0)
  unplugged.setUsed([])
  for (const machine of [reached, unplugged]) {
    machine.handleTimeout(300)
    t.same(effectsOf(machine), [])
  }
})

t.test('a received reply counts only if it announces a node on its subnet', async (t) => {
  const machine = create()
  t.equal(machine.handleReply(beaconOf(), ON_WIFI, 0, ETHERNET), undefined)
  t.equal(machine.handleReply(beaconOf(OTHER, 0), NEIGHBOUR, 0, ETHERNET), undefined)
  t.equal(machine.handleReply(beaconOf(), NEIGHBOUR, 0, ETHERNET)?.uuid, OTHER)
  t.same(machine.diagnostics(0).networks, { '10.0.0.0/24': { alive: 1, goodbye: 0 } })
})

t.test('new link-local neighbours get an extra beacon, at most each 100 ms', async (t) => {
  const machine = create({}, [LINK])
  const hear = (digit: string, now: number) => {
    const from = { address: `fe80::${digit}%eth0`, port: 40_000 }
    machine.handleDatagram(beaconOf(digit.repeat(32)), from, now, LINK)
    return effectsOf(machine)
  }
  t.same(hear('2', 0), [{ type: 'broadcast', on: LINK }])
  t.same(hear('3', 99), [])
  t.same(hear('2', 100), [], 'this neighbour is known')
  t.same(hear('4', 100), [{ type: 'broadcast', on: LINK }])
})

t.test('a scan is answered for the other nodes of this machine (scan.md 3.2)', async (t) => {
  const machine = create()
  const sharer = '3'.repeat(32)
  machine.handleDatagram(beaconOf(sharer, 3), { address: ETHERNET.address, port: 40_000 }, 0)
  const by = { address: '10.0.0.2', port: SCAN_PORTS.from }
  machine.handleDatagram(beaconOf(), by, 0)
  t.same(effectsOf(machine), [{ type: 'scanned', by, beacons: [beaconOf(sharer, 3)] }])

  machine.handleDatagram(beaconOf(), { ...by, address: '10.2.0.2' }, 0)
  t.same(effectsOf(machine), [], 'a scan from another subnet gets no answer')
})

t.test('an interface is wanted for 30 s after a neighbour was heard only there', async (t) => {
  const machine = create()
  for (const now of [0, 1_000]) machine.handleDatagram(beaconOf(), ON_WIFI, now)
  t.same(effectsOf(machine), [{ type: 'heard-elsewhere' }])

  machine.setUsed([ETHERNET, { ...WIFI, heard: true }])
  t.equal(machine.handleDatagram(beaconOf(), ON_WIFI, 2_000).kind, 'alive')
  t.same(machine.heardAddresses(32_000), [WIFI.address])
  t.same(machine.heardAddresses(32_001), [])
})

t.test('a neighbour that is also heard on a used interface adds no other', async (t) => {
  const machine = create()
  machine.handleDatagram(beaconOf(), NEIGHBOUR, 0)
  machine.handleDatagram(beaconOf(), ON_WIFI, 30_000)
  t.same(machine.heardAddresses(30_000), [])
  machine.handleDatagram(beaconOf(), ON_WIFI, 30_001)
  t.same(machine.heardAddresses(30_001), [WIFI.address])
})

t.test('missing beacons count as lost, unless they come late or their node was away', async (t) => {
  const lossOf = (...times: number[]) => {
    const machine = create()
    for (const now of times) machine.handleDatagram(beaconOf(), NEIGHBOUR, now)
    const { expected, arrived } = machine.diagnostics(0)
    return expected - arrived
  }
  t.equal(lossOf(0, 950, 1_900, 2_850), 0)
  t.equal(lossOf(0, 1_000, 4_000), 2)
  t.equal(lossOf(0, 3_000, 3_001, 3_002), 0)
  t.equal(lossOf(0, 1_000, 20_000), 0)
})

t.test('diagnostics have the last datagram of each kind, also without local ones', async (t) => {
  const machine = create()
  machine.handleDatagram(beaconOf(), NEIGHBOUR, 0)
  machine.handleDatagram(beaconOf(), ON_WIFI, 10)
  machine.handleDatagram(beaconOf('3'.repeat(32)), { address: ETHERNET.address, port: 9 }, 20)
  machine.handleReply(new Uint8Array(2), NEIGHBOUR, 20, ETHERNET)

  const { heard, last, remote } = machine.diagnostics(100)
  t.same([heard.alive, remote.heard.alive], [2, 1])
  t.same(Object.keys(last), ['alive', 'elsewhere'])
  t.equal(last.alive?.address, ETHERNET.address)
  t.same(remote.last.alive, { ...SOURCE, reason: null, msAgo: 100 })
  t.equal(last.elsewhere?.interface, 'wlan0')
})

t.test('datagrams from more than 32 networks are counted together', async (t) => {
  const machine = create()
  machine.handleDatagram(beaconOf(), { address: 'fd00::2', port: 9 }, 0)
  for (let index = 0; index < 40; index++) {
    machine.handleDatagram(beaconOf(), { address: `10.9.${index}.2`, port: 9 }, 0)
  }
  const { networks } = machine.diagnostics(0)
  t.equal(Object.keys(networks).length, 33)
  t.same([networks['fd00::/64'], networks.other], [{ foreign: 1 }, { foreign: 10 }])
})
