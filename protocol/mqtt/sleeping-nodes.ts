// The status of a sleeper, a node that has exited but whose `keepMs` values remain, and how a later
// bridge takes those values over.
// Spec: mqtt.md 2.7, 2.8.

import type { Uuid } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import {
  type Body,
  type BridgedValue,
  bridgeOf,
  countOf,
  decodeValue,
  encodeJson,
  encodeStatus,
  ONLINE_REPEAT_MS,
  withProperties,
} from './payloads.ts'

/**
 * A message expiry of five years, used as a stopwatch: the broker counts it down, which shows how
 * long it has stored the message.
 */
const STOPWATCH_SECONDS = 157_680_000

/** What is known of a node that sleeps. */
export interface Sleeper {
  /** How long the node has been gone. */
  readonly goneMs: number
  /** Its values by key. */
  readonly values: ReadonlyMap<string, BridgedValue>
}

/**
 * A bridge's retained heartbeat. The broker's clock measures only the time since the last
 * heartbeat.
 * @param now as for encodeValue().
 */
export function encodeClock(bridge: Uuid, now: number): Body {
  const { payload } = encodeJson(Math.round(now))
  const properties = { messageExpiryInterval: STOPWATCH_SECONDS }
  return withProperties({ payload, properties }, { bridge, 'sent-at': `${Math.round(now)}` })
}

/**
 * The `online` of a node that has values with `keepMs`.
 * @param goneMs undefined while the node is here.
 */
export function encodeKeptStatus(bridge: Uuid, goneMs: number | undefined, now: number): Body {
  return withProperties(encodeStatus(true), {
    bridge,
    'sent-at': `${Math.round(now)}`,
    ...(goneMs !== undefined && { 'gone-ms': `${Math.round(goneMs)}` }),
  })
}

/** Whether a node is `online` only because of its kept values. */
export function isAsleep(status: Body): boolean {
  return countOf(status, 'gone-ms') !== undefined
}

/**
 * Reads the stored `online` and the stored values of a node that is not here.
 * @param clock the stored clock of its site.
 */
export function decodeSleeper(
  status: Body,
  stored: ReadonlyMap<string, Body>,
  clock: Body,
): Sleeper {
  const sentAt = countOf(status, 'sent-at') ?? 0
  const tickAt = bridgeOf(clock) === bridgeOf(status) ? countOf(clock, 'sent-at') : undefined
  const leftSeconds = clock.properties?.messageExpiryInterval ?? STOPWATCH_SECONDS
  const storedMs = 1_000 * Math.max(0, STOPWATCH_SECONDS - leftSeconds)
  const now = tickAt === undefined ? sentAt : Math.max(sentAt, tickAt + storedMs)
  const reportedGoneMs = countOf(status, 'gone-ms')
  // If the node was present at its last status, assume that it stayed until the first heartbeat
  // that its bridge missed.
  const goneAt =
    reportedGoneMs === undefined ? (tickAt ?? sentAt) + ONLINE_REPEAT_MS : sentAt - reportedGoneMs
  const values = new Map<string, BridgedValue>()
  for (const [key, body] of stored) {
    const value = tryValue(body, now)
    if (value !== undefined) values.set(key, value)
  }
  return { goneMs: Math.max(0, now - goneAt), values }
}

function tryValue(body: Body, now: number): BridgedValue | undefined {
  try {
    return decodeValue(body, now)
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}
