/**
 * Code that the programs of all contenders share, so that all are measured in the same way. A
 * contender defines how it opens listening ends and calling ends, and how an end sends. The roles
 * below define what is sent when, and what is counted. A program gets its task as its argument,
 * reads words from stdin and prints lines of JSON. It ends with its stdin. libzmq.c and zenoh.c do
 * the same in C.
 */

import { createRequire } from 'node:module'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setImmediate as turn } from 'node:timers/promises'
import { GCProfiler } from 'node:v8'
import { addBallast, age } from './aging.ts'
import { RIVALS } from './paths.ts'

/** The task of one program. */
export interface Task {
  /**
   * A listener counts its messages or sends them back. A caller sends without end, sends without
   * end and logs half of the time, or waits for each answer and measures either the time or the
   * full collections.
   */
  readonly role: 'hear' | 'echo' | 'send' | 'turn' | 'log' | 'ping' | 'collect'
  readonly bytes: number
  /** The number of ends in this process. */
  readonly count: number
  /** The number of ends at the other side, in all its processes. */
  readonly others: number
  /** The first of a private range of UDP ports, for contenders with beacons. */
  readonly port: number
  /** The endpoints to call, as the other side reported them. */
  readonly addresses: readonly string[]
  /** The endpoint of the broker, if the contender needs one. */
  readonly broker: string
  /** Whether a listener that echoes also sends `LOAD`. */
  readonly loaded: boolean
  /** Whether there is a collector of logs. Only for Lyre. */
  readonly logged: boolean
  /** Whether the connections are encrypted. Only for Lyre and libzmq. */
  readonly sealed: boolean
  /** Whether senders do without a copy of their messages. Only for Lyre; libzmq always does. */
  readonly zeroCopy: boolean
  /** Another interface than bytes and listeners. Only for Lyre. */
  readonly style: 'strings' | 'events' | 'calls' | undefined
  /** Whether peers come and go before the measurement. Only for JavaScript. */
  readonly aged: boolean
  /** The build of Lyre. Only for Lyre. */
  readonly lyre: string
}

/** An open end. */
export interface End {
  /** The endpoint of a listening end. */
  readonly address: string
  /**
   * Sends to all ends at the other side. Its promise is awaited before the next message, as the
   * documentation advises.
   */
  send(content: Uint8Array): Promise<unknown> | undefined
  /** Starts or ends logging. Only for Lyre. */
  log?(isOn: boolean): void
}

/** Called with each content, and the index of the end that received it. */
export type Hear = (content: Uint8Array, index: number) => void

/** The functions of one library. */
export interface Contender {
  /** A peer comes and goes. Lyre has no such function, because it ages the measured nodes. */
  visit?(task: Task): Promise<void>
  listen(task: Task, hear: Hear): Promise<readonly End[]>
  /** Resolves once messages can be sent to all ends at the other side. */
  call(task: Task, hear: Hear): Promise<readonly End[]>
}

/** The time for which a receiver warms up from its first message, and then counts. */
const WARM_MS = 500
const COUNT_MS = 1_000
/** The warm-up of work that waits for answers. It runs rarely, so V8 takes long to compile it. */
export const COMPILED_MS = 2_500
/** How long round trips are measured. */
const PING_MS = 1_500
/** The round trips in which full collections are counted. */
export const COLLECTED_TRIPS = 10_000
/** A receiver without messages for this long gets no more. */
const STALLED_MS = 20_000
/**
 * Intervals with and without a log alternate, so that a busy machine affects both in the same way.
 */
const MOMENTS = 200
const MOMENT_MS = 25
const SETTLE_MS = 25
/**
 * A sender that never has to wait yields to the event loop after this time, so that it can be
 * stopped.
 */
const BREATH_MS = 5

/**
 * Messages sent besides round trips, at a steady rate that all contenders can reach: ten a
 * millisecond.
 */
export const LOAD = { bytes: 1_024, perMs: 10 }
const LOAD_MARK = 0x4c
const MARK = 0x2a

/** The key of the sealed network, which is no secret. */
export const NETWORK_KEY = `
curve
    public-key = "&[*>0^s10AomVg/aczZ:^g4)@1j1KxUpekySW}W6"
    secret-key = "[s2}EH{#7{H+OyPvK*Uyzh-Xpy[y]1J]-)+FA]ay"
`

/** Loads a package of a rival. Those are not installed with the project. */
export const rivals = createRequire(join(RIVALS, 'package.json'))

/** Executes the task in the argument of this program. */
export async function serve(contender: Contender): Promise<void> {
  const task: Task = JSON.parse(process.argv[2] ?? '{}')
  process.on('uncaughtException', fail)

  const { visit } = contender
  addBallast()
  if (task.aged && visit !== undefined) await age(() => visit(task))

  if (task.role === 'hear') await hear(contender, task)
  else if (task.role === 'echo') await echo(contender, task)
  else if (task.role === 'ping') await ping(contender, task)
  else if (task.role === 'collect') await countCollections(contender, task)
  else if (task.role === 'log') await logging(contender, task)
  else await send(contender, task)
}

/** Sends a line to the parent process. */
export function tell(event: string, line: Readonly<Record<string, unknown>> = {}): void {
  process.stdout.write(`${JSON.stringify({ event, ...line })}\n`)
}

/** Reads words from the parent process, and ends with it. */
export function obey(handlers: Readonly<Record<string, (argument: number) => void>>): void {
  const lines = createInterface({ input: process.stdin })
  lines.on('line', (line) => {
    const [word = '', argument] = line.split(' ')
    handlers[word]?.(Number(argument))
  })
  lines.on('close', () => process.exit(0))
}

/** Prints the reason and ends, because an inexact result is useless. */
export function fail(reason: unknown): never {
  tell('failed', { reason: reason instanceof Error ? (reason.stack ?? reason.message) : reason })
  process.exit(1)
}

async function hear(contender: Contender, task: Task): Promise<void> {
  const counts = Array.from({ length: task.count }, () => 0)
  let total = 0
  const { bytes } = task
  const ends = await contender.listen(task, (content, index) => {
    if (content.length !== bytes) fail(`${content.length} octets arrived instead of ${bytes}`)
    counts[index] = (counts[index] ?? 0) + 1
    if (total++ === 0) void rate()
  })
  /** The rate of content that the handler received between two readings of the clock. */
  async function rate(): Promise<void> {
    await sleep(WARM_MS)
    const from = { total, at: performance.now(), usage: process.cpuUsage() }
    await sleep(COUNT_MS)
    const seconds = (performance.now() - from.at) / 1_000
    const count = total - from.total
    const eachNs = (process.cpuUsage(from.usage).user * 1_000) / count
    tell('rate', { perSecond: count / seconds, eachNs })
  }
  obey({ expect: (sentCount) => void settle(counts, sentCount) })
  tell('ready', { addresses: ends.map(({ address }) => address) })
}

/** Checks that each end received every message exactly once. */
async function settle(counts: readonly number[], sentCount: number): Promise<void> {
  let before = -1
  let changedAt = performance.now()
  while (counts.some((count) => count !== sentCount)) {
    const total = counts.reduce((sum, count) => sum + count, 0)
    const now = performance.now()
    if (total !== before) changedAt = now
    before = total
    if (counts.some((count) => count > sentCount) || now - changedAt > STALLED_MS) {
      fail(`of ${sentCount} messages that were sent, arrived at its ends: ${counts.join(', ')}`)
    }
    await sleep(2)
  }
  tell('settled')
}

async function send(contender: Contender, task: Task): Promise<void> {
  const payload = Buffer.alloc(task.bytes, MARK)
  const ends = await contender.call(task, () => {})
  let stopped = false
  obey({
    go: async () => {
      const from = process.cpuUsage()
      const counts = await Promise.all(ends.map((end) => stream(end, payload, () => stopped)))
      const cpuMs = process.cpuUsage(from).user / 1_000
      tell('sent', { count: counts.reduce((sum, count) => sum + count, 0), cpuMs })
    },
    stop: () => {
      stopped = true
    },
  })
  const stream = task.role === 'turn' ? onePerTurn : withoutEnd
  tell('ready')
}

async function withoutEnd(end: End, payload: Uint8Array, stopped: () => boolean): Promise<number> {
  // Reading the clock costs as much as a small message.
  const every = payload.length > 4_096 ? 1 : 64
  let count = 0
  let turnedAt = performance.now()
  while (!stopped()) {
    const wait = end.send(payload)
    if (wait !== undefined) await wait
    if (++count % every === 0 && performance.now() - turnedAt > BREATH_MS) {
      await turn()
      turnedAt = performance.now()
    }
  }
  return count
}

/** How much longer a message takes while its sender logs. */
async function logging(contender: Contender, task: Task): Promise<void> {
  const payload = Buffer.alloc(task.bytes, MARK)
  const [end] = await contender.call(task, () => {})
  if (end?.log === undefined) fail('this contender has no log')

  obey({
    go: async () => {
      const rates: [number[], number[]] = [[], []]
      let count = 0
      for (let index = 0; index < MOMENTS; index++) {
        // The order alternates, so that neither is always first.
        const isOn = index % 4 === 1 || index % 4 === 2
        end.log?.(isOn)
        // The collector connects again and gets the kept records. That is a cost of switching, not
        // of logging.
        await sleep(SETTLE_MS)

        const from = performance.now()
        const sent = await withoutEnd(end, payload, () => performance.now() - from > MOMENT_MS)
        rates[isOn ? 1 : 0].push(sent / (performance.now() - from))
        count += sent
      }

      const [off, on] = rates.map((each) => each.sort((one, two) => one - two)[each.length / 2])
      tell('sent', { count, ofOff: Number(off) / Number(on) })
    },
  })
  tell('ready')
}

async function onePerTurn(end: End, payload: Uint8Array, stopped: () => boolean): Promise<number> {
  let count = 0
  while (!stopped()) {
    const wait = end.send(payload)
    count++
    if (wait !== undefined) await wait
    await turn()
  }
  return count
}

/**
 * Sends received messages back, and with `loaded` others as well. One at a time, because some
 * contenders cannot do more.
 */
async function echo(contender: Contender, task: Task): Promise<void> {
  const load = Buffer.alloc(LOAD.bytes, LOAD_MARK)
  const waiting: Uint8Array[] = []
  let busy = false

  const ends = await contender.listen(task, (content) => {
    if (content.length !== task.bytes) fail(`${content.length} octets instead of ${task.bytes}`)
    waiting.push(content)
    if (!busy) void pump()
  })

  async function pump(): Promise<void> {
    busy = true
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const wait = ends[0]?.send(next)
      if (wait !== undefined) await wait
    }
    busy = false
  }

  obey({
    go: () => {
      let loadedAt = performance.now()
      if (!task.loaded) return
      setInterval(() => {
        const due = Math.floor((performance.now() - loadedAt) * LOAD.perMs)
        loadedAt += due / LOAD.perMs
        for (let count = 0; count < due; count++) waiting.push(load)
        if (!busy) void pump()
      }, 1)
    },
  })
  tell('ready', { addresses: ends.map(({ address }) => address) })
}

async function ping(contender: Contender, task: Task): Promise<void> {
  const payload = Buffer.alloc(task.bytes, MARK)
  const samples: number[] = []
  let from = 0
  let sentAt = 0

  const ends = await contender.call(task, (content) => {
    if (content[0] === LOAD_MARK) return
    const now = performance.now()
    if (now - from > COMPILED_MS) samples.push((now - sentAt) * 1_000)
    if (now - from < COMPILED_MS + PING_MS) next()
    else done()
  })

  function next(): void {
    sentAt = performance.now()
    void ends[0]?.send(payload)
  }

  function done(): void {
    samples.sort((one, other) => one - other)
    const at = (share: number) => samples[Math.floor((samples.length - 1) * share)]
    tell('trips', { p50Us: at(0.5), p99Us: at(0.99), count: samples.length })
  }

  obey({
    go: () => {
      from = performance.now()
      next()
    },
  })
  tell('ready')
}

async function countCollections(contender: Contender, task: Task): Promise<void> {
  const payload = Buffer.alloc(task.bytes, MARK)
  const profiler = new GCProfiler()
  let tripCount = 0
  const ends = await contender.call(task, () => {
    if (++tripCount < COLLECTED_TRIPS) return void ends[0]?.send(payload)
    const full = profiler.stop().statistics.filter(({ gcType }) => gcType === 'MarkSweepCompact')
    tell('collections', { count: full.length })
  })
  obey({
    go: () => {
      profiler.start()
      void ends[0]?.send(payload)
    },
  })
  tell('ready')
}

/** Waits, and keeps the process alive meanwhile. */
export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}
