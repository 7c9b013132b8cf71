/**
 * Measures the bridge with mosquitto on loopback: `npm run bench -- mqtt`. This process is the
 * subscriber. Each case has a new broker and new processes.
 */

import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Command, Option } from 'commander'
import { connectAsync, type IClientOptions, type MqttClient } from 'mqtt'
import type { BridgeTask } from './bridge-node.ts'
import { findBroker, freePort, untilListening } from './brokers.ts'
import { type Figures, mediansOf, parseCount, rounded } from './figures.ts'
import { programPath } from './paths.ts'
import { type Program, withPrograms } from './program.ts'

/** The broker of a case. */
interface Trial {
  /** Starts a process. By default it belongs to the site `house`. */
  start(task: Omit<BridgeTask, 'url' | 'sites'> & Partial<BridgeTask>): Program
  connect(options?: IClientOptions): Promise<MqttClient>
}

const SHOUT_BYTES = 100
const SHOUT_TOPIC = 'lyre/house/node/sensor/shout/BENCH'
/**
 * A sender gets so many batches ahead of the subscriber, so that neither the bridge nor the broker
 * has to drop a message.
 */
const WINDOW = { batches: 4, messages: 1_000 }
const SITES = 20
const NODES = 50
const VALUES = 'lyre/+/node/+/value/+'
const CHANGES = 3
const HANG_MS = 60_000
const CASES = { shouts, sites, neighbours, unplugged }

const command = new Command('npm run bench -- mqtt')
  .addOption(new Option('--case <name>', 'run only this case').choices(Object.keys(CASES)))
  .option('--rounds <n>', 'how often each rate of shouts is measured', parseCount, 5)
  .option('--shouts <n>', 'how many thousand shouts a round has', parseCount, 100)
  .parse()
const settings = command.opts<{ case?: string; rounds: number; shouts: number }>()
const mosquitto = findBroker('mosquitto', '-h') ?? command.error('mosquitto is not installed')
const folder = mkdtempSync(join(tmpdir(), 'lyre-'))
process.once('exit', () => rmSync(folder, { recursive: true, force: true }))

async function trial<Result>(measure: (trial: Trial) => Promise<Result>): Promise<Result> {
  const port = await freePort()
  const url = `mqtt://127.0.0.1:${port}`
  const path = join(folder, `${port}.conf`)
  const lines = [`listener ${port} 127.0.0.1`, `user ${userInfo().username}`]
  writeFileSync(path, `${lines.join('\n')}\nallow_anonymous true\nmax_queued_messages 0\n`)

  return withPrograms(async (start) => {
    // A broker never tells anything, so this only rejects, with its errors, when it ends.
    const broker = start('mosquitto', [mosquitto.file, '-c', path])
    await Promise.race([broker.told('nothing'), untilListening(port)])

    return measure({
      start(given) {
        const task = JSON.stringify({ url, sites: ['house'], ...given })
        return start(given.role, [
          process.execPath,
          '--expose-gc',
          programPath('bridge-node'),
          task,
        ])
      },
      async connect(options) {
        const client = await connectAsync(url, { reconnectPeriod: 0, ...options })
        // The end of the broker resets the connection.
        return client.on('error', () => {})
      },
    })
  })
}

/**
 * Resolves to the seconds after which `count` topics of a filter have got this payload.
 * @param begin is called after the subscription.
 */
async function timeUntil(
  { connect }: Trial,
  { filter, payload, count = 1 }: { filter: string; payload: string; count?: number },
  begin?: () => void,
): Promise<number> {
  const client = await connect()
  const topics = new Set<string>()
  const complete = new EventTarget()
  client.on('message', (topic, bytes) => {
    if (`${bytes}` === payload && topics.add(topic).size === count) {
      complete.dispatchEvent(new Event('done'))
    }
  })
  const done = once(complete, 'done', { signal: AbortSignal.timeout(HANG_MS) })
  const begunAt = performance.now()
  await client.subscribeAsync(filter)
  begin?.()
  await done.catch(() => {
    throw new Error(`only ${topics.size} of ${count} topics of ${filter} got ${payload}`)
  })
  client.end(true)
  return (performance.now() - begunAt) / 1_000
}

async function reportOf(program: Program): Promise<{ cpuMs: number; heap: number; bytes: number }> {
  program.tell('report')
  const { cpuMs = 0, heapBytes = 0, count = 0 } = await program.told('report')
  return { cpuMs, heap: heapBytes, bytes: count }
}

/**
 * Messages a second. The subscriber only counts bytes, because mqtt.js reads more slowly than it
 * writes.
 */
async function rateOf({ connect }: Trial, sender: Program): Promise<number> {
  const client = await connect({ keepalive: 0 })
  await client.subscribeAsync(SHOUT_TOPIC)
  // A PUBLISH of MQTT 3.1.1 has a type, two lengths of two bytes each, the topic and the payload.
  const batchBytes = WINDOW.messages * (5 + SHOUT_TOPIC.length + SHOUT_BYTES)
  const { stream } = client
  let bytes = 0
  let batches = 0
  const grant = () => {
    const allowed = Math.min(Math.floor(bytes / batchBytes) + WINDOW.batches, settings.shouts)
    for (; batches < allowed; batches++) sender.tell('send', WINDOW.messages)
  }
  stream.unpipe().on('data', ({ length }: Buffer) => {
    bytes += length
    grant()
    if (bytes === settings.shouts * batchBytes) stream.emit('done')
  })
  const begunAt = performance.now()
  grant()
  await once(stream.resume(), 'done', { signal: AbortSignal.timeout(HANG_MS) }).catch(() => {
    throw new Error(`shouts were lost: ${bytes / batchBytes} of ${settings.shouts} batches came`)
  })
  client.end(true)
  return (1_000 * settings.shouts * WINDOW.messages) / (performance.now() - begunAt)
}

async function shouts(): Promise<void> {
  await trial(async (trial) => {
    const beaconPort = await freePort()
    const bare = trial.start({ role: 'bare', topic: SHOUT_TOPIC, bytes: SHOUT_BYTES })
    const sensor = trial.start({ role: 'sensor', beaconPort, bytes: SHOUT_BYTES })
    const bridge = trial.start({ role: 'bridge', beaconPort })
    await Promise.all([bare.told('ready'), sensor.told('ready'), bridge.told('ready')])
    await timeUntil(trial, { filter: 'lyre/house/node/sensor/status', payload: 'online' })

    const measure = async (sender: Program, publisher: Program): Promise<Figures> => {
      const before = await reportOf(publisher)
      const perSecond = await rateOf(trial, sender)
      const cpuMs = (await reportOf(publisher)).cpuMs - before.cpuMs
      return { 'a second': perSecond, 'processor time each, µs': cpuMs / settings.shouts }
    }

    const rounds: [Figures, Figures][] = []
    for (let round = 0; round <= settings.rounds; round++) {
      rounds.push([await measure(bare, bare), await measure(sensor, bridge)])
    }
    // The first round warms up.
    const [alone, bridged] = ([0, 1] as const).map((side) =>
      mediansOf(rounds.slice(1).map((round) => round[side])),
    ) as [Figures, Figures]

    console.log(`Messages of ${SHOUT_BYTES} bytes that reach a subscriber:`)
    console.table({ 'mqtt.js alone': rounded(alone), 'the bridge': rounded(bridged) })
    const ratio = (bridged['a second'] as number) / (alone['a second'] as number)
    console.log(`The rate of the bridge over that of mqtt.js: ${ratio.toFixed(2)}\n`)
  })
}

/** Starts sites in two processes. Their bridges wait for the word `bridge`. */
async function startSites({ start }: Trial, count: number): Promise<Program[]> {
  const names = Array.from({ length: count }, (_, index) => `site-${index}`)
  const halves = [names.slice(0, count >> 1), names.slice(count >> 1)]
  const programs = halves.map((sites) => start({ role: 'sites', sites, nodes: NODES }))
  await Promise.all(programs.map((program) => program.told('ready')))
  return programs
}

/**
 * Tells all programs a word.
 * @returns the seconds until a subscriber has this reading of `count` nodes.
 */
function spread(
  trial: Trial,
  programs: readonly Program[],
  { word, reading, count }: { word: string; reading: number; count: number },
): Promise<number> {
  return timeUntil(trial, { filter: VALUES, payload: `${reading}`, count }, () => {
    for (const program of programs) program.tell(word)
  })
}

async function sites(): Promise<void> {
  await trial(async (trial) => {
    const programs = await startSites(trial, SITES)
    const count = SITES * NODES
    const seconds = {
      'the bridges start': await spread(trial, programs, { word: 'bridge', reading: 0, count }),
      'all values change': await spread(trial, programs, { word: 'change', reading: 1, count }),
      'it subscribes later': await timeUntil(trial, { filter: VALUES, payload: '1', count }),
    }
    console.log(`${SITES} sites of ${NODES} nodes, which share two processes and meet only their bridge.
Seconds until one subscriber has all ${count} values, after:`)
    console.table(rounded(seconds))
    console.log()
  })
}

async function neighbours(): Promise<void> {
  const rows: Record<string, Figures> = {}
  for (const others of [1, SITES - 1]) {
    await trial(async (trial) => {
      const programs = await startSites(trial, others)
      const bridges = [[], ['site-0']].map((links) =>
        trial.start({ role: 'bridge', sites: [`links-${links.length}`], nodes: NODES, links }),
      )
      await Promise.all(bridges.map((bridge) => bridge.told('ready')))

      const count = (others + bridges.length) * NODES
      await spread(trial, programs, { word: 'bridge', reading: 0, count })
      for (const bridge of bridges) bridge.tell('meet')
      await Promise.all(bridges.map((bridge) => bridge.told('met')))

      for (let reading = 1; reading <= CHANGES; reading++) {
        await spread(trial, [...programs, ...bridges], { word: 'change', reading, count })
      }

      // The last values pass the proxies.
      await sleep(1_000)
      for (const [links, bridge] of bridges.entries()) {
        const { heap, bytes } = await reportOf(bridge)
        const figures = { 'heap, MiB': heap / 2 ** 20, 'traffic, KiB': bytes / 2 ** 10 }
        rows[`links ${links} of ${others} sites`] = rounded(figures)
      }
    })
  }

  console.log(
    `A process with a bridge and its ${NODES} nodes, and its traffic with the broker, after all values changed ${CHANGES} times:`,
  )
  console.table(rows)
  console.log()
}

async function unplugged(): Promise<void> {
  const sensorStatus = 'lyre/house/node/sensor/status'

  const measure = (whose: 'sensor' | 'bridge') =>
    trial(async (trial) => {
      const beaconPort = await freePort()
      const [sensor, bridge] = (['sensor', 'bridge'] as const).map((role) =>
        trial.start({ role, beaconPort }),
      ) as [Program, Program]
      await Promise.all([sensor.told('ready'), bridge.told('ready')])
      await timeUntil(trial, { filter: sensorStatus, payload: 'online' })

      if (whose === 'sensor') {
        const offline = { filter: sensorStatus, payload: 'offline' }
        return timeUntil(trial, offline, () => sensor.tell('unplug'))
      }

      const standby = trial.start({ role: 'bridge', beaconPort })
      await standby.told('standby')
      const begunAt = performance.now()
      bridge.tell('unplug')
      await standby.told('connected')
      return (performance.now() - begunAt) / 1_000
    })

  const [offline, failover] = await Promise.all([measure('sensor'), measure('bridge')])
  console.log('Seconds after a process stands still, with its connections open, until:')
  console.table(rounded({ 'a sensor is offline': offline, 'a standby is connected': failover }))
}

console.log(`mosquitto ${mosquitto.version}\n`)
for (const [name, run] of Object.entries(CASES)) {
  if ((settings.case ?? name) === name) await run()
}
