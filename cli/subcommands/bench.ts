// `lyre bench`: measures round-trip latency and one-way throughput to another node that runs
// `lyre bench --serve`. Both send whispers of two frames: a one-letter command and a payload.

import { comparePeers } from '../../src/base/sort-order.ts'
import { sanitize } from '../../src/base/wording.ts'
import { type Lyre, type Peer, TimeoutError, text, UsageError } from '../../src/index.ts'
import { splitList } from '../../src/node/options/flag-options.ts'
import {
  formatDuration,
  integer,
  type NodeSettings,
  parseTimeoutMs,
  type WaitSettings,
  withJson,
  withMetrics,
  withName,
  withNetwork,
  withWait,
} from '../shared/flags.ts'
import { hintsOfSearch, peersMatching, withPeer } from '../shared/peer-flags.ts'
import type { ProcessIo } from '../shared/process-io.ts'
import { ARGUMENTS, type Subcommand, withChoice } from '../shared/subcommand.ts'
import { type Visit, visit } from '../shared/subcommand-runner.ts'
import { tableOf } from '../terminal/table.ts'

/** The flags of `lyre bench`. */
interface BenchSettings extends NodeSettings, WaitSettings {
  /** Answers other nodes until a signal comes. */
  readonly serve?: true
  /** Bytes of a message, by default 20, 100, 1,024, 10,240 and 102,400. */
  readonly size?: readonly number[]
  /** The duration of each measurement in milliseconds, by default 2,000. */
  readonly duration?: number
  /** Name or uuid of the other node. */
  readonly peer?: string
}

/** The group of the nodes that serve. */
const GROUP = 'LYRE-BENCH'
const SIZES = [20, 100, 1_024, 10_240, 102_400]
const SIZE_MAX = 16_777_216
const DURATION_MS = 2_000
const WAIT_MS = 5_000
/** The maximum number of round trips per message size. More would not change the result. */
const ROUND_TRIPS_MAX = 20_000
/** How many messages are sent between two readings of the clock. */
const BATCH_COUNT = 64
/** Size limit for the reply in which the server reports its counts. Valid replies are shorter. */
const COUNT_BYTES_MAX = 1_024
/** The benchmark gives up after this time without an answer. */
const ANSWER_TIMEOUT_MS = 60_000

/** Declares the flags and the action of `lyre bench`. */
export function declare(subcommand: Subcommand): void {
  subcommand.argument('[peer]', 'the same as --peer')
  withPeer(subcommand, 'name or uuid of a peer that runs lyre bench --serve (default the only one)')
    .option('--serve', 'answer other nodes until Ctrl-C')
    .option('--size <bytes>', `sizes of the messages (default ${SIZES.join()})`, parseSizes)
    .option(
      '--duration <duration>',
      `time for each figure (default ${formatDuration(DURATION_MS)})`,
      parseTimeoutMs,
    )
  withWait(subcommand, 'how long to look for the peer', { ms: WAIT_MS })

  withChoice(subcommand, ['serve'], [ARGUMENTS, 'peer'])
  subcommand.hook('preAction', () => {
    const [word] = subcommand.args
    if (word === undefined || subcommand.getOptionValueSource('peer') !== 'cli') return
    if (word === subcommand.getOptionValue('peer')) return
    subcommand.error(`error: --peer and '${word}' name different peers: give one of them.`)
  })

  withNetwork(withJson(withMetrics(withName(subcommand)))).addHelpText(
    'after',
    `
Examples:
  lyre bench --serve --name kitchen
  lyre bench --peer kitchen
  lyre bench --size "20,1024" --duration 500ms --json`,
  )
  subcommand.setAction(bench)
}

function bench(settings: BenchSettings, io: ProcessIo, word: string | undefined): Promise<number> {
  const to = word ?? settings.peer
  if (settings.serve && to !== undefined) {
    throw new UsageError(`--serve answers all nodes: leave out ${to}`)
  }
  return visit({ ...settings, group: [] }, io, (visit) =>
    settings.serve ? serve(visit) : measure(visit, to, settings),
  )
}

/** @throws InvalidArgumentError, which Commander shows. */
function parseSizes(text: string): number[] {
  return splitList(text).map(integer(1, SIZE_MAX))
}

/** Messages and bytes from one peer since its last `BEGIN`. */
interface Count {
  messages: number
  bytes: number
}

async function serve({ lyre, signal, print, printJson }: Visit): Promise<number> {
  const counts = new Map<string, Count>()
  lyre.join(GROUP)

  lyre.on('whisper', ({ peer, content }) => {
    const [word, payload] = content
    if (word === undefined || payload === undefined || word.length !== 1) return
    switch (String.fromCharCode(word[0] ?? 0)) {
      case ECHO:
        lyre.whisper(peer, content)
        break
      case BEGIN:
        counts.set(peer.uuid, { messages: 0, bytes: 0 })
        break
      case DATA: {
        const count = counts.get(peer.uuid)
        if (count === undefined) break
        count.messages++
        count.bytes += payload.length
        break
      }
      case END:
        lyre.whisper(peer, [END, JSON.stringify(counts.get(peer.uuid) ?? null)])
    }
  })

  lyre.on('exit', ({ peer }) => counts.delete(peer.uuid))
  lyre.on('enter', ({ peer }) =>
    print(`${sanitize(peer.name)} enters, from ${sanitize(peer.endpoint)}`),
  )

  await lyre.start({ signal })
  const { uuid, name, endpoint, headers } = lyre
  printJson({ event: 'start', time: Date.now(), uuid, name, endpoint, headers })
  print(`${sanitize(name)} answers at ${endpoint}; run lyre bench on another machine`)

  await new Promise((resolve) => signal.addEventListener('abort', resolve))
  return 0
}

const ECHO = 'e'
const BEGIN = 'b'
const DATA = 'd'
const END = 'n'

/** The figures for one size. Durations are in microseconds. */
interface Result {
  readonly size: number
  readonly roundTrip: {
    readonly count: number
    readonly p50Us: number
    readonly p99Us: number
    readonly maxUs: number
  }
  readonly oneWay: {
    readonly messages: number
    readonly seconds: number
    readonly messagesPerSecond: number
    readonly bytesPerSecond: number
  }
}

async function measure(
  visit: Visit,
  to: string | undefined,
  { size: sizes = SIZES, duration = DURATION_MS, wait }: BenchSettings,
): Promise<number> {
  const { lyre, signal, print, printJson, printError } = visit
  await lyre.start({ signal })

  const peer = await findServer(visit, { to, timeoutMs: wait }).catch((error: unknown) => {
    if (!(error instanceof TimeoutError)) throw error
    const [who, where] = to === undefined ? ['anybody', 'another'] : [sanitize(to), 'that']
    printError(
      `no answer from ${who}; run lyre bench --serve on ${where} machine`,
      hintsOfSearch(lyre),
    )
  })
  if (peer === undefined) return 1

  print(
    `against ${sanitize(peer.name)} at ${sanitize(peer.endpoint)}, ${duration} ms for each figure`,
  )

  const connection = new BenchConnection(lyre, peer, signal)
  const results: Result[] = []
  for (const size of sizes) {
    const amount = { size, durationMs: duration }
    const roundTrip = await measureRoundTrips(connection, amount)
    const oneWay = await measureOneWay(connection, amount)
    const result = { size, roundTrip, oneWay }
    results.push(result)
    printJson({ event: 'result', time: Date.now(), uuid: peer.uuid, name: peer.name, ...result })
  }

  print(tableOf(HEADS, results.map(cellsOf), { right: [0, 1, 2, 3, 4, 5] }))
  return 0
}

async function findServer(
  { lyre, find }: Visit,
  { to, timeoutMs }: { readonly to: string | undefined; readonly timeoutMs: number },
): Promise<Peer> {
  const poll = () => {
    const serving = lyre.peersInGroup(GROUP)
    const named = to === undefined ? serving : peersMatching(lyre, to)
    const fits = serving.filter(({ uuid }) => named.some((peer) => peer.uuid === uuid))
    return fits.length > 0 ? fits.sort(comparePeers) : undefined
  }
  const [peer, ...others] = await find({ timeoutMs, poll, group: GROUP })
  if (others.length === 0) return peer as Peer
  const all = [peer as Peer, ...others].map(({ name, uuid }) => `${sanitize(name)} (${uuid})`)
  throw new UsageError(`several peers answer; use the uuid of one: ${all.join(', ')}`)
}

/** The connection to the other node. */
class BenchConnection {
  readonly #lyre: Lyre
  readonly #peer: Peer
  readonly #signal: AbortSignal
  #answer: ((payload: Uint8Array) => void) | undefined
  #fail: ((error: unknown) => void) | undefined

  constructor(lyre: Lyre, peer: Peer, signal: AbortSignal) {
    this.#lyre = lyre
    this.#peer = peer
    this.#signal = signal
    lyre.on('whisper', ({ peer: from, content }) => {
      if (from.uuid === peer.uuid) this.#answer?.(content[1] ?? new Uint8Array())
    })
    lyre.on('exit', ({ peer: from, cause }) => {
      if (from.uuid === peer.uuid)
        this.#fail?.(new Error(`${sanitize(peer.name)} has left: ${cause}`))
    })
    signal.addEventListener('abort', () => this.#fail?.(signal.reason))
  }

  send(word: string, payload: Uint8Array): void {
    if (this.#lyre.whisper(this.#peer, [word, payload]) > 0) return
    throw new Error(`${sanitize(this.#peer.name)} has left`)
  }

  /** Sends a command, and waits for the answer. */
  async request(word: string, payload: Uint8Array): Promise<Uint8Array> {
    let late: NodeJS.Timeout | undefined
    try {
      return await new Promise((resolve, reject) => {
        this.#answer = resolve
        this.#fail = reject
        late = setTimeout(() => reject(new Error('no answer came')), ANSWER_TIMEOUT_MS)
        this.send(word, payload)
      })
    } finally {
      clearTimeout(late)
    }
  }

  /** Whether the send queue is too long (backpressure). */
  get congested(): boolean {
    return this.#lyre.congested({ peer: this.#peer })
  }

  /** Waits until the send queue has drained. */
  async drained(): Promise<void> {
    await this.#lyre.drained({ peer: this.#peer, signal: this.#signal })
  }
}

/** The message size in bytes and the duration of one measurement. */
interface Amount {
  readonly size: number
  readonly durationMs: number
}

async function measureRoundTrips(
  connection: BenchConnection,
  { size, durationMs }: Amount,
): Promise<Result['roundTrip']> {
  const payload = new Uint8Array(size)
  const times: number[] = []
  await connection.request(ECHO, payload)
  const beganAt = performance.now()
  do {
    const askedAt = performance.now()
    const echo = await connection.request(ECHO, payload)
    times.push((performance.now() - askedAt) * 1_000)
    if (echo.length !== size) throw new Error(`${echo.length} of ${size} bytes came back`)
  } while (performance.now() - beganAt < durationMs && times.length < ROUND_TRIPS_MAX)
  times.sort((one, other) => one - other)
  const at = (share: number) => Math.round(times[Math.floor(share * (times.length - 1))] ?? 0)
  return { count: times.length, p50Us: at(0.5), p99Us: at(0.99), maxUs: at(1) }
}

/** Measures throughput. The clock stops when the other node has reported its count of messages. */
async function measureOneWay(
  connection: BenchConnection,
  { size, durationMs }: Amount,
): Promise<Result['oneWay']> {
  const payload = new Uint8Array(size)
  connection.send(BEGIN, payload.subarray(0, 0))

  const beganAt = performance.now()
  let messages = 0
  do {
    for (let index = 0; index < BATCH_COUNT && !connection.congested; index++) {
      connection.send(DATA, payload)
      messages++
    }
    await connection.drained()
  } while (performance.now() - beganAt < durationMs)

  const counted = countOf(await connection.request(END, payload.subarray(0, 0)))
  const seconds = (performance.now() - beganAt) / 1_000
  if (counted?.messages !== messages || counted.bytes !== messages * size) {
    throw new Error(`${counted?.messages ?? 0} of ${messages} messages arrived`)
  }

  return {
    messages,
    seconds,
    messagesPerSecond: Math.round(messages / seconds),
    bytesPerSecond: Math.round((messages * size) / seconds),
  }
}

function countOf(answer: Uint8Array): Count | null {
  try {
    return JSON.parse(text(answer.subarray(0, COUNT_BYTES_MAX)))
  } catch {
    throw new Error('the other node does not answer as lyre bench --serve does')
  }
}

const HEADS = ['BYTES', 'ROUND TRIP P50', 'P99', 'MAX', 'ONE WAY /S', 'MB/S']

function cellsOf({ size, roundTrip, oneWay }: Result): string[] {
  const { p50Us, p99Us, maxUs } = roundTrip
  const times = [p50Us, p99Us, maxUs].map((us) =>
    us < 10_000 ? `${us} us` : `${Math.round(us / 1_000)} ms`,
  )
  const rate = oneWay.messagesPerSecond.toLocaleString('en')
  return [size.toLocaleString('en'), ...times, rate, (oneWay.bytesPerSecond / 1e6).toFixed(1)]
}
