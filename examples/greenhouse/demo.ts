// Runs the whole greenhouse on this machine, with the dashboard: node dist/greenhouse/demo.js [--port BEACON_PORT] [--listen HTTP_PORT]
// Each program is a process. Their keys and their state are in a temporary folder, which Ctrl-C deletes.
import { type ChildProcess, spawn } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { extname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { createLyre, type Lyre, openPairing, pairWith } from 'lyre'
import { devices, initDevices } from 'lyre/devices'
import { listMaps, openMap } from 'lyre/maps'
import { serveWeb } from 'lyre/web'
import { rules, withdrawn } from './rules.ts'

/** The devices of the tutorial. Each has a folder with its keys here. */
const PIS = [
  { as: 'pi-1', roles: ['sensor', 'controller', 'voter'], nodes: ['sensor-1', 'controller-1'] },
  { as: 'pi-2', roles: ['sensor', 'controller', 'voter'], nodes: ['sensor-2', 'controller-2'] },
  {
    as: 'pi-3',
    roles: ['sensor', 'voter', 'pump', 'logger'],
    nodes: ['sensor-3', 'voter', 'pump', 'logger'],
  },
]
/** main.js after a build, and main.ts if tsx or Node.js runs the source. */
const MAIN = fileURLToPath(new URL(`main${extname(import.meta.url)}`, import.meta.url))
const RESTART_MS = 30_000

const { values: flags } = parseArgs({
  options: { port: { type: 'string' }, listen: { type: 'string' } },
})
const beaconPort = Number(flags.port ?? randomInt(20_000, 30_000))
const network = { interface: '127.0.0.1', beaconPort }

const running = new Map<string, ChildProcess>()
/** The node of the dashboard. */
let lyre: Lyre | undefined
const folder = mkdtempSync(join(tmpdir(), 'greenhouse-'))
process.on('exit', () => {
  for (const child of running.values()) child.kill('SIGKILL')
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
})
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, end)
process.stdout.on('error', end)

const keyFileOf = (device: string) => join(folder, device, 'network.key')
const networkKey = keyFileOf('laptop')
await initDevices({ networkKey, name: 'laptop' })
await giveRules()
for (const pi of PIS) await pair(pi)
lyre = createLyre({ name: 'dashboard', ...network, networkKey })
lyre.join('LOGS')
await lyre.start()
const dashboard = await serveWeb(lyre, flags.listen ? { port: Number(flags.listen) } : {})

/** Does what `lyre allow` does. */
async function giveRules() {
  const owner = createLyre({ ...network, networkKey })
  await owner.start()
  const list = devices(owner)
  for (const right of withdrawn) await list.disallow('everyone', right, '*')
  for (const [role, right, ...names] of rules)
    for (const name of names) await list.allow(role, right, name)
  await owner.stop()
}

/** Plays both sides of `lyre pair`. */
async function pair(pi: (typeof PIS)[number]) {
  const { code, name, done } = await openPairing({ ...network, networkKey, ...pi })
  await Promise.all([done, pairWith(code, { ...network, from: name, saveTo: keyFileOf(pi.as) })])
}

// The variables of the user must not lead a program to another network, key or state.
const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('LYRE_'))
const own = { LYRE_INTERFACE: '127.0.0.1', LYRE_PORT: String(beaconPort), LYRE_ALLOW_VOLATILE: '1' }
const env = { ...Object.fromEntries(inherited), ...own, LYRE_LOG_LEVEL: 'info' }

/** Starts a program, and again after each end, as systemd would. */
function start(name: string, device: string) {
  const child = spawn(process.execPath, [...process.execArgv, MAIN, name], {
    cwd: folder,
    env: { ...env, LYRE_KEY_FILE: keyFileOf(device) },
    stdio: ['ignore', 'inherit', 'inherit'],
  })
  running.set(name, child)
  child.on('exit', () => {
    running.delete(name)
    setTimeout(start, RESTART_MS, name, device)
  })
}

/** Does what `lyre map set` does, as soon as a controller keeps the map. */
async function setLimits() {
  const operator = createLyre({ name: 'operator', ...network, networkKey })
  operator.on('warning', () => {})
  await operator.start()
  while (listMaps(operator).length === 0) await sleep(1_000)
  const limits = await openMap(operator, 'limits', { memory: true })
  await Promise.all([limits.set('dry', 35), limits.set('wet', 60)])
  await operator.stop()
}

async function end() {
  const children = [...running.values()]
  // Their state is deleted anyway, so they need no time to save it.
  for (const child of children) child.kill('SIGKILL')
  await Promise.all([...children.map((child) => once(child, 'exit')), lyre?.stop()])
  process.exit(0)
}

console.log(`The greenhouse runs on this machine, as three devices with their own keys. Ctrl-C ends it.

  Open ${dashboard.url}

Under Values, plot moisture: the soil dries, and the pump waters it.
Type a name and Enter to kill that program for ${RESTART_MS / 1_000} seconds:
  the controller that leads   the other one takes over
  logger                      the sensors keep its readings, and it catches up
  pump                        the soil dries out, and the controller warns
Under Operate, change dry and wet in the map limits.
Call pump.water under Operate, or in another terminal:
  npx lyre call pump.water --interface 127.0.0.1 --port ${beaconPort} --key "${networkKey}"
The same flags work for lyre status, lyre devices, and lyre revoke pi-1.
`)
for (const { as, nodes } of PIS) for (const name of nodes) start(name, as)
setLimits().catch(console.error)

for await (const line of createInterface({ input: process.stdin, terminal: false })) {
  const name = line.trim()
  if (running.get(name)?.kill('SIGKILL')) console.log(`${name} is killed`)
  else console.log(`Type one of these: ${[...running.keys()].join(', ')}`)
}
