// The call in which a worker tells its host what it has and gets what it should do.
// Spec: jobs.md 3.

import { WireError } from '../base/errors.ts'
import type { JobFailure } from './jobs.ts'
import { decodePayload, NOTE_LENGTH_MAX, PAYLOAD_LENGTH_MAX } from './payload.ts'

export const CONCURRENCY_MAX = 1_024
/** The longest time for which a host holds back the answer to a call. */
export const WAIT_MS_MAX = 20_000
const WORD_LENGTH_MAX = 255
const LIST_LENGTH_MAX = 16 * CONCURRENCY_MAX
const OUTCOME_TYPES = ['done', 'released', 'failed', 'interrupted', 'invalid', 'result'] as const

/** How an attempt has ended. */
export interface Outcome {
  readonly ticket: string
  /** `released`: the worker gives the job back, because it stops or cannot do it now. */
  readonly type: 'done' | 'released' | JobFailure['code']
  readonly result?: string | undefined
  readonly message?: string | undefined
  /** With `released`: none of the work was done. */
  readonly isUntouched?: boolean | undefined
}

/** What a handler has last said about its work. */
export interface Progress {
  readonly ticket: string
  readonly value: string
}

export interface ExchangeRequest {
  /** The id of the queue that the worker expects at this host, or an empty string. */
  readonly queue: string
  /** Random for each run of a worker. */
  readonly session: string
  readonly sequence: number
  /** The tickets that the worker has, apart from those in `outcomes`. */
  readonly held: readonly string[]
  readonly outcomes: readonly Outcome[]
  readonly progress: readonly Progress[]
  /** How many more jobs the worker takes. */
  readonly room: number
  /** Whether the host may hold back its answer until it has news. */
  readonly mayWait: boolean
  /** Whether the worker lists a job with `attemptsMax: 1` in `held` before it starts it. */
  readonly takesOffers?: boolean | undefined
  /** Whether a signal stops the worker, so that its end is not the fault of its jobs. */
  readonly isStopping?: boolean | undefined
  /** The sessions that have used the worker's state folder before this one. */
  readonly formerSessions?: readonly string[] | undefined
}

export interface Assignment {
  readonly ticket: string
  readonly id: string
  readonly attempt: number
  readonly data: string
  /** Whether the job has `attemptsMax: 1`. */
  readonly isOnce: boolean
}

/** It also confirms the outcomes of its request, if it names the same queue. */
export interface ExchangeAnswer {
  readonly queue: string
  readonly lostAfterMs: number
  /** How long the host has held back this answer. */
  readonly waitedMs: number
  readonly assignments: readonly Assignment[]
  /** The tickets in `held` whose jobs the worker no longer has. */
  readonly revoked: readonly string[]
}

type Check = (value: unknown) => boolean

const isCount: Check = (value) => Number.isSafeInteger(value) && (value as number) >= 0
const isBoolean: Check = (value) => typeof value === 'boolean'
const isWord = isText(WORD_LENGTH_MAX)

const isRequest = hasFields({
  queue: isWord,
  session: isWord,
  sequence: isCount,
  held: isListOf(isWord),
  outcomes: isListOf(
    hasFields({
      ticket: isWord,
      type: (type) => OUTCOME_TYPES.some((known) => known === type),
      result: isOptional(isPayload(PAYLOAD_LENGTH_MAX)),
      message: isOptional(isText(NOTE_LENGTH_MAX)),
      isUntouched: isOptional(isBoolean),
    }),
  ),
  progress: isListOf(hasFields({ ticket: isWord, value: isPayload(NOTE_LENGTH_MAX) })),
  room: (room) => isCount(room) && (room as number) <= CONCURRENCY_MAX,
  mayWait: isBoolean,
  takesOffers: isOptional(isBoolean),
  isStopping: isOptional(isBoolean),
  formerSessions: isOptional(isListOf(isWord)),
})

const isAnswer = hasFields({
  queue: isWord,
  lostAfterMs: isCount,
  waitedMs: isCount,
  assignments: isListOf(
    hasFields({
      ticket: isWord,
      id: isWord,
      attempt: isCount,
      data: isText(PAYLOAD_LENGTH_MAX),
      isOnce: isBoolean,
    }),
  ),
  revoked: isListOf(isWord),
})

/** @throws WireError */
export function readRequest(value: unknown): ExchangeRequest {
  if (isRequest(value)) return value as ExchangeRequest
  throw new WireError('jobs.md 3.1', 'the request of a worker is malformed')
}

/** @throws WireError */
export function readAnswer(value: unknown): ExchangeAnswer {
  if (isAnswer(value)) return value as ExchangeAnswer
  throw new WireError('jobs.md 3.1', 'the answer of a host is malformed')
}

function isText(lengthMax: number): Check {
  return (value) => typeof value === 'string' && value.length <= lengthMax
}

function isPayload(lengthMax: number): Check {
  const fits = isText(lengthMax)
  return (value) => {
    if (!fits(value)) return false
    try {
      decodePayload(value as string)
      return true
    } catch {
      return false
    }
  }
}

function isOptional(check: Check): Check {
  return (value) => value === undefined || check(value)
}

function isListOf(check: Check): Check {
  return (value) => Array.isArray(value) && value.length <= LIST_LENGTH_MAX && value.every(check)
}

function hasFields(checks: Readonly<Record<string, Check>>): Check {
  const entries = Object.entries(checks)
  return (value) => entries.every(([name, check]) => check(Object(value)[name]))
}
