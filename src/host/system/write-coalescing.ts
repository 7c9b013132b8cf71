// Write coalescing: decides when batched writes are flushed.

import { performance } from 'node:perf_hooks'
import timers from 'node:timers'

// Captured now, because test frameworks may replace them later (see timers.ts).
const { setImmediate } = timers
const now = performance.now.bind(performance)

/**
 * The limits of gather(), which combines writes like a network card combines interrupts. If turns
 * of the event loop follow each other closely and each brings a little more to write, system calls
 * would take most of the time. So writing waits for another turn if the last write was less than
 * GATHER_MS ago, and goes on waiting while each turn brings more. If a turn brings nothing, as when
 * one message is answered by one, the next WAITLESS_COUNT writes do not wait. With messages of 100
 * bytes in each turn, this doubles the throughput and does not lengthen round trips.
 */
const GATHER_MS = 0.02
const TURNS_MAX = 15
const WAITLESS_COUNT = 31
let gathering: { readonly callback: () => void; readonly amount: () => number }[] = []
let gatheredAmount = 0
let turnCount = 0
let waitlessCount = 0
let turnedAt = 0
/** Whether a stream's read handler is running, and no writes were pending when it began. */
let isReading = false
/**
 * The size of the pending batch at the end of the read that started it. Undefined if the batch did
 * not start during a read.
 */
let answerAmount: number | undefined
/** How many more replies are flushed immediately at the end of their read. */
let promptCount = 0

/** Implements Clock.gather(). */
export function gather(callback: () => void, amount: () => number): void {
  if (gathering.length > 0) {
    gathering.push({ callback, amount })
    return
  }
  // Create an array of one entry, because push() would allocate room for 17, and most turns have
  // only one.
  gathering = [{ callback, amount }]
  if (!isReading) setImmediate(endTurn)
}

/** A stream begins to handle bytes that arrived. endRead() has to follow. */
export function beginRead(): void {
  isReading = gathering.length === 0
}

/**
 * Ends a read. The writes gathered during it are its reply. If a reply waits for the end of the
 * event loop turn and no other write joins it, waiting was useless, so the next WAITLESS_COUNT
 * replies are flushed immediately.
 */
export function endRead(): void {
  if (!isReading) return
  isReading = false
  if (gathering.length === 0) return
  if (promptCount > 0) {
    promptCount--
    callAll()
  } else {
    answerAmount = totalAmount()
    setImmediate(endTurn)
  }
}

function endTurn(): void {
  const endedAt = now()
  const isClose = endedAt - turnedAt < GATHER_MS
  turnedAt = endedAt
  if (isClose && (turnCount > 0 ? turnCount < TURNS_MAX && hasGrown() : isWorthWaiting())) {
    turnCount++
    setImmediate(endTurn)
    return
  }
  turnCount = 0
  gatheredAmount = 0
  if (answerAmount !== undefined && answerAmount === totalAmount()) promptCount = WAITLESS_COUNT
  answerAmount = undefined
  callAll()
  turnedAt = now()
}

function callAll(): void {
  const ended = gathering
  gathering = []
  let index = 0
  try {
    for (const { callback } of ended) {
      index++
      callback()
    }
  } finally {
    // A throwing callback must not stop the others.
    if (index < ended.length) {
      gathering.unshift(...ended.slice(index))
      setImmediate(endTurn)
    }
  }
}

function isWorthWaiting(): boolean {
  if (waitlessCount > 0) {
    waitlessCount--
    return false
  }
  hasGrown()
  return true
}

function hasGrown(): boolean {
  const amount = totalAmount()
  const isMore = amount > gatheredAmount
  gatheredAmount = amount
  if (!isMore) waitlessCount = WAITLESS_COUNT
  return isMore
}

function totalAmount(): number {
  let amount = 0
  for (const each of gathering) amount += each.amount()
  return amount
}
