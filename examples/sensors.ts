// Sensors and controllers on Linux machines, such as a Raspberry Pi.
// Start it in two terminals: npm run example -- sensors [sensor | controller] [options]. Press Ctrl-C to leave.
//
// A sensor reads temperature, load, memory and WiFi signal, and says them as live values: a controller that comes later has the last
// ones at once, like retained messages in MQTT, but without a server. `lyre values` shows them, too.
//
// A controller shows the values of all sensors. It whispers `fan on`, `fan off`, `slow down` and `speed up` to sensors that are
// too hot or too busy. You can send the same commands with `lyre chat`. So can anybody on an open network: do not control anything
// dangerous this way.

import { readdirSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { createLyre, type Lyre, type Peer, text } from 'lyre'

const { positionals, values: given } = parse()

/** Reads the command line. */
function parse() {
  try {
    return parseArgs({
      allowPositionals: true,
      options: {
        // The name or address of an interface.
        interface: setting('interface', '127.0.0.1'),
        // The UDP port of the beacons.
        port: setting('port', '5670'),
        name: setting('name', ''),
        // The key file of a sealed network. Default: an open network.
        'key-file': setting('key-file', ''),
        // A TCP port, or a range such as 49152-49160, that the firewall lets in. Default: any free port.
        'mailbox-port': setting('mailbox-port', ''),
        // Seconds between two readings of a sensor.
        every: setting('every', '2'),
        // Seconds after which a sensor repeats a value that has not changed.
        again: setting('again', '60'),
        // The folder with /proc and /sys, which a container may have elsewhere.
        root: setting('root', '/'),
        // Degrees Celsius from which a controller switches the fan on.
        hot: setting('hot', '70'),
        // Load for each processor from which a controller slows a sensor down.
        busy: setting('busy', '1'),
      },
    })
  } catch (error) {
    console.error(`sensors: ${(error as Error).message}`)
    process.exit(2)
  }
}

/** An option whose default can come from the environment: `LYRE_MAILBOX_PORT` for `--mailbox-port`. */
function setting(name: string, fallback: string) {
  return {
    type: 'string',
    default: process.env[`LYRE_${name.toUpperCase().replaceAll('-', '_')}`] || fallback,
  } as const
}

interface Kind {
  readonly unit: string
  /** A sensor reports a value when it has changed by this much. */
  readonly step: number
  /** Undefined if the machine does not have this value. */
  read(): number | undefined
}

const KINDS: Readonly<Record<string, Kind>> = {
  temperature: { unit: '°C', step: 0.5, read: readTemperature },
  load: { unit: 'for each processor', step: 0.1, read: readLoad },
  memory: { unit: '% in use', step: 1, read: readMemory },
  signal: { unit: 'dBm', step: 3, read: readSignal },
}
const SLOWEST_MS = 60_000
/** Controllers keep the values of a sensor that is gone for so long. */
const KEEP_MS = 60_000

/** @param want the keys of the values that other nodes send to this one. */
function createNode(role: string, want: readonly string[]): Lyre {
  const [from = 0, to = from] = given['mailbox-port'].split('-').map(Number)
  return createLyre({
    ...(given.name === '' ? {} : { name: given.name }),
    ...(from === 0 ? {} : { mailboxPort: { from, to } }),
    networkKey: given['key-file'] || undefined,
    interface: given.interface,
    beaconPort: Number(given.port),
    headers: { 'X-ROLE': role },
    want,
    // Small messages need little memory.
    limits: { messageBytesMax: 131_072, queueBytesMax: 2 ** 20, queueTotalBytesMax: 2 ** 24 },
  })
}

function runSensor(): Lyre {
  // Sensors do not need the readings of each other.
  const lyre = createNode('sensor', [])
  const everyMs = 1_000 * positive('every')
  const againMs = 1_000 * positive('again')
  const last = new Map<string, { readonly value: number; readonly at: number }>()
  const missing = new Set<string>()
  let waitMs = everyMs

  const report = (kind: string, value: number): void => {
    const at = performance.now()
    const before = last.get(kind)
    const step = KINDS[kind]?.step ?? 0
    const isDue =
      before === undefined || Math.abs(value - before.value) >= step || at - before.at >= againMs
    if (!isDue) return
    last.set(kind, { value, at })
    lyre.set(kind, value, { keepMs: KEEP_MS })
  }
  const readAll = (): void => {
    for (const [kind, { read }] of Object.entries(KINDS)) {
      const value = read()
      if (value !== undefined) report(kind, value)
      else if (!missing.has(kind)) show(`this machine has no ${kind} to read`)
      if (value === undefined) missing.add(kind)
      else missing.delete(kind)
    }
    timer = setTimeout(readAll, waitMs)
  }
  const commands: Readonly<Record<string, () => string>> = {
    // Your program would set a pin here.
    'fan on': () => 'the fan is on',
    'fan off': () => 'the fan is off',
    'slow down': () => setWait(Math.min(SLOWEST_MS, Math.max(waitMs, everyMs) * 2)),
    'speed up': () => setWait(everyMs),
  }
  const setWait = (ms: number): string => {
    waitMs = ms
    return `reading each ${ms / 1_000} s`
  }

  lyre.on('whisper', ({ peer, content }) => {
    const command = text(content)
    const obey = Object.hasOwn(commands, command) ? commands[command] : undefined
    const answer = obey?.() ?? 'no such command'
    show(`${peer.name} says ${excerpt(command)}: ${answer}`)
    if (obey !== undefined) lyre.whisper(peer, answer)
  })
  let timer = setTimeout(readAll, 0)
  lyre.on('stop', () => clearTimeout(timer))
  return lyre
}

/** What a controller remembers of a sensor. */
interface Sensor {
  /** Commands that are in effect, so that they are not sent again. */
  readonly commands: Set<string>
  /** The last line about it. Values that come together are shown once. */
  shown: string
  /** Whether it said something wrong. This is shown once, so that a broken sensor does not fill the log. */
  isBad: boolean
  /** Whether its values are old because it does not answer. */
  isStale: boolean
}

/** When a controller sends which command. */
interface Limit {
  readonly value: number
  readonly high: number
  readonly low: number
  readonly start: string
  readonly end: string
}

function runController(): Lyre {
  const lyre = createNode('controller', Object.keys(KINDS))
  const sensors = new Map<string, Sensor>()
  const [hot, busy] = [finite('hot'), finite('busy')]

  const sensorOf = (peer: Peer): Sensor => {
    const found = sensors.get(peer.uuid)
    if (found !== undefined) return found
    const sensor = { commands: new Set<string>(), shown: '', isBad: false, isStale: false }
    sensors.set(peer.uuid, sensor)
    return sensor
  }
  /** Sends the command `start` when a value reaches `high`, and `end` when it is below `low` again. */
  const control = (peer: Peer, { value, high, low, start, end }: Limit): void => {
    const { commands } = sensorOf(peer)
    const isActive = commands.has(start)
    if (isActive ? value >= low : value < high) return
    if (isActive) commands.delete(start)
    else commands.add(start)
    const command = isActive ? end : start
    show(`${peer.name} is told: ${command}`)
    lyre.whisper(peer, command)
  }
  /** All values of a sensor, with the age of those that are older than a second. */
  const lineOf = (peer: Peer): string => {
    const words = lyre
      .values()
      .filter((known) => known.peer.uuid === peer.uuid && isReading(known.key, known.value))
      .map(({ key, value, ageMs }) => {
        const seconds = Math.round(ageMs / 1_000)
        return `${key} ${value} ${KINDS[key]?.unit}${seconds > 0 ? `, ${seconds} s ago` : ''}`
      })
    return `${peer.name}: ${words.join('; ') || 'nothing yet'}`
  }
  const markStale = (peer: Peer, why: string): void => {
    const sensor = sensors.get(peer.uuid)
    if (sensor === undefined || sensor.isStale) return
    sensor.isStale = true
    show(`${lineOf(peer)} (stale: ${why})`)
  }

  lyre.on('value', ({ peer, key, value }) => {
    if (value === undefined) return
    const sensor = sensorOf(peer)
    if (!isReading(key, value)) {
      if (!sensor.isBad) show(`${peer.name} has a wrong ${key}: ${excerpt(JSON.stringify(value))}`)
      sensor.isBad = true
      return
    }
    sensor.isStale = false
    const line = lineOf(peer)
    if (line !== sensor.shown) show(line)
    sensor.shown = line
    if (key === 'temperature') {
      control(peer, { value, high: hot, low: hot - 5, start: 'fan on', end: 'fan off' })
    } else if (key === 'load') {
      control(peer, { value, high: busy, low: busy * 0.7, start: 'slow down', end: 'speed up' })
    }
  })
  lyre.on('whisper', ({ peer, content }) => show(`${peer.name} answers: ${excerpt(text(content))}`))
  lyre.on('evasive', ({ peer }) => markStale(peer, 'it is quiet'))
  lyre.on('silent', ({ peer }) => markStale(peer, 'it does not answer'))
  lyre.on('exit', ({ peer, cause }) => {
    const sensor = sensors.get(peer.uuid)
    sensors.delete(peer.uuid)
    // With cause `stop`, this node leaves and the sensor is still there.
    if (sensor !== undefined && cause !== 'stop') {
      show(`${lineOf(peer)} (stale: it is gone, ${cause})`)
    }
  })
  return lyre
}

/** Whether a value is a reading. Any program on the network can say something else. */
function isReading(key: string, value: unknown): value is number {
  return Object.hasOwn(KINDS, key) && typeof value === 'number'
}

/** The temperature of the hottest zone. The kernel gives thousandths of a degree. */
function readTemperature(): number | undefined {
  const folder = 'sys/class/thermal'
  const temperatures = list(folder)
    .filter((name) => name.startsWith('thermal_zone'))
    .map((name) => Number.parseInt(read(join(folder, name, 'temp')), 10) / 1_000)
    .filter(Number.isFinite)
  return temperatures.length === 0 ? undefined : round(Math.max(...temperatures), 1)
}

/** The load of the last minute for each processor. */
function readLoad(): number | undefined {
  const load = Number.parseFloat(read('proc/loadavg'))
  return Number.isFinite(load) ? round(load / availableParallelism(), 2) : undefined
}

function readMemory(): number | undefined {
  const kib = (name: string) => {
    const [, digits = ''] =
      new RegExp(`^${name}: +(\\d+) kB$`, 'm').exec(read('proc/meminfo')) ?? []
    return Number.parseInt(digits, 10)
  }
  const percent = 100 * (1 - kib('MemAvailable') / kib('MemTotal'))
  return Number.isFinite(percent) ? round(percent, 0) : undefined
}

/** The signal of the first WiFi interface. The file has two lines of headings, then `wlan0: 0000 54. -56. -256 ...`. */
function readSignal(): number | undefined {
  const [, , first = ''] = read('proc/net/wireless').split('\n')
  const level = Number.parseFloat(first.trim().split(/\s+/)[3] ?? '')
  return Number.isFinite(level) ? round(level, 0) : undefined
}

/** The text of a file, or an empty one if it cannot be read, as that of a thermal zone that is switched off. */
function read(path: string): string {
  try {
    return readFileSync(join(given.root, path), 'utf8')
  } catch {
    return ''
  }
}

function list(path: string): string[] {
  try {
    return readdirSync(join(given.root, path))
  } catch {
    return []
  }
}

function round(value: number, digits: number): number {
  return Number(value.toFixed(digits))
}

function finite(name: 'hot' | 'busy' | 'every' | 'again'): number {
  const value = Number(given[name])
  if (given[name] !== '' && Number.isFinite(value)) return value
  throw new Error(`--${name} has to be a number, not ${given[name]}`)
}

function positive(name: 'every' | 'again'): number {
  const value = finite(name)
  if (value >= 0.05 && value <= 86_400) return value
  throw new Error(`--${name} has to be from 0.05 to 86,400 seconds, not ${given[name]}`)
}

function excerpt(said: string): string {
  return said.length > 60 ? `${said.slice(0, 60)}...` : said
}

/** Removes control characters, because a peer could send some that change the terminal. */
function show(line: string): void {
  console.log(line.replaceAll(/\p{Cc}/gu, ' '))
}

const ROLES: Readonly<Record<string, () => Lyre>> = { sensor: runSensor, controller: runController }

try {
  const [role = 'sensor'] = positionals
  const run = Object.hasOwn(ROLES, role) ? ROLES[role] : undefined
  if (run === undefined) throw new Error(`the role has to be sensor or controller, not ${role}`)
  const lyre = run()
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => lyre.stop())
  await lyre.start()
  show(`${role} ${lyre.name} at ${lyre.endpoint}, beacon port ${given.port}`)
} catch (error) {
  // For example, an interface may not be up yet. systemd then starts the program again.
  console.error(error instanceof Error ? error.message : error)
  process.exit(1)
}
