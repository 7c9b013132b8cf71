/** The model of the air beside the figures of ns-3. The fixture describes how ns-3 was set up. */

import t from 'tap'
import type { WifiSettings } from '../../../../sim/index.ts'
import reference from '../../../fixtures/wifi-ns-3.json' with { type: 'json' }
import { Stations } from './stations.ts'

type Row = (typeof reference.rows)[number]

const WARM_UP_MS = 1_000
const SLOW_MBPS = { g: 6, n: 6.5 }

async function measure(row: Row) {
  const { basicRateMbps, aggregateBytesMax = 65_535, payloadBytes = 0 } = row
  const standard = row.standard as WifiSettings['standard']
  const stations = new Stations(row.stations, {
    wifi: { standard, basicRateMbps, aggregateBytesMax },
  })
  const { simulation } = stations

  const periodMs = 1_000 / (row.sendsPerSecondPerStation ?? 1)
  const repeat = (
    act: () => void,
    afterMs = simulation.random.between(0, 1_000 * periodMs) / 1_000,
  ) =>
    simulation.schedule(afterMs, () => {
      act()
      repeat(act, (periodMs * simulation.random.between(9_500, 10_500)) / 10_000)
    })

  let bytes = 0
  let delaysMs: number[] = []
  for (let index = 0; index < row.stations; index++) {
    if (index < row.slowStations) {
      simulation.setMachine(String(index), { wifiRateMbps: SLOW_MBPS[standard] })
    }
    if (row.kind === 'broadcast') {
      const send = await stations.open(index)
      repeat(() => send(payloadBytes))
    }
    if (row.kind === 'bulk' && index % 2 === 0) {
      await stations.flood([index, index + 1], (count) => {
        bytes += count
      })
    }

    const writes: (() => void)[] = []
    for (let step = 1; step <= (row.receiversPerSender ?? 0); step++) {
      const sentAt: number[] = []
      const stream = await stations.connect([index, (index + step) % row.stations], () => {
        delaysMs.push(simulation.now - (sentAt.shift() as number))
      })
      writes.push(() => {
        sentAt.push(simulation.now)
        stream.write(new Uint8Array(payloadBytes))
      })
    }
    repeat(() => {
      for (const write of writes) write()
    })
  }

  await simulation.run(WARM_UP_MS)
  simulation.airtime({ reset: true })
  bytes = 0
  delaysMs = []

  await simulation.run(1_000 * row.measuredSeconds)
  return {
    ...simulation.airtime(),
    totalMbps: (8 * bytes) / row.measuredSeconds / 1e6,
    medianMs: delaysMs.sort((one, other) => one - other)[delaysMs.length >> 1] ?? 0,
  }
}

for (const kind of ['broadcast', 'bulk', 'periodic']) {
  t.test(`${kind} traffic agrees with ns-3`, async (t) => {
    for (const row of reference.rows.filter((one) => one.kind === kind)) {
      const { ns3, tolerancePercent = 0, ...settings } = row
      const ours = await measure(row)
      const name = Object.values(settings).join(' ')
      if (ns3.isFull) {
        t.ok(ours.mean > 0.98, `${name}: the medium is full at ${ours.mean}`)
        continue
      }
      const ratio = ns3.totalMbps
        ? ours.totalMbps / ns3.totalMbps
        : ours.busy / (ns3.busyShare ?? 0)
      const errorPercent = 100 * (ratio - 1)
      t.ok(Math.abs(errorPercent) <= tolerancePercent, `${name}: ${errorPercent.toFixed(1)} %`)
      if (ns3.medianMs === undefined) continue
      const factor = ours.medianMs / ns3.medianMs
      t.ok(factor >= 0.5 && factor <= 2, `${name}: ${factor.toFixed(2)} times the median delay`)
    }
  })
}
