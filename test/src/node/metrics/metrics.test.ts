/** What a node counts and measures, in simulations with known results. */

import { once } from 'node:events'
import t, { type Test } from 'tap'
import { Simulation, type SimulationOptions } from '../../../../sim/index.ts'
import { openFeed } from '../../../../src/libraries/feeds/index.ts'
import { offers, publish } from '../../../../src/libraries/files/index.ts'
import { whileLeader } from '../../../../src/libraries/leaders/index.ts'
import { bridgeMqtt } from '../../../../src/libraries/mqtt/index.ts'
import { defineService, serve, use } from '../../../../src/libraries/services/index.ts'
import type { Lyre } from '../../../../src/node/lyre.ts'
import { Meter } from '../../../../src/node/metrics/meter.ts'
import {
  type HistogramSample,
  METRICS,
  type Metric,
  type MetricLabels,
  type Metrics,
} from '../../../../src/node/metrics/metrics.ts'
import { Broker } from '../../../support/broker.ts'
import { instantNode } from '../../../support/instant-node.ts'
import { World } from '../../../support/world.ts'

/** The value of the only sample with these labels. */
function value({ samples }: Metric, labels: MetricLabels = {}): number | undefined {
  const wanted = Object.entries(labels)
  const [found, ...more] = samples.filter((sample) =>
    wanted.every(([key, label]) => sample.labels[key] === label),
  )
  if (more.length > 0) throw new Error('there are several')
  if (found === undefined) return undefined
  return 'value' in found ? found.value : found.count
}

/** The only sample of a histogram. */
function histogram({ samples }: Metric): HistogramSample {
  const [sample, ...more] = samples
  if (sample === undefined || !('buckets' in sample) || more.length > 0) throw new Error('not one')
  return sample
}

async function pair(
  t: Test,
  options: Partial<SimulationOptions> = {},
): Promise<{ readonly simulation: Simulation; readonly ada: Lyre; readonly bob: Lyre }> {
  const simulation = new Simulation({ seed: 7, ...options })
  t.teardown(() => simulation.stop())
  const ada = simulation.createLyre({ name: 'ada' })
  const bob = simulation.createLyre({ name: 'bob' })
  bob.join('CHAT')
  await Promise.all([ada.start(), bob.start()])
  await simulation.run(5_000)
  return { simulation, ada, bob }
}

for (const fidelity of ['wire', 'message'] as const) {
  t.test(`messages are counted by command and direction, at fidelity ${fidelity}`, async (t) => {
    const { simulation, ada, bob } = await pair(t, { fidelity })
    const before = ada.metrics()
    t.equal(value(before.lyre_peers, { state: 'entered' }), 1)
    t.equal(value(before.lyre_enters_total), 1)
    t.equal(value(before.lyre_epochs_total, { direction: 'out' }), 1)

    for (let count = 0; count < 10; count++) ada.whisper(bob.uuid, 'hello')
    ada.shout('CHAT', ['a', 'bc'])
    await simulation.run(1_000)

    const sent = ada.metrics()
    const received = bob.metrics()
    for (const [metrics, direction] of [
      [sent, 'out'],
      [received, 'in'],
    ] as const) {
      const of = { direction, command: 'whisper' }
      t.equal(value(metrics.lyre_messages_total, of), 10)
      t.equal(value(metrics.lyre_messages_total, { direction, command: 'shout' }), 1)
      if (fidelity === 'message') continue
      // The header has 6 bytes and the content 5; a SHOUT also has its group.
      t.equal(value(metrics.lyre_message_bytes_total, of), 110)
      t.equal(value(metrics.lyre_message_bytes_total, { direction, command: 'shout' }), 14)
    }

    t.equal(value(sent.lyre_contents_sent_total), 11)
    t.equal(value(sent.lyre_contents_total, { outcome: 'confirmed' }), 11)
    t.equal(value(sent.lyre_queue_messages), 0)
    t.equal(value(sent.lyre_links_total, { direction: 'out', outcome: 'up' }), 1)
    t.ok((value(sent.lyre_dials_total) ?? 0) >= 1)
  })
}

t.test('a node that was never started has all metrics, as plain JSON', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const metrics = simulation.createLyre({ name: 'ada' }).metrics()
  t.strictSame(Object.keys(metrics), Object.keys(METRICS))
  t.strictSame(JSON.parse(JSON.stringify(metrics)), metrics)
  t.equal(value(metrics.lyre_started), 0)
  t.equal(value(metrics.lyre_node_info, { name: 'ada' }), 1)
})

t.test('each sample has the labels of its metric, and no duplicate', async (t) => {
  const { ada, bob, simulation } = await pair(t)
  ada.metrics()
  ada.whisper(bob.uuid, 'hello')
  ada.set('door', 'open')
  ada.report('door-jammed', 'oil it')
  serve(bob, defineService('lamp'), { on() {} })
  use(ada, defineService('lamp')).on()

  for (const lyre of [ada, bob]) {
    simulation.disk(lyre).writeFile(`/${lyre.name}`, 'text')
    offers(lyre, 'FILES', (offer) => offer.fetch({ to: '/in' }))
    await simulation.runUntil(publish(lyre, 'FILES', [`/${lyre.name}`]))
  }

  const open = (lyre: Lyre) => simulation.runUntil(openFeed(lyre, 'readings', { memory: true }))
  await simulation.runUntil((await open(ada)).append(21))
  void (await open(bob)).read(() => undefined)
  void whileLeader(ada, 'pump', ({ signal }) => once(signal, 'abort'), { voters: 'none' })
  const { connect } = new Broker(simulation)
  void bridgeMqtt(ada, { url: 'mqtt://broker', site: 'house', groups: ['CHAT'], connect })
  await simulation.run(60_000)

  for (const [name, metric] of Object.entries(ada.metrics())) {
    const told = metric.samples.map(({ labels }) => labels)
    t.ok(told.length > 0 || name === 'lyre_refusals_total', `${name} has samples`)
    for (const labels of told) t.strictSame(Object.keys(labels), metric.labels, name)
    t.equal(new Set(told.map((labels) => JSON.stringify(labels))).size, told.length, name)
  }
})

t.test('round trips are measured, for single peers after the first request', async (t) => {
  const { simulation, ada, bob } = await pair(t, { links: { latencyMs: 20, jitterMs: 0 } })
  const peer = bob.uuid
  const before = ada.metrics()
  const first = value(before.lyre_round_trip_seconds) ?? 0
  t.equal(value(before.lyre_peer_round_trip_seconds, { peer }), undefined)
  ada.whisper(bob.uuid, 'hello')
  await simulation.run(1_000)
  const { lyre_round_trip_seconds: all, lyre_peer_round_trip_seconds: own } = ada.metrics()
  t.equal(value(all), first + 1)
  t.equal(value(own, { peer }), 1)
  const sample = histogram(own)
  t.match(sample, { labels: { peer, name: 'bob' }, count: 1 })
  const last = value(ada.metrics().lyre_peer_round_trip_last_seconds, { peer }) ?? 0
  t.ok(last >= 0.04 && last < 0.2, `${last} s`)
  for (const { le, count } of sample.buckets) t.equal(count, last <= le ? 1 : 0, `${le}`)
  t.equal(sample.sum, last)
})

t.test('an exit is counted by cause, and removes the labels of the peer', async (t) => {
  const { simulation, ada, bob } = await pair(t)
  ada.metrics()
  await Promise.all([bob.stop(), simulation.run(3_000)])
  const metrics = ada.metrics()
  t.equal(value(metrics.lyre_exits_total, { cause: 'goodbye' }), 1)
  t.equal(value(metrics.lyre_exits_total, { cause: 'expired' }), 0)
  t.strictSame(metrics.lyre_peer_queue_messages.samples, [])
  t.strictSame(metrics.lyre_peer_round_trip_seconds.samples, [])
})

t.test('the loss of beacons is estimated', async (t) => {
  for (const loss of [0, 0.1, 0.3]) {
    const { simulation, ada } = await pair(t, { links: { loss } })
    await simulation.run(1_200_000)
    const metrics = ada.metrics()
    const told = value(metrics.lyre_beacon_loss_ratio) ?? Number.NaN
    t.comment(`${loss} is told as ${told}`)
    t.ok(Math.abs(told - loss) < 0.04, `${told} for ${loss}`)
    t.ok((value(metrics.lyre_beacons_expected_total) ?? 0) > 1_000)
  }
})

t.test('beacons that a busy process reads late do not count as lost', async (t) => {
  const { simulation, ada, bob } = await pair(t)
  await simulation.run(60_000)
  for (let count = 0; count < 10; count++) {
    simulation.pause(ada)
    await simulation.run(6_000)
    simulation.resume(ada)
    await simulation.run(20_000)
  }
  const metrics: Metrics = ada.metrics()
  const told = value(metrics.lyre_beacon_loss_ratio) ?? 1
  t.ok(told < 0.03, `${told}`)
  const lag = histogram(metrics.lyre_event_loop_lag_seconds)
  t.ok(lag.sum > 10 * 4, 'the timer of one who did not run was late')
  const other = histogram(bob.metrics().lyre_event_loop_lag_seconds)
  t.ok(other.sum < 0.001, 'in virtual time nobody else is late')
})

t.test('a status covers the time since the last one, metrics cover all', async (t) => {
  const meter = new Meter()
  const none = { peers: 0, evasive: 0, lost: 0, dropped: 0 }
  const nothing = { roundTrips: 0, lagMaxMs: 0, sent: 0, received: 0, dropped: 0 }
  t.strictSame(meter.status(none), { peers: 0, evasive: 0, ...nothing })

  for (const roundTripMs of [4, 1, 1.00049]) {
    meter.handleConnection(1, { type: 'pong', roundTripMs }, undefined)
  }
  for (const ms of [-0.5, 1_500, 3]) meter.handleDelay({ lateMs: ms })
  meter.traffic.sent.whisper.messages = 2
  meter.traffic.sent.shout.messages = 3
  meter.traffic.sent.ping.messages = 100
  meter.traffic.received.shout.messages = 7
  t.strictSame(meter.status({ peers: 3, evasive: 2, lost: 1, dropped: 2 }), {
    ...{ peers: 3, evasive: 2, roundTrips: 3 },
    ...{ roundTripMinMs: 1, roundTripMs: 2, roundTripMaxMs: 4 },
    ...{ lagMaxMs: 1_500, sent: 5, received: 7, dropped: 3 },
  })

  meter.handleConnection(1, { type: 'pong', roundTripMs: 2 }, undefined)
  meter.traffic.sent.shout.messages = 4
  t.strictSame(meter.status({ ...none, lost: 1, dropped: 2 }), {
    ...{ peers: 0, evasive: 0, ...nothing, roundTrips: 1, sent: 1 },
    ...{ roundTripMinMs: 2, roundTripMs: 2, roundTripMaxMs: 2 },
  })

  const lyre = new Simulation({ seed: 1 }).createLyre({ name: 'ada' })
  const { count, sum } = histogram(meter.metrics(lyre.diagnostics()).lyre_round_trip_seconds)
  t.equal(count, 4)
  t.ok(Math.abs(sum - 0.00800049) < 1e-9)
})

t.test('a node that stood still measures the whole delay', async (t) => {
  const world = new World()
  const alice = instantNode({}, world.host())
  const bob = instantNode({}, world.host())
  await Promise.all([alice.start(), bob.start()])
  await world.advance(3_000)
  const before = histogram(alice.metrics().lyre_event_loop_lag_seconds).sum
  t.ok(before < 0.001)
  world.now += 4_000
  bob.whisper(alice.uuid, 'hello')
  await world.settle()
  t.equal(histogram(alice.metrics().lyre_event_loop_lag_seconds).sum, before)
  await world.advance(100)
  t.ok(histogram(alice.metrics().lyre_event_loop_lag_seconds).sum > 3)
  await Promise.all([alice.stop(), bob.stop(), world.advance(2_000)])
})

t.test('the same seed gives the same metrics', async (t) => {
  const runs: Metrics[] = []
  for (let count = 0; count < 2; count++) {
    const { simulation, ada } = await pair(t, { links: { loss: 0.2 } })
    for (let second = 0; second < 30; second++) {
      ada.shout('CHAT', `${second}`)
      await simulation.run(1_000)
    }
    runs.push(ada.metrics())
  }
  t.strictSame(runs[0], runs[1])
})
