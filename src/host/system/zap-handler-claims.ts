// Finds out whether any thread has a ZAP handler. A busy thread cannot answer, so silence must not
// mean that there is none.

import timers from 'node:timers'
import type { BroadcastChannel } from 'node:worker_threads'
import { nodeCrypto } from './lazy-crypto.ts'
import { CHANNEL_PREFIX, openChannel, workerThreads } from './thread-broadcast.ts'

const { clearTimeout, setImmediate, setTimeout } = timers
/** Each thread with a handler keeps this channel open, and answers the queries on it. */
const CLAIMS = 'claims'
const ANSWERS = 'answers'
/**
 * The longest random delay before a query is repeated. The jitter keeps two threads from detecting
 * each other's query each time.
 */
const REPEAT_MAX_MS = 50
/** How long the first question waits on a runtime that cannot count listeners. */
const FIRST_ANSWER_MS = 100
const COUNT = 0
const IS_FROM_MAIN = 1
const CUT_OFF =
  'This runtime cannot tell whether a busy thread has a ZAP handler, so servers in this worker admit no client without one. ' +
  "Import 'lyre/zeromq' in the main thread before it starts workers."

interface Answer {
  readonly id: string
  readonly isHeld: boolean
}

let answers: BroadcastChannel | undefined
/**
 * The ids of the ZAP handlers that have answered. Needed only on runtimes that cannot count a
 * channel's listeners.
 */
const heard = new Set<string>()
let firstQuestion: Promise<void> | undefined
let canCount: boolean | undefined
/** The callers that wait for the next question, and those whose question was sent. */
const unasked: ((isHeld: boolean) => void)[] = []
const asked: ((isHeld: boolean) => void)[] = []
let isAskingSoon = false
let hasWarned = false
let repetition: NodeJS.Timeout | undefined

/** See `SocketThreads.claimHandler()`. */
export function claimHandler(): () => void {
  const id = nodeCrypto().randomUUID()
  const notify = (isHeld: boolean): void => answerChannel().postMessage({ id, isHeld })
  const channel = openChannel(CLAIMS, () => notify(true))
  Atomics.add(inheritedClaims(), COUNT, 1)
  isCutOff()
  notify(true)
  return () => {
    channel.close()
    Atomics.sub(inheritedClaims(), COUNT, 1)
    notify(false)
  }
}

/** See `SocketThreads.hasHandler()`. */
export async function hasHandler(): Promise<boolean> {
  answerChannel()
  canCount ??= countsListeners()
  if (canCount) {
    return new Promise((resolve) => {
      unasked.push(resolve)
      askSoon()
    })
  }
  if (isCutOff()) return true
  firstQuestion ??= new Promise((resolve) => {
    post(CLAIMS)
    setTimeout(() => setImmediate(resolve), FIRST_ANSWER_MS).unref()
  })
  await firstQuestion
  return heard.size > 0 || Atomics.load(inheritedClaims(), COUNT) > 0
}

/**
 * Shared memory that all threads started later by this thread inherit. COUNT and IS_FROM_MAIN are
 * its indexes.
 */
export function inheritedClaims(): Int32Array {
  const { getEnvironmentData, setEnvironmentData, isMainThread } = workerThreads()
  const key = CHANNEL_PREFIX + CLAIMS
  const memory = (getEnvironmentData(key) ?? new SharedArrayBuffer(8)) as SharedArrayBuffer
  const cells = new Int32Array(memory)
  setEnvironmentData(key, memory)
  if (isMainThread) Atomics.store(cells, IS_FROM_MAIN, 1)
  return cells
}

/**
 * Whether this thread may miss ZAP handlers, because it can neither count listeners nor share
 * memory with the main thread. Warns once.
 */
function isCutOff(): boolean {
  canCount ??= countsListeners()
  if (canCount || Atomics.load(inheritedClaims(), IS_FROM_MAIN) === 1) return false
  if (!hasWarned) process.emitWarning(CUT_OFF)
  hasWarned = true
  return true
}

function answerChannel(): BroadcastChannel {
  answers ??= openChannel<Answer>(ANSWERS, ({ id, isHeld }) => {
    if (isHeld) for (const resolve of asked.splice(0)) resolve(true)
    if (isHeld && !canCount) heard.add(id)
    else heard.delete(id)
  })
  return answers
}

/**
 * A query's channel counts as a listener until the event loop turn ends. So only one query is sent
 * per turn, near its end.
 */
function askSoon(): void {
  if (isAskingSoon) return
  isAskingSoon = true
  setImmediate(() => {
    isAskingSoon = false
    asked.push(...unasked.splice(0))
    if (asked.length === 0) return
    if (post(CLAIMS) === false) for (const resolve of asked.splice(0)) resolve(false)
    else repeatLater()
  })
}

/**
 * Schedules another query, because the detected listener may be just another thread's query, or a
 * thread that ends before it answers.
 */
function repeatLater(): void {
  clearTimeout(repetition)
  repetition = setTimeout(askSoon, nodeCrypto().randomInt(1, REPEAT_MAX_MS)).unref()
}

/**
 * Sends an empty message. The private port of a channel of Node.js returns whether any thread
 * listens, also a busy one.
 * @returns undefined if the runtime has no such port.
 */
function post(name: string): unknown {
  const channel = openChannel(name, () => {})
  const key = Object.getOwnPropertySymbols(channel).find((one) => one.description === 'kHandle')
  const hasListener: unknown = ((key && Reflect.get(channel, key)) ?? channel).postMessage(null)
  channel.close()
  return hasListener
}

/**
 * Tests whether post() detects both the presence and the absence of a listener, because it relies
 * on a private API.
 */
function countsListeners(): boolean {
  const name = nodeCrypto().randomUUID()
  const listener = openChannel(name, () => {})
  const isCounted = post(name) === true && post(nodeCrypto().randomUUID()) === false
  listener.close()
  return isCounted
}
