// The measured process: `child.js METER BUILD` does all operations, and prints the counts for one
// of each as JSON.

import crypto from 'node:crypto'
import { writeSync } from 'node:fs'
import { replaceClock } from './clock.ts'
import { METERS, type MeterName } from './meters.ts'
import { Nodes } from './nodes.ts'
import { OPERATIONS } from './operations.ts'

const [meterName, build] = process.argv.slice(2) as [MeterName, string]
const collect = globalThis.gc as (options?: { type: 'minor' }) => void

// Math.random() has a fixed seed here, so the nodes get the same uuids in each run.
Object.assign(crypto, {
  randomFillSync(bytes: Uint8Array) {
    for (let index = 0; index < bytes.length; index++) bytes[index] = Math.random() * 256
    return bytes
  },
})

const nodes = new Nodes(build, replaceClock())
const meter = await METERS[meterName](build)
const figures: Record<string, number> = {}
for (const [name, setUp] of Object.entries(OPERATIONS)) await count(name, setUp)
writeSync(1, JSON.stringify(figures))
process.exit(0)

async function count(name: string, setUp: (typeof OPERATIONS)[string]): Promise<void> {
  await nodes.stopAll()
  collect()
  const work = await setUp(nodes)
  // The number of calls does not depend on the compiler.
  const warmUpCount = meterName === 'calls' ? Math.min(1, work.warmUpCount) : work.warmUpCount
  for (let round = 0; round < warmUpCount; round++) {
    await work.prepare?.()
    await work.run()
  }
  await work.prepare?.()
  collect({ type: 'minor' })
  for (const [kind, sum] of Object.entries(await meter(work.run))) {
    figures[`${name} ${kind}`] = sum / work.count
  }
  work.check?.()
}
