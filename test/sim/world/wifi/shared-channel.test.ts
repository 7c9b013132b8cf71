/** Stations that share an access point. reference.test.ts has the figures of ns-3. */

import t from 'tap'
import { Simulation, UsageError } from '../../../../sim/index.ts'
import { concat, digest, pattern } from '../../../support/octets.ts'
import { Stations } from './stations.ts'

const sum = (shares) =>
  Object.values<{ mean: number }>(shares).reduce((all, { mean }) => all + mean, 0)

t.test('a message of 100 bytes and its acknowledgement cost 0.76 ms on 802.11g', async (t) => {
  const stations = new Stations(2, { wifi: 'g' })
  const { simulation } = stations
  const stream = await stations.connect([0, 1], () => {})
  await simulation.run(1_000)
  simulation.airtime({ reset: true })
  stream.write(new Uint8Array(40), new Uint8Array(60))
  await simulation.run(4_000)
  const { byNode, byPurpose, ms, mean, peak } = simulation.airtime()
  t.same(Object.keys(byNode), ['0'], 'the sender pays for all of it')
  t.equal((byNode[0].mean * ms).toFixed(2), '0.76')
  t.equal((byPurpose.messages.peak * 1_000).toFixed(2), '0.76', 'all of it in one second')
  t.equal(sum(byPurpose).toFixed(9), mean.toFixed(9))
  t.ok(peak > mean)
})

t.test('saturated senders get what the model of Bianchi says', async (t) => {
  for (const [count, mbps] of [
    [5, 29.29],
    [20, 25.33],
  ]) {
    const stations = new Stations(count, { wifi: 'g' })
    let bits = 0
    stations.simulation.observe({
      datagram: ({ reason, bytes }) => {
        if (reason === 'unreachable') bits += 8 * bytes.length
      },
    })
    for (let index = 0; index < count; index++) {
      const send = await stations.open(index)
      for (let sent = 0; sent < 100; sent++) send(1_472, '10.0.9.9')
    }
    await stations.simulation.run(100)
    t.ok(Math.abs(bits / 1e5 / mbps - 1) < 0.05, `${count} senders: ${bits / 1e5} Mb/s`)
  }
})

t.test('one station at 1 Mb/s holds all others below 1 Mb/s', async (t) => {
  const stations = new Stations(4, { wifi: 'g' })
  stations.simulation.setMachine('0', { wifiRateMbps: 1 })
  let bits = 0
  await stations.flood([0, 1], () => {})
  await stations.flood([2, 3], (bytes) => {
    bits += 8 * bytes
  })
  await stations.simulation.run(10_000)
  t.ok(bits > 1e6 && bits < 1e7, `${bits / 1e7} Mb/s`)
})

t.test('full queues drop datagrams, and TCP still delivers each byte in order', async (t) => {
  const all = pattern(100_000)
  for (const links of [{}, { loss: 0.02, latencyMs: 5, jitterMs: 2 }]) {
    const stations = new Stations(16, { wifi: 'g', links })
    const { simulation } = stations
    const reasons = new Set<string>()
    simulation.observe({ datagram: ({ reason }) => reasons.add(reason) })
    const received = Array.from({ length: 32 }, (): Uint8Array[] => [])
    for (const [index, chunks] of received.entries()) {
      const pair = [index % 16, (index + 1) % 16] as const
      const stream = await stations.connect(pair, (bytes) => chunks.push(bytes))
      stream.write(all)
    }
    const send = await stations.open(0)
    for (let count = 0; count < 600; count++) send(10, stations.addressOf(1))
    await simulation.run(60_000)
    t.same(new Set(received.map((chunks) => digest(concat(...chunks)))), new Set([digest(all)]))
    t.ok(reasons.has('queue full'))
    t.ok(simulation.airtime({ reset: true }).droppedPackets > 200, 'also packets of TCP')
    await simulation.run(10_000)
    t.same(simulation.airtime().byNode, {}, 'afterwards the stations are silent')
  }
})

t.test(
  'a sleeping station gets TCP when it wakes, and makes broadcasts wait for all',
  async (t) => {
    const stations = new Stations(3, { wifi: { dtimMs: 300 } })
    const { simulation } = stations
    const heard: string[] = []
    const hear = (what: string) => () =>
      void heard.push(`${what} ${Math.floor(simulation.now / 10) * 10}`)
    const send = await stations.open(0, hear('own broadcast'))
    await stations.open(1, hear('sleeper'))
    await stations.open(2, hear('awake'))
    const toSleeper = await stations.connect([0, 1], hear('TCP to the sleeper'))
    const toOther = await stations.connect([1, 2], hear('TCP from the sleeper'))
    await simulation.run(1_010)
    simulation.setMachine('1', { powerSaveMs: 500 })
    send(22)
    for (const stream of [toSleeper, toOther]) stream.write(new Uint8Array(1))
    await simulation.run(1_000)
    simulation.cutPower('1')
    send(22)
    await simulation.run(1_000)
    t.same(heard, [
      ...['own broadcast 1010', 'TCP from the sleeper 1010', 'sleeper 1200', 'awake 1200'],
      ...['TCP to the sleeper 1500', 'own broadcast 2010', 'awake 2010'],
    ])
  },
)

t.test('each station misses its own share of broadcasts, and of long ones more', async (t) => {
  const stations = new Stations(3, { wifi: { broadcastLoss: 0.2, basicRateMbps: 54 } })
  const counts = [0, 0, 0]
  const [send] = await Promise.all(
    counts.map((_, at) => stations.open(at, () => void counts[at]++)),
  )
  const share = async (bytes: number, address?: string) => {
    counts.fill(0)
    for (let count = 0; count < 1_000; count++) {
      stations.simulation.schedule(3 * count, () => send(bytes, address))
    }
    await stations.simulation.run(3_000)
    return counts.map((count) => Math.round(count / 100) / 10)
  }
  t.same(await share(22), [1, 0.8, 0.8])
  t.not(counts[1], counts[2])
  t.same(await share(3_000), [1, 0.5, 0.5], 'three fragments')
  t.same(await share(22, stations.addressOf(1)), [0, 1, 0], 'other datagrams are repeated')
})

t.test('isolation keeps stations apart, and lets them reach other subnets', async (t) => {
  const stations = new Stations(2, { wifi: { isolation: true } })
  stations.add('office')
  const heard: string[] = []
  const send = await stations.open(0)
  for (const to of [1, 2]) {
    await stations.open(to, () => void heard.push(`UDP ${to}`))
    const stream = await stations.connect([0, to], () => heard.push(`TCP ${to}`))
    stream.write(new Uint8Array(1))
    send(1, stations.addressOf(to))
  }
  send(1)
  await stations.simulation.run(200_000)
  t.same(heard.sort(), ['TCP 2', 'UDP 2'])
})

t.test('each subnet has its own air, and a machine needs none to reach itself', async (t) => {
  const stations = new Stations(2, { wifi: 'n' })
  const { simulation } = stations
  stations.add('office')
  stations.add('office')
  await stations.flood([2, 3], () => {})
  const stream = await stations.connect([0, 0], () => {})
  stream.write(new Uint8Array(1_000))
  await simulation.run(200)
  t.match(simulation.airtime(), { subnet: 'office', ms: 200 })
  t.ok(simulation.airtime().mean > 0.95)
  t.same(simulation.airtime({ subnet: 'lan' }).byNode, {})
})

t.test('nodes use the same air at both fidelities, and airtime() changes no run', async (t) => {
  const play = async (fidelity: 'wire' | 'message', isWatched = false) => {
    const simulation = new Simulation({ seed: 1, fidelity, wifi: 'n' })
    const lyres = ['ada', 'bob', 'eve'].map((name) => simulation.createLyre({ name }))
    for (const lyre of lyres) await lyre.start()
    await simulation.run(5_000)
    lyres[0].whisper(lyres[1].uuid, new Uint8Array(1_000_000))
    for (let count = 0; count < 20; count++) {
      await simulation.run(3_000)
      if (isWatched) simulation.airtime()
    }
    return { ...simulation.airtime(), digest: simulation.digest() }
  }
  const wire = await play('wire')
  const message = await play('message')
  for (const purpose of ['beacons', 'heartbeats', 'messages']) {
    const ratio = message.byPurpose[purpose].mean / wire.byPurpose[purpose].mean
    t.ok(ratio > 0.7 && ratio < 1.4, `${purpose}: ${ratio}`)
  }
  t.ok(wire.byNode.ada.mean > 2 * wire.byNode.bob.mean)
  t.same(await play('wire', true), wire)
})

t.test(
  'wrong settings are refused, and so is a question about air that is not there',
  async (t) => {
    const create = (wifi) => () => new Simulation({ seed: 1, wifi })
    t.throws(create('ac'), { message: 'wifi.standard has to be one of g, n, not ac' })
    t.throws(create(true), { message: /^wifi has to be 'g', 'n' or an object/ })
    t.throws(create({ broadcastLoss: 5 }), {
      message: /broadcastLoss has to be a number from 0 to 1/,
    })
    t.throws(create({ loss: 0.1 }), { message: /no setting wifi.loss; there are standard, / })
    const wired = new Stations(1, {}).simulation
    t.throws(() => wired.airtime(), new UsageError('airtime() needs a WiFi'))
    t.throws(() => wired.setMachine('0', { wifiRateMbps: 6 }), { message: /needs a WiFi/ })
    const { simulation } = new Stations(1, { wifi: {} })
    t.throws(() => simulation.setMachine('0', { wifiRateMbps: 0.5 }), { message: /from 1 to 600/ })
    t.throws(() => simulation.airtime({ subnet: 'attic' }), { message: 'there is no subnet attic' })
  },
)
