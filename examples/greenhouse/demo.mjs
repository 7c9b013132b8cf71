// Runs the whole greenhouse on this machine, with the page: node demo.mjs [--port BEACON_PORT] [--listen HTTP_PORT]
// Each program is a process. Their key and their state are in a temporary folder, which Ctrl-C deletes.
import { spawn } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { createLyre, createNetworkKey, saveNetworkKey } from 'lyre'
import { serveWeb } from 'lyre/web'
import { voters } from './shared.mjs'

const NAMES = ['sensor-1', 'sensor-2', 'sensor-3', 'pump', 'logger', ...voters]
const MAIN = fileURLToPath(new URL('main.mjs', import.meta.url))
const RESTART_MS = 30_000

const { values: flags } = parseArgs({
  options: { port: { type: 'string' }, listen: { type: 'string' } },
})
const beaconPort = Number(flags.port ?? randomInt(20_000, 30_000))
const networkKey = await createNetworkKey()
const lyre = createLyre({ name: 'page', interface: '127.0.0.1', beaconPort, networkKey })
lyre.join('LOGS')
await lyre.start()
const page = await serveWeb(lyre, flags.listen ? { port: Number(flags.listen) } : {})

/** @type {Map<string, import('node:child_process').ChildProcess>} */
const running = new Map()
const folder = mkdtempSync(join(tmpdir(), 'greenhouse-'))
process.on('exit', () => {
  for (const child of running.values()) child.kill('SIGKILL')
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
})
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, end)
process.stdout.on('error', end)
const keyFile = join(folder, 'network.key')
saveNetworkKey(keyFile, networkKey)

// The variables of the user must not lead a program to another network, key or state.
const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('LYRE_'))
const own = { LYRE_INTERFACE: '127.0.0.1', LYRE_PORT: String(beaconPort), LYRE_KEY_FILE: keyFile }
const env = { ...Object.fromEntries(inherited), ...own }

/** Starts a program, and again after each end, as systemd would. @param {string} name */
function start(name) {
  const child = spawn(process.execPath, [MAIN, name], {
    cwd: folder,
    env,
    stdio: ['ignore', 'inherit', 'inherit'],
  })
  running.set(name, child)
  child.on('exit', () => {
    running.delete(name)
    setTimeout(start, RESTART_MS, name)
  })
}

async function end() {
  const children = [...running.values()]
  // Their state is deleted anyway, so they need no time to save it.
  for (const child of children) child.kill('SIGKILL')
  await Promise.all([...children.map((child) => once(child, 'exit')), lyre.stop()])
  process.exit(0)
}

console.log(`The greenhouse runs on this machine, sealed with a key of its own. Ctrl-C ends it.

  Open ${page.url}

Under Values, plot moisture: the soil dries, and the pump waters it.
Type a name and Enter to kill that program for ${RESTART_MS / 1_000} seconds:
  the controller that leads   the other one takes over
  logger                      the sensors keep its readings, and it catches up
  pump                        the soil dries out, and the controller warns
Call pump.water under Operate, or in another terminal:
  npx lyre call pump.water --interface 127.0.0.1 --port ${beaconPort} --key "${keyFile}"
`)
for (const name of NAMES) start(name)

for await (const line of createInterface({ input: process.stdin, terminal: false })) {
  const name = line.trim()
  if (running.get(name)?.kill('SIGKILL')) console.log(`${name} is killed`)
  else console.log(`Type one of these: ${[...running.keys()].join(', ')}`)
}
