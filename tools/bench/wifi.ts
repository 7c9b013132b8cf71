/**
 * Many nodes on one simulated access point: `npm run bench -- wifi`. `figures` prints the load of
 * idle nodes and of sensors, `start` how soon nodes meet that start at once, and `table` and
 * `recovery` the tables of the benchmarks. Everything runs in virtual time, so the
 * results are the same on each machine.
 */

import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Lyre, LyreOptions } from 'lyre'
import { Simulation, type WifiOption } from 'lyre/sim'
import { programPath, ROOT } from './paths.ts'
import { DISPLAYS, READING_GAP_MS, SENSOR_OPTIONS } from './wifi.scenario.ts'
import { printRecovery } from './wifi-recovery.ts'

const NODES = 100
const SETTLE_MS = 30_000
const IDLE_MS = 60_000
const SENSING_MS = 600_000
const MEETING_MAX_MS = 600_000
const PROMPT_MS = 500
const PROGRAMS = {
  idle: 'idle nodes',
  sensor: 'sensors: one value each 10 s, and two displays',
  chat: 'chat: each shouts 100 bytes to all, every 30 s',
}
const PARTS = {
  figures: printFigures,
  start: printStart,
  table: printTable,
  recovery: printRecovery,
}

/**
 * Starts nodes one after the other, and lets them settle.
 * @param connectMs the time for each new pair, so that the air is not jammed.
 */
async function startAll(
  simulation: Simulation,
  lyres: readonly Lyre[],
  connectMs = 10,
): Promise<void> {
  for (const [index, lyre] of lyres.entries()) {
    await lyre.start()
    await simulation.run(connectMs * index + simulation.random.below(200))
  }
  await simulation.run(SETTLE_MS)
}

function create(simulation: Simulation, count: number, options: LyreOptions = {}): Lyre[] {
  return Array.from({ length: count }, () => simulation.createLyre(options))
}

/** The messages and commands of ZMTP in some bytes. Idle nodes send only short frames. */
function countMessages(bytes: Uint8Array): number {
  let count = 0
  for (let at = 0; at < bytes.length; at += 2 + (bytes[at + 1] ?? 0)) {
    if (((bytes[at] ?? 0) & 1) === 0) count++
  }
  return count
}

async function measureIdle(count: number, wifi?: WifiOption) {
  const simulation = new Simulation({ seed: 1, wifi })
  await startAll(simulation, create(simulation, count), wifi === undefined ? 0 : undefined)
  let messages = 0
  let exits = 0
  simulation.observe({
    octets: ({ type, bytes }) => {
      if (type === 'written') messages += countMessages(bytes)
    },
    event: ({ event }) => {
      if (event.type === 'exit') exits++
    },
  })
  if (wifi !== undefined) simulation.airtime({ reset: true })
  await simulation.run(IDLE_MS)
  const airtime = wifi === undefined ? 0 : simulation.airtime().mean
  return { perSecond: Math.round((1_000 * messages) / IDLE_MS), exits, airtime }
}

async function measureSensors(wifi: WifiOption): Promise<string> {
  const simulation = new Simulation({ seed: 1, wifi })
  const displays = create(simulation, DISPLAYS)
  const sensors = create(simulation, NODES, SENSOR_OPTIONS)

  let readings = 0
  let prompt = 0
  let exits = 0
  for (const display of displays) {
    display.on('value', ({ value }) => {
      if (typeof value === 'number' && simulation.now - value <= PROMPT_MS) prompt++
    })
  }
  for (const sensor of sensors) sensor.set('readAt', 'never')
  simulation.react((_, { type }) => {
    if (type === 'exit') exits++
  })

  await startAll(simulation, [...displays, ...sensors])
  simulation.airtime({ reset: true })

  for (const sensor of sensors) {
    for (let ms = simulation.random.below(READING_GAP_MS); ms < SENSING_MS; ms += READING_GAP_MS) {
      simulation.schedule(ms, () => sensor.set('readAt', simulation.now))
      readings++
    }
  }
  await simulation.run(SENSING_MS + PROMPT_MS)

  const share = percent(prompt / (DISPLAYS * readings))
  return `${exits} exits, ${share} arrive within ${PROMPT_MS} ms, ${percent(simulation.airtime().mean)} of the airtime`
}

async function printFigures(): Promise<void> {
  const cables = await measureIdle(NODES)
  console.log(`${NODES} idle nodes: ${cables.perSecond} TCP messages a second`)
  const lossy = await measureIdle(NODES, { standard: 'n', broadcastLoss: 0.1 })
  console.log(`  on 802.11n with 10 % of broadcasts lost: ${lossy.perSecond}, ${lossy.exits} exits`)
  const twice = await measureIdle(2 * NODES)
  const ratio = (twice.perSecond / cables.perSecond).toFixed(2)
  console.log(`${2 * NODES} idle nodes: ${twice.perSecond} a second, ${ratio} times as many`)
  const { airtime, exits } = await measureIdle(NODES, 'g')
  console.log(`${NODES} idle nodes on 802.11g: ${percent(airtime)} of the airtime, ${exits} exits`)
  console.log(`${NODES} sensors on 802.11g: ${await measureSensors('g')}`)
}

async function printStart(): Promise<void> {
  for (const count of [NODES / 2, NODES]) {
    const simulation = new Simulation({ seed: 1, wifi: 'g' })
    const lyres = create(simulation, count)
    for (const lyre of lyres) await lyre.start()
    const met = Promise.all(lyres.map((lyre) => lyre.waitForPeers(count - 1)))
    await simulation.runUntil(met, { timeoutMs: MEETING_MAX_MS })
    const seconds = Math.round(simulation.now / 1_000)
    console.log(`${count} idle nodes that start at once on 802.11g have met after ${seconds} s`)
  }
}

async function printTable(): Promise<void> {
  console.log('| Program | 802.11g | 802.11n |\n|---|---|---|')
  for (const [name, about] of Object.entries(PROGRAMS)) {
    const ranges = await Promise.all(['g', 'n'].map((standard) => searchRange(name, standard)))
    console.log(`| ${about} | ${ranges.join(' | ')} |`)
  }
}

/** Asks `lyre sim --capacity`, as users do. */
async function searchRange(name: string, standard: string): Promise<string> {
  const sim = [join(ROOT, 'dist/src/cli/main.js'), 'sim', programPath('wifi.scenario')]
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [...sim, '--wifi', standard, '--capacity', name, '--json'],
    { env: { ...process.env, LYRE_BENCH_PROGRAM: name } },
  )
  const { countAt50, countAt80 } = JSON.parse(stdout.trimEnd().split('\n').at(-1) ?? '')
  return `${countAt50} to ${countAt80}`
}

function percent(share: number): string {
  return `${(100 * share).toFixed(1)} %`
}

const words = process.argv.slice(2)
const unknown = words.find((word) => !Object.hasOwn(PARTS, word))
if (unknown !== undefined) {
  console.error(`there is no part ${unknown}; there are ${Object.keys(PARTS).join(', ')}`)
  process.exit(2)
}
for (const [name, print] of Object.entries(PARTS)) {
  if (words.length === 0 || words.includes(name)) await print()
}
