/**
 * One process of `npm run bench -- feeds`. Its argument is a task as JSON, and it answers with
 * lines of JSON.
 */

import { addBallast } from './aging.ts'
import { COMPILED_MS, fail, obey, tell } from './contender.ts'
import { CLIENTS, type Place } from './feeds-clients.ts'

/** What a process does. */
export interface FeedTask extends Place {
  readonly client: keyof typeof CLIENTS
  /**
   * `safe` and `read` measure a rate: an entry is in flight until it is accepted, or until the
   * reader in this process has it too. `fill` appends entries, `hold` only offers those of its
   * folder, and `drain` reads them.
   */
  readonly role: 'safe' | 'read' | 'fill' | 'hold' | 'drain'
  readonly inFlight: number
  /** How long a rate is measured. */
  readonly ms: number
  /** How many entries are filled in and drained. */
  readonly count: number
}

const ENTRY_BYTES = 100

const task: FeedTask = JSON.parse(process.argv[2] ?? '{}')
const client = CLIENTS[task.client]
let sentCount = 0
let heardCount = 0
let idleBytes = 0

function nextEntry(): Buffer {
  const entry = Buffer.alloc(ENTRY_BYTES, 'x')
  entry.writeUInt32BE(sentCount++)
  return entry
}

/**
 * Checks that entries come once and in order.
 * @returns the number of the entry.
 */
function count(entry: Uint8Array): number {
  const number = new DataView(entry.buffer, entry.byteOffset).getUint32(0)
  if (number !== heardCount) fail(`entry ${number} arrived instead of ${heardCount}`)
  return heardCount++
}

async function keepInFlight(send: () => Promise<unknown>, isOver: () => boolean): Promise<void> {
  const lane = async () => {
    while (!isOver()) await send()
  }
  await Promise.all(Array.from({ length: task.inFlight }, lane))
}

/** Entries a second. */
async function rateOf(send: () => Promise<unknown>, ms: number): Promise<number> {
  const begunAt = performance.now()
  const before = sentCount
  await keepInFlight(send, () => performance.now() > begunAt + ms)
  return (1_000 * (sentCount - before)) / (performance.now() - begunAt)
}

async function measureRate(): Promise<void> {
  const append = await client.openWriter(task)
  let send = (): Promise<unknown> => append(nextEntry())
  if (task.role === 'read') {
    const waiting = new Map<number, () => void>()
    const begin = await client.openReader(task, (entry) => {
      const number = count(entry)
      waiting.get(number)?.()
      waiting.delete(number)
    })
    await begin()
    send = () =>
      Promise.all([
        new Promise<void>((heard) => waiting.set(sentCount, heard)),
        append(nextEntry()),
      ])
  }
  // The ends meet, and the code warms up.
  await send()
  await rateOf(send, COMPILED_MS)
  tell('rate', { perSecond: await rateOf(send, task.ms) })
}

async function hold(): Promise<void> {
  const append = await client.openWriter(task)
  const isFull = () => task.role === 'hold' || sentCount >= task.count
  await keepInFlight(() => append(nextEntry()), isFull)
  idleBytes = process.memoryUsage.rss()
  tell('ready')
}

async function drain(): Promise<void> {
  let begunAt = 0
  const begin = await client.openReader(task, (entry) => {
    if (count(entry) + 1 < task.count) return
    tell('rate', { perSecond: (1_000 * task.count) / (performance.now() - begunAt) })
  })
  idleBytes = process.memoryUsage.rss()
  begunAt = performance.now()
  await begin()
}

process.on('uncaughtException', fail)
obey({
  memory: () => tell('memory', { rssBytes: process.resourceUsage().maxRSS * 1_024 - idleBytes }),
})
addBallast()
await client.age(task)
const ROLES = { safe: measureRate, read: measureRate, fill: hold, hold, drain }
await ROLES[task.role]()
