/** The order and the pace of a scan. */

import fc from 'fast-check'
import t from 'tap'
import { decodeBeacon } from '../../../protocol/discovery/beacon.ts'
import { Scan } from '../../../protocol/discovery/scan.ts'
import { isScannable, isScanPort } from '../../../protocol/discovery/scan-ranges.ts'
import { PortSharers } from '../../../protocol/discovery/shared-beacon-port.ts'
import { uuidOf } from '../../support/harmony.ts'
import { holds } from '../../support/holds.ts'
import { wholeList } from '../../support/list-patterns.ts'

function scanOf(bits: number, address = '192.168.5.9', shuffleKey = 7): Scan {
  return new Scan({ address, bits, shuffleKey }, 0)
}

/** The next datagrams, as time and address. */
function take(scan: Scan, count: number, peerCount = 0): [number, string | undefined][] {
  return Array.from({ length: count }, () => {
    const at = scan.pollTimeout(peerCount)
    return [at, scan.take(at, peerCount)]
  })
}

t.test('a round reaches each other host of the subnet once (scan.md 2.1)', async (t) => {
  const hosts = Array.from({ length: 1_022 }, (_, index) => {
    return `192.168.${4 + ((index + 1) >> 8)}.${(index + 1) & 0xff}`
  })
  const others = hosts.filter((host) => host !== '192.168.5.9').sort()
  holds(t, 'with any seed', fc.nat(2 ** 24 - 1), (shuffleKey) => {
    const round = take(scanOf(22, '192.168.5.9', shuffleKey), 1_021).map(([, address]) => address)
    return round.sort().join() === others.join()
  })
  t.same(take(scanOf(31), 1), [[0, '192.168.5.8']])
  t.equal(scanOf(32).pollTimeout(0), Number.POSITIVE_INFINITY)
})

t.test('datagrams keep their distance, also after a late timer (scan.md 2.3)', async (t) => {
  const scan = scanOf(24)
  t.ok(scan.take(9_000, 0))
  t.equal(scan.take(9_049, 0), undefined)
  t.ok(scan.take(9_050, 0))
  t.same(scan.progress, { addresses: 253, reached: 2, rounds: 0 })
})

t.test('other scans of the subnet delay this one, but not for ever (scan.md 2.4)', async (t) => {
  const scan = scanOf(24)
  for (const address of ['192.168.5.1', '192.168.6.1', '192.168.5.9'])
    scan.handleOtherScan(address, 0)
  t.equal(scan.pollTimeout(0), 2_530)
  for (let count = 0; count < 99; count++) scan.handleOtherScan('192.168.5.1', 0)
  t.equal(scan.pollTimeout(0), 30_000)
})

t.test('the pause grows with the peers, and a restart ends it (scan.md 2.5, 2.7)', async (t) => {
  const scan = scanOf(24)
  take(scan, 253)
  t.same(scan.progress, { addresses: 253, reached: 0, rounds: 1 })
  t.same(
    [0, 1, 9].map((peerCount) => scan.pollTimeout(peerCount)),
    [12_650, 12_600 + 50_600, 12_600 + 253_000],
  )
  scan.restart()
  t.equal(scan.pollTimeout(9), 12_650)
  t.equal(take(scanOf(29), 6)[5]?.[0], 3_950, 'a small subnet is not scanned all the time')
})

t.test(
  'the address of a lost peer is tried again, more and more seldom (scan.md 2.6)',
  async (t) => {
    const scan = scanOf(29)
    for (const address of ['192.168.5.10', '192.168.5.11', '10.0.0.1', 'host'])
      scan.handleExit(address, 0)
    scan.handleEnter('192.168.5.11', 0, 9_999)
    const retries = take(scan, 13, 9_999).slice(5)
    t.same(
      retries,
      [2, 6, 14, 30, 62, 126, 254, 510].map((seconds) => [1_000 * seconds, '192.168.5.10']),
    )
    t.ok(scan.pollTimeout(9_999) > 1_022_000, 'and no ninth time')
  },
)

/** A scan whose own round waits, because other nodes scan all the time. It has lost three peers. */
function afterExits(): {
  readonly scan: Scan
  until(end: number, peerCount: number): (string | undefined)[]
} {
  const scan = scanOf(24)
  let now = 0
  for (const host of [1, 2, 3]) scan.handleExit(`192.168.5.${host}`, 0)
  const until = (end: number, peerCount: number) => {
    const addresses: (string | undefined)[] = []
    for (; now < end; now += 50) {
      scan.handleOtherScan('192.168.5.99', now)
      if (now >= scan.pollTimeout(peerCount)) addresses.push(scan.take(now, peerCount))
    }
    return addresses
  }
  return { scan, until }
}

t.test(
  'nodes share the probes of lost addresses, which take turns (scan.md 2.8, 2.10)',
  async (t) => {
    for (const peerCount of [0, 9]) {
      const probes = afterExits().until(1_000_000, peerCount)
      const together = probes.length * (1 + peerCount)
      t.ok(together > 800 && together < 1_200, `${together} probes in 1,000 s`)
      t.same(
        probes.slice(0, 4),
        [1, 2, 3, 1].map((host) => `192.168.5.${host}`),
      )
    }
  },
)

t.test('a lost address is forgotten after a day (scan.md 2.6)', async (t) => {
  const scan = scanOf(29)
  take(scan, 5)
  scan.handleExit('192.168.5.10', 0)
  t.equal(scan.take(86_400_000, 9), '192.168.5.10')
  t.equal(new Set([1, 2, 3, 4, 5].map((step) => scan.take(86_400_000 + 60_000 * step, 9))).size, 5)
})

t.test('a peer that returns makes the other lost addresses due (scan.md 2.9)', async (t) => {
  const { scan, until } = afterExits()
  until(600_000, 9_999)
  scan.handleEnter('192.168.5.2', 600_000, 9_999)
  t.same(until(600_100, 9_999), ['192.168.5.1', '192.168.5.3'])
  scan.handleEnter('192.168.5.1', 600_100, 9_999)
  t.same(until(601_000, 9_999), [], 'not twice in a minute')
})

t.test(
  'hurried beacons begin above the own address, and a crowd sends them slowly (scan.md 2.9)',
  async (t) => {
    const scan = scanOf(24, '192.168.5.99')
    for (let host = 1; host <= 101; host++) scan.handleExit(`192.168.5.${host}`, 0)
    scan.handleOtherScan('192.168.5.1', 0)
    scan.hurry(0)
    t.same(take(scan, 3), [
      [200, '192.168.5.100'],
      [400, '192.168.5.101'],
      [600, '192.168.5.1'],
    ])
  },
)

t.test('after its first peer, a node reaches each address once more (scan.md 2.11)', async (t) => {
  const scan = scanOf(24)
  take(scan, 200)
  scan.handleEnter('192.168.5.1', 10_000, 1)
  const datagrams = take(scan, 253, 1)
  t.equal(new Set(datagrams.map(([, address]) => address)).size, 253)
  t.equal(datagrams.at(-1)?.[0], 452 * 50)
  t.equal(scan.pollTimeout(1), 12_600 + 50_600, 'the pause counts from the end of the round')
})

t.test('only IPv4 subnets up to /22 are scanned (scan.md 2.2)', async (t) => {
  t.ok(isScannable('10.0.0.1', 22))
  t.notOk(isScannable('10.0.0.1', 21))
  t.notOk(isScannable('fd00::1', 120))
})

t.test('a scan is known by the port from which it comes (scan.md 3.1)', async (t) => {
  const ports = [25_669, 25_670, 25_700, 25_797, 25_798]
  t.same(
    ports.filter((port) => isScanPort(port, 25_700)),
    [25_670, 25_797],
  )
})

t.test('an answer is the beacon of another node, with its key (scan.md 3.2)', async (t) => {
  const sharers = new PortSharers()
  const beacon = { port: 7, publicKey: new Uint8Array(32).fill(1) }
  sharers.handleBeacon(uuidOf(1), { address: '10.0.0.1', ...beacon }, 0)
  t.match(
    sharers.answer('10.0.0.1', 0).map(decodeBeacon),
    wholeList([{ uuid: uuidOf(1), ...beacon }]),
  )
})

t.test('answers have limits, and name only nodes that are here (scan.md 3.3)', async (t) => {
  const sharers = new PortSharers()
  const beacon = { address: '10.0.0.1', port: 1, publicKey: undefined }
  for (let index = 0; index < 99; index++) sharers.handleBeacon(uuidOf(index), beacon, 0)
  const countAt = (now, address = beacon.address) => sharers.answer(address, now).length
  t.same(
    [0, 1, 2, 3, 4].map((now) => countAt(now)),
    [64, 64, 64, 64, 0],
  )
  sharers.handleBeacon(uuidOf(98), { ...beacon, port: 0 }, 0)
  t.same([countAt(1_000), countAt(1_000, '10.1.0.1'), countAt(65_000)], [63, 0, 0])
})
