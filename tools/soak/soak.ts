/**
 * Many nodes for many minutes: `npm run soak -- --minutes 5 --seed 7 --nodes 50 --cycles 10000`.
 * First, random faults hit two processes with many nodes and a few with one node (churn.ts). Then
 * one node sees another enter and leave repeatedly (cycles.ts). Last comes the soak of memory,
 * unless `--messages` is 0. The exit code is 0 if there was no fault.
 *
 * `npm run soak -- cuts --cuts 10000 --seed 7` instead breaks the connections of two nodes that
 * talk (cuts.ts).
 *
 * `npm run soak -- memory --messages 1000000 --heap 256` lets a sensor, a server with tabs and
 * `lyre pipe` exchange messages, values and failed calls in a sealed network, and fails if the
 * memory of one of them grows (memory.ts).
 *
 * `npm run soak -- mqtt --runs 200 --seed 1` hits two bridges, their nodes and a real mosquitto
 * with faults, and fails unless each value and each presence is right 30 s later (mqtt.ts).
 *
 * `npm run soak -- sockets --minutes 5 --seed 7` lets the sockets of `lyre/zeromq` talk among
 * broken connections and bad peers (sockets.ts).
 */

import { parseArgs } from 'node:util'
import { systemHost } from '../../src/host/system/index.ts'
import { Lyre } from '../../src/node/lyre.ts'
import { Random } from '../fuzz/random.ts'
import { churn, type Outcome, type Phase } from './churn.ts'
import { cuts } from './cuts.ts'
import { type CyclesOutcome, cycles, grown } from './cycles.ts'
import { memorySoak } from './memory.ts'
import type { MqttOutcome } from './mqtt.ts'

const MIB = 2 ** 20
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    minutes: { type: 'string', default: '5' },
    seed: { type: 'string', default: String(Math.floor(Math.random() * 1e6)) },
    nodes: { type: 'string', default: '50' },
    cycles: { type: 'string', default: '10000' },
    cuts: { type: 'string', default: '10000' },
    messages: { type: 'string', default: '1000000' },
    heap: { type: 'string', default: '256' },
    runs: { type: 'string', default: '200' },
    port: { type: 'string' },
  },
})
const seed = Number(values.seed)
// Below the ephemeral ports.
const beaconPort = Number(values.port ?? 12_000 + new Random().seed(seed, 0, 0).below(20_000))
const startedAt = performance.now()

function print(line: string): void {
  const seconds = ((performance.now() - startedAt) / 1_000).toFixed(0)
  console.log(`${seconds.padStart(5)} s  ${line}`)
}

function mib(bytes: number | undefined): string {
  return `${((bytes ?? 0) / MIB).toFixed(1)} MiB`
}

function printPhase({ trouble, calmMs, counts, use }: Phase, index: number): void {
  const seen = ['enter', 'exit goodbye', 'exit link', 'exit expired', 'exit given up', 'evasive']
  const told = seen.map((type) => `${type} ${counts[type] ?? 0}`).join(', ')
  const used = `heap ${mib(use.heapUsed)}, rss ${mib(use.rss)}, ${use.descriptors} descriptors`
  print(`phase ${index + 1}: ${trouble}; ${told}; agreed after ${calmMs} ms; ${used}`)
}

function printFault(text: string): void {
  print(`FAULT: ${text}`)
}

function tableOfChurn({ phases, nodeCount }: Outcome): [string, string][] {
  const totals = new Map<string, number>()
  for (const { counts } of phases) {
    for (const [type, value] of Object.entries(counts)) {
      totals.set(type, (totals.get(type) ?? 0) + value)
    }
  }
  const uses = phases.map(({ use }) => use)
  const from = (kind: 'heapUsed' | 'rss' | 'arrayBuffers') =>
    uses.map((use) => mib(use[kind]).replace(' MiB', '')).join(' ')
  return [
    ['nodes', String(nodeCount)],
    ['phases', String(phases.length)],
    ...[...totals].sort().map(([type, value]): [string, string] => [type, String(value)]),
    ['longest calm', `${Math.max(...phases.map(({ calmMs }) => calmMs))} ms`],
    ['heap, MiB', from('heapUsed')],
    ['buffers, MiB', from('arrayBuffers')],
    ['rss, MiB', from('rss')],
    ['descriptors', uses.map(({ descriptors }) => descriptors).join(' ')],
  ]
}

function tableOfCycles({ samples, counts }: CyclesOutcome): [string, string][] {
  return [
    ['cycles', String(counts.exit)],
    ['heap, MiB', samples.map(({ heapUsed }) => (heapUsed / MIB).toFixed(2)).join(' ')],
    ['descriptors', samples.map(({ descriptors }) => descriptors).join(' ')],
  ]
}

function printTable(rows: readonly [string, string][]): void {
  for (const [name, value] of rows) console.log(`  ${name.padEnd(16)}${value}`)
}

/**
 * After this number of cuts, new nodes begin with another seed. In every second round only one of
 * them can dial.
 */
const CUTS_AT_ONCE = 1_000

async function cutsOnly(): Promise<string[]> {
  const faults: string[] = []
  let cutCount = 0
  for (let round = 0; cutCount < Number(values.cuts); round++) {
    const outcome = await cuts({
      count: Math.min(CUTS_AT_ONCE, Number(values.cuts) - cutCount),
      seed: seed + round,
      isOneWay: round % 2 === 1,
      beaconPort,
      host: systemHost,
      createNode: (options, host) => new Lyre({ searchMs: 0, ...options }, host),
    })
    cutCount += outcome.cutCount
    faults.push(...outcome.faults)
    const { messageCount, bytes, calmMs } = outcome
    print(
      `seed ${seed + round}: ${cutCount} cuts so far; ${messageCount} messages, ${mib(bytes)}; confirmed after ${calmMs} ms`,
    )
    for (const fault of outcome.faults) printFault(fault)
  }
  return faults
}

async function memoryOnly(): Promise<string[]> {
  const options = { count: Number(values.messages), heapMb: Number(values.heap), beaconPort }
  print(`${options.count} messages and failed calls of the sensor, and as many of the pipe`)
  const faults = await memorySoak(options, (uses, round) => {
    const parts = Object.entries(uses).map(
      ([name, use]) =>
        `${name} ${mib(use.heapUsed)} + ${mib(use.arrayBuffers)}, rss ${mib(use.rss)}`,
    )
    print(`round ${round}, heap + buffers: ${parts.join('; ')}`)
  })
  for (const fault of faults) printFault(fault)
  return faults
}

/** A run mostly waits. */
const MQTT_RUNS_AT_ONCE = 10

async function mqttOnly(): Promise<string[]> {
  const { mqttSoak } = await import('./mqtt.ts')
  const faults: string[] = []
  const outcomes: MqttOutcome[] = []
  const seeds = Array.from({ length: Number(values.runs) }, (_, run) => seed + run).values()
  const play = async (_: unknown, place: number) => {
    for (const seed of seeds) {
      const beaconPorts = [beaconPort + 2 * place, beaconPort + 2 * place + 1] as const
      const outcome = await mqttSoak({ seed, beaconPorts, calmMsMax: 30_000 })
      outcomes.push(outcome)
      print(`seed ${seed}: ${outcome.faults.join(', ')}; ${outcome.calmMs} ms`)
      for (const difference of outcome.differences) printFault(difference)
      faults.push(...outcome.differences)
    }
  }
  await Promise.all(Array.from({ length: MQTT_RUNS_AT_ONCE }, play))
  const calms = outcomes.map(({ calmMs }) => calmMs).sort((one, other) => one - other)
  printTable([
    ['runs', String(outcomes.length)],
    ['with drops', String(outcomes.filter(({ hasDropped }) => hasDropped).length)],
    ['right after', `${calms[calms.length >> 1]} ms (median), ${calms.at(-1)} ms (longest)`],
  ])
  return faults
}

async function socketsOnly(): Promise<string[]> {
  const { socketsSoak } = await import('./sockets.ts')
  print(`seed ${seed}`)
  const options = { seed, roundsMin: 1, minutes: Number(values.minutes) }
  const faults = await socketsSoak(options, ({ round, messageCount, cutCount, ...use }) => {
    const memory = `buffers ${mib(use.troubledBytes)} with bad peers, all ${mib(use.calmBytes)} after them`
    print(`round ${round}: ${messageCount} messages and ${cutCount} cuts so far; ${memory}`)
  })
  for (const fault of faults) printFault(fault)
  return faults
}

async function main(): Promise<string[]> {
  const ends: (() => unknown)[] = []
  const end = () => Promise.all(ends.map((act) => act()))
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => end().then(() => process.exit(1)))
  }

  const faults: string[] = []
  print(`seed ${seed}, beacon port ${beaconPort}, 2 processes of ${values.nodes} nodes`)
  try {
    const owner = { teardown: (act: () => unknown) => ends.push(act) }
    const outcome = await churn(
      owner as never,
      {
        script: new URL('./crowd.js', import.meta.url),
        seed,
        beaconPort,
        nodeCount: Number(values.nodes),
        lonerCount: 3,
        phasesMin: 1,
        minutes: Number(values.minutes),
        actionCount: 600,
      },
      { phase: printPhase, fault: printFault },
    )
    printTable(tableOfChurn(outcome))
    faults.push(...outcome.faults)
  } finally {
    await end()
  }

  const count = Number(values.cycles)
  if (count > 0) {
    print(`${count} times one node sees another come and go`)
    const outcome = await cycles({ count, beaconPort })
    printTable(tableOfCycles(outcome))
    for (const fault of grown(outcome, count)) {
      printFault(fault)
      faults.push(fault)
    }
  }

  if (Number(values.messages) > 0) faults.push(...(await memoryOnly()))
  return faults
}

const parts = { cuts: cutsOnly, memory: memoryOnly, mqtt: mqttOnly, sockets: socketsOnly }
const run = new Map(Object.entries(parts)).get(positionals[0] ?? '') ?? main
const faults = await run().catch((error: unknown) => {
  printFault(String(error))
  return [String(error)]
})
print(faults.length === 0 ? 'nothing was wrong' : `${faults.length} faults`)
process.exitCode = faults.length === 0 ? 0 : 1
