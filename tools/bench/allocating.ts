/**
 * A program that keeps many young objects alive, and so makes each collection of them expensive. A
 * second one sends it 10 MB a second.
 */

import { setImmediate as nextTurn } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { acceptedBy } from './accepted-options.ts'
import { fail, tell } from './contender.ts'

interface AllocatingTask {
  readonly role: 'send' | 'work'
  readonly bytes: number
  readonly port: number
  readonly lyre: string
}

const BYTES_PER_MS = 10_000
const WARM_MS = 1_000
const COUNT_MS = 2_000
const OBJECTS_PER_ROUND = 10_000
const ROUNDS_KEPT = 10

const task: AllocatingTask = JSON.parse(process.argv[2] ?? '{}')
process.on('uncaughtException', fail)
const build: typeof import('lyre') = await import(pathToFileURL(task.lyre).href)
const network = { interface: '127.0.0.1', beaconPort: task.port }
const lyre = build.createLyre({ ...network, ...acceptedBy(build, { searchMs: 0 }) })
if (task.role === 'work') lyre.on('shout', () => {}).join('WORK')
await lyre.start()
await lyre.waitForPeers(1)

if (task.role === 'send') {
  const content = new Uint8Array(task.bytes)
  setInterval(() => lyre.shout('WORK', content), task.bytes / BYTES_PER_MS)
} else {
  await work(WARM_MS)
  tell('worked', { values: [(await work(COUNT_MS)) / (COUNT_MS / 1_000)] })
}

/** @returns the number of rounds. */
async function work(ms: number): Promise<number> {
  const kept: object[][] = []
  let count = 0
  for (const endAt = performance.now() + ms; performance.now() < endAt; count++) {
    kept[count % ROUNDS_KEPT] = Array.from({ length: OBJECTS_PER_ROUND }, (_, id) => ({
      id,
      name: `reading ${id}`,
    }))
    await nextTurn()
  }
  return count
}
