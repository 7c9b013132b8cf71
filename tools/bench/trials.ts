/**
 * A trial of one contender: new processes, one value for each metric, and nothing left behind.
 * Sender and receiver are different processes. A rate counts only if the receiver got exactly the
 * messages that were sent.
 */

import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { acceptedBy } from './accepted-options.ts'
import type { BareMeshTask } from './bare-mesh.ts'
import type { Task } from './contender.ts'
import type { CrowdTask } from './crowd.ts'
import { mediansOf } from './figures.ts'
import type { MeetingTask } from './meeting.ts'
import type { NodesTask } from './nodes.ts'
import { programPath, RIVALS, ROOT } from './paths.ts'
import { type Line, type Program, withPrograms } from './program.ts'
import type { ScaleTask } from './scale.ts'

/** A contender. */
export interface Contestant {
  readonly name: string
  /** The version of its packages or of its library. */
  readonly versions: Readonly<Record<string, string>>
  /** The command that starts one of its programs with this task. */
  command(task: Task): readonly string[]
  /** The build. Only for Lyre. */
  readonly lyre?: string
  /** The command of the broker, if there is one. */
  readonly broker?: readonly string[]
}

/** The results, by unit. */
export type Values = Readonly<Record<string, number>>

const INSTALL = 'npm ci --prefix tools/bench/rivals'

/** Debian has no zenoh, so conda-forge's is installed here. */
const CONDA = join(ROOT, 'dist-tools/bench/conda')

/** A library in C. */
export interface Library {
  readonly flags: readonly string[]
  /** What to do if a program cannot be compiled with it. */
  readonly advice: string
}

export const LIBZMQ: Library = {
  flags: ['-lzmq'],
  advice:
    'libzmq needs cc and the headers of libzmq; on Debian run `apt-get install gcc libzmq3-dev`',
}
export const ZENOH: Library = {
  flags: [`-I${CONDA}/include`, `-L${CONDA}/lib`, `-Wl,-rpath,${CONDA}/lib`, '-lzenohc'],
  advice: `zenoh needs cc and libzenohc; run \`micromamba create --prefix ${CONDA} --channel conda-forge libzenohc\``,
}

/** The rivals and their packages. */
const PACKAGES: Readonly<Record<string, readonly string[]>> = {
  net: [],
  zeromq: ['zeromq'],
  libzmq: [],
  zenoh: [],
  zyre: ['zeromq', 'zyre.js'],
  mqtt: ['mqtt', 'aedes'],
}

/** All names that `--rival` accepts. */
export const RIVAL_NAMES: readonly string[] = [...Object.keys(PACKAGES)]

/**
 * Lyre in the build in that folder: a package, or its dist/.
 * @throws Error if there is none.
 */
export function lyreIn(folder: string, name: string): Contestant {
  const entries = ['dist/src/index.js', 'src/index.js'].map((path) => resolve(folder, path))
  const entry = entries.find(existsSync)
  if (entry === undefined) throw new Error(`there is no build of Lyre in ${folder}`)
  return {
    name,
    versions: existsSync(join(folder, 'package.json')) ? { [name]: versionIn(folder) } : {},
    lyre: entry,
    command: (task) => node('lyre', { ...task, lyre: entry }),
  }
}

/** The name of a build: that of its folder, or of the parent of dist/. */
export function nameOfLyre(folder: string): string {
  const path = resolve(folder)
  return `lyre:${basename(basename(path) === 'dist' ? dirname(path) : path)}`
}

/**
 * A rival that can be measured here, or the reason why it cannot.
 * @throws Error for an unknown name.
 */
export function rival(name: string): Contestant | string {
  const packages = PACKAGES[name]
  if (packages === undefined) {
    throw new Error(`there is no rival ${name}; there are ${RIVAL_NAMES.join(', ')}`)
  }
  const folderOf = (each: string) => join(RIVALS, 'node_modules', each)
  const missing = packages.filter((each) => !existsSync(folderOf(each)))
  if (missing.length > 0) {
    return `${name} needs ${missing.join(' and ')}; run \`${INSTALL}\``
  }
  if (name === 'libzmq') return compileLibzmq()
  if (name === 'zenoh') return compileZenoh()
  const versions = Object.fromEntries(packages.map((each) => [each, versionIn(folderOf(each))]))
  const contestant = { name, versions, command: (task: Task) => node(name, task) }
  if (name !== 'mqtt') return contestant
  return { ...contestant, broker: [process.execPath, programPath('mqtt'), 'broker'] }
}

/**
 * Compiles the program in C of that name, if there are a compiler and the library.
 * @returns also the version of the library, or what is missing.
 */
export function compile(
  name: string,
  { flags, advice } = LIBZMQ,
): { binary: string; version: string } | string {
  const binary = join(ROOT, 'dist-tools/bench', name)
  const source = join(ROOT, `tools/bench/${name}.c`)
  const { status, stderr, error } = spawnSync('cc', ['-O2', '-o', binary, source, ...flags])
  if (status !== 0) {
    const reason = error?.message ?? String(stderr).trim()
    return `${advice}\n${reason}`
  }
  return { binary, version: spawnSync(binary, ['version'], { encoding: 'utf8' }).stdout.trim() }
}

function compileLibzmq(): Contestant | string {
  const compiled = compile('libzmq')
  if (typeof compiled === 'string') return compiled
  const { binary, version } = compiled
  return {
    name: 'libzmq',
    versions: { libzmq: version },
    command: ({ role, bytes, loaded, sealed, addresses }) => [
      binary,
      role,
      String(bytes),
      loaded ? '1' : '0',
      sealed ? '1' : '0',
      ...addresses,
    ],
  }
}

function compileZenoh(): Contestant | string {
  const compiled = compile('zenoh', ZENOH)
  if (typeof compiled === 'string') return compiled
  const { binary, version } = compiled
  return {
    name: 'zenoh',
    versions: { zenoh: version },
    // A session does not report a port that the system has chosen.
    command: ({ role, bytes, loaded, port, addresses: [address = `tcp/127.0.0.1:${port}`] }) => [
      binary,
      role,
      String(bytes),
      loaded ? '1' : '0',
      address,
    ],
  }
}

function versionIn(folder: string): string {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).version
}

function node(file: string, task: object, flags: readonly string[] = []): readonly string[] {
  return [process.execPath, ...flags, programPath(file), JSON.stringify(task)]
}

/** The number of ends at each side, and their roles. */
export interface Scene {
  readonly bytes: number
  readonly role: 'send' | 'turn' | 'log' | 'ping' | 'collect'
  readonly listeners?: number
  readonly callers?: number
  readonly loaded?: boolean
  readonly sealed?: boolean
  readonly zeroCopy?: boolean
  readonly style?: Task['style']
  /** Default: true. */
  readonly aged?: boolean
}

/**
 * Messages a second, received by all listeners together. Also the processor time of both sides for
 * each, without that of the kernel.
 */
export function streamTrial(contestant: Contestant, scene: Scene): Promise<Values> {
  return withPrograms(async (start) => {
    const { listener, caller } = await open(contestant, scene, start)
    caller.tell('go')
    const { perSecond, eachNs } = await listener.told('rate')
    caller.tell('stop')
    const { count, cpuMs } = await caller.told('sent')
    listener.tell('expect', Number(count))
    await listener.told('settled')
    const senderNs = (Number(cpuMs) * 1e6) / Number(count)
    return {
      'messages/s': Number(perSecond),
      'sender ns': senderNs,
      'receiver ns': Number(eachNs),
      'both ns': senderNs + Number(eachNs),
    }
  })
}

/** How much more processor time a whisper takes in an aged process than in a new one. */
export async function agedTrial(contestant: Contestant, bytes: number): Promise<Values> {
  const costOf = async (aged: boolean) =>
    Number((await streamTrial(contestant, { bytes, role: 'send', aged }))['sender ns'])
  return { 'of new': (await costOf(true)) / (await costOf(false)) }
}

/** The full collections of the side that asks, during a fixed number of round trips. */
export async function collectionsTrial(contestant: Contestant, bytes: number): Promise<Values> {
  const countOf = (aged: boolean) =>
    withPrograms(async (start) => {
      const { caller } = await open(contestant, { bytes, role: 'collect', aged }, start)
      caller.tell('go')
      return Number((await caller.told('collections')).count)
    })
  return { 'when new': await countOf(false), 'when aged': await countOf(true) }
}

/**
 * The time and the memory that a sensor has needed when its node has started, beyond those of bare
 * Node.js. The search for peers is left out.
 */
export async function launchTrial({ lyre = '' }: Contestant): Promise<Values> {
  const entry = pathToFileURL(join(dirname(lyre), 'index.mjs')).href
  const options = JSON.stringify(acceptedBy(await import(entry), { searchMs: 0 }))
  const launch = (...args: string[]) =>
    withPrograms(async (start) => {
      const command = [process.execPath, programPath('launch'), String(freePorts()), ...args]
      const { values: [ms = 0, bytes = 0] = [] } = await start('the sensor', command).told(
        'launched',
      )
      return { ms, bytes }
    })
  const extras: Values[] = []
  while (extras.length < LAUNCHES) {
    const bare = await launch()
    const sensor = await launch(entry, options)
    extras.push({ ms: sensor.ms - bare.ms, 'rss MiB': (sensor.bytes - bare.bytes) / 2 ** 20 })
  }
  return mediansOf(extras)
}

/** The rounds of its own work that a program does in a second, while it receives messages. */
export function allocatingTrial({ lyre = '' }: Contestant, bytes: number): Promise<Values> {
  return withPrograms(async (start) => {
    const task = { lyre, bytes, port: freePorts() }
    start('the sender', node('allocating', { ...task, role: 'send' }))
    const worker = start('the worker', node('allocating', { ...task, role: 'work' }))
    const { values: [rate = 0] = [] } = await worker.told('worked')
    return { 'rounds/s': rate }
  })
}

/** How much longer a message takes while its sender logs. */
export function logTrial(contestant: Contestant, bytes: number): Promise<Values> {
  return withPrograms(async (start) => {
    const { listener, caller } = await open(contestant, { bytes, role: 'log' }, start)
    caller.tell('go')
    const { count, ofOff } = await caller.told('sent')
    listener.tell('expect', Number(count))
    await listener.told('settled')
    return { 'of off': Number(ofOff) }
  })
}

/** The microseconds of a round trip, with one message on its way at a time. */
export function roundTripTrial(contestant: Contestant, scene: Scene): Promise<Values> {
  return withPrograms(async (start) => {
    const { listener, caller } = await open(contestant, scene, start)
    listener.tell('go')
    caller.tell('go')
    const { p50Us, p99Us } = await caller.told('trips')
    return { 'p50 us': Number(p50Us), 'p99 us': Number(p99Us) }
  })
}

/**
 * The seconds from the first start until each node knows all others, with half of them in each of
 * two processes, and the processor time of both for each peer of each node.
 */
export function startTrial({ lyre }: Contestant, total: number): Promise<Values> {
  return withPrograms(async (start) => {
    const task = { total, port: freePorts() }
    const halves = [Math.floor(total / 2), Math.ceil(total / 2)].map((count, half) => {
      const first = half * (total - count)
      const command =
        lyre === undefined
          ? node('bare-mesh', { ...task, count, first } satisfies BareMeshTask)
          : node('nodes', { ...task, count, role: 'start', lyre } satisfies NodesTask)
      return start(`half ${half + 1} of the nodes`, command)
    })
    await Promise.all(halves.map((half) => half.told('ready')))
    const startedAt = performance.now()
    for (const half of halves) half.tell('go')
    const lines = await Promise.all(halves.map((half) => half.told('complete')))
    const seconds = (performance.now() - startedAt) / 1_000
    const cpuMs = lines.reduce((sum, line) => sum + Number(line.cpuMs), 0)
    return { seconds, 'cpu ms/link': cpuMs / total / (total - 1) }
  })
}

/** The processor time in which two nodes meet, for both together. */
export function meetingTrial({ lyre = '' }: Contestant, sealed: boolean): Promise<Values> {
  return withPrograms(async (start) => {
    const task: MeetingTask = { lyre, sealed }
    const { cpuMs } = await start('the two nodes', node('meeting', task)).told('met')
    return { 'cpu ms': Number(cpuMs) }
  })
}

/**
 * Measures in the simulator, by unit: a full mesh of this many nodes, or a node in this many
 * groups.
 */
export function scaleTrial(
  { lyre = '' }: Contestant,
  { units, ...own }: Omit<ScaleTask, 'lyre'> & { readonly units: readonly string[] },
): Promise<Values> {
  return withPrograms(async (start) => {
    const task: ScaleTask = { ...own, lyre }
    const program = start('the simulator', node('scale', task, SCALE_FLAGS))
    await program.told('ready')
    program.tell('go')
    const { values = [] } = await program.told('measured', SCALE_MS)
    return Object.fromEntries(units.map((unit, index) => [unit, values[index] ?? Number.NaN]))
  })
}

/** The cost of an idle peer, after a first hundred that warm the node up. */
export function memoryTrial(contestant: Contestant, count: number): Promise<Values> {
  return withPrograms(async (start) => {
    const { one, crowd } = await openCrowd(contestant, start)
    crowd.tell('beacon')
    const before = await grow(one, crowd, { by: WARM_COUNT, to: WARM_COUNT })
    const after = await grow(one, crowd, { by: count, to: WARM_COUNT + count })
    const perPeer = (key: 'heapBytes' | 'rssBytes') =>
      ((after[key] ?? 0) - (before[key] ?? 0)) / count / 1_024
    return { 'heap KiB': perPeer('heapBytes'), 'rss KiB': perPeer('rssBytes') }
  })
}

/** The load of an idle node that receives the beacons of this many peers, in percent of a core. */
export function idleTrial(contestant: Contestant, count: number): Promise<Values> {
  return withPrograms(async (start) => {
    const { one, crowd } = await openCrowd(contestant, start)
    crowd.tell('enter', count)
    await crowd.told('entered')
    crowd.tell('beacon')
    one.tell('idle', count)
    const { share = Number.NaN } = await one.told('idle')
    return { '% of a core': share * 100 }
  })
}

/** One launch is too short to be measured alone. */
const LAUNCHES = 5
/** Peers that enter before the measurement, so that compiled code and grown tables do not count. */
const WARM_COUNT = 400
/** A thousand nodes have a million connections, and take minutes and gigabytes. */
const SCALE_MS = 600_000
const SCALE_FLAGS = ['--max-old-space-size=8192', '--max-semi-space-size=64', '--expose-gc']

async function openCrowd(
  { name, lyre }: Contestant,
  start: Start,
): Promise<{ readonly one: Program; readonly crowd: Program }> {
  const task = { port: freePorts(), lyre: lyre ?? '' }
  const resting: NodesTask = {
    ...task,
    role: lyre === undefined ? 'bare' : 'rest',
    count: 1,
    total: 1,
  }
  const one = start(`the node of ${name}`, node('nodes', resting, ['--expose-gc']))
  const { addresses: [address = ''] = [] } = await one.told('ready')
  const crowded: CrowdTask = { ...task, role: lyre === undefined ? 'bare' : 'nodes', address }
  const crowd = start(`the peers of ${name}`, node('crowd', crowded))
  await crowd.told('ready')
  return { one, crowd }
}

async function grow(
  one: Program,
  crowd: Program,
  { by, to }: { readonly by: number; readonly to: number },
): Promise<Line> {
  crowd.tell('enter', by)
  await crowd.told('entered')
  one.tell('wait', to)
  await one.told('reached')
  one.tell('memory')
  return one.told('memory')
}

type Start = (name: string, command: readonly string[]) => Program

async function open(
  contestant: Contestant,
  {
    bytes,
    role,
    listeners = 1,
    callers = 1,
    loaded = false,
    sealed = false,
    zeroCopy = false,
    aged = true,
    style,
  }: Scene,
  start: Start,
): Promise<{ readonly listener: Program; readonly caller: Program }> {
  const { name } = contestant
  const broker = await openBroker(contestant, start)
  const logged = role === 'log'
  const settings = { bytes, loaded, sealed, zeroCopy, style, aged, logged }
  const common = { ...settings, broker, lyre: '', addresses: [] }
  const port = freePorts()

  const listener = start(
    `the receiver of ${name}`,
    contestant.command({
      ...common,
      role: role === 'ping' || role === 'collect' ? 'echo' : 'hear',
      port,
      count: listeners,
      others: callers,
    }),
  )
  const { addresses = [] } = await listener.told('ready')

  const caller = start(
    `the sender of ${name}`,
    contestant.command({
      ...common,
      role,
      port: port + listeners,
      count: callers,
      others: listeners,
      addresses,
    }),
  )
  await caller.told('ready')

  return { listener, caller }
}

async function openBroker({ name, broker }: Contestant, start: Start): Promise<string> {
  if (broker === undefined) return ''
  const { addresses = [] } = await start(`the broker of ${name}`, broker).told('ready')
  return addresses[0] ?? ''
}

/** The first of some hundred UDP ports that are probably free, below the ephemeral ports. */
function freePorts(): number {
  return 12_000 + Math.floor(Math.random() * 20_000)
}
