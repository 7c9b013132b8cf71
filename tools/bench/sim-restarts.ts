// A program that lets 200 simulated nodes meet, restarts 30 of them, and lets them meet again. Its
// argument is a built checkout. It prints its processor time and its peak memory as JSON.

import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

const NODE_COUNT = 200
const RESTART_COUNT = 30

const entry = pathToFileURL(join(process.argv[2] as string, 'dist/sim/index.js'))
const { Simulation }: typeof import('lyre/sim') = await import(entry.href)
const simulation = new Simulation({ seed: 1, fidelity: 'wire' })
const nodes = Array.from({ length: NODE_COUNT }, () => simulation.createLyre())

async function meet(): Promise<void> {
  do await simulation.run(1_000)
  while (nodes.some((node) => node.peers().length < NODE_COUNT - 1))
}

for (const node of nodes) await node.start()
await meet()

for (const node of nodes.slice(0, RESTART_COUNT)) {
  await simulation.runUntil(node.stop())
  await node.start()
}
await meet()

const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage()
console.log(JSON.stringify({ seconds: (userCPUTime + systemCPUTime) / 1e6, mib: maxRSS / 1_024 }))
