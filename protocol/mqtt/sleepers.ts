// The status of a node whose values outlive it, and how a later bridge goes on with those values.
// Spec: mqtt.md 2.7.

import { WireError } from '../base/errors.ts'
import {
  type Body,
  type BridgedValue,
  countOf,
  decodeValue,
  encodeStatus,
  withProperties,
} from './payloads.ts'

/** Five years. A broker counts the expiry down, which tells how long it has kept the message without any time of day. */
const STOPWATCH_SECONDS = 157_680_000

/** What the broker has kept of a node that sleeps. */
export interface Sleeper {
  /** How long the node has been gone. */
  readonly goneMs: number
  /** The values whose `keepMs` has not ended, by key. */
  readonly values: ReadonlyMap<string, BridgedValue>
}

/**
 * The `online` of a node that has values with `keepMs`.
 * @param goneMs undefined while the node is here.
 * @param now as for encodeValue().
 */
export function encodeKeptStatus(goneMs: number | undefined, now: number): Body {
  const properties = { messageExpiryInterval: STOPWATCH_SECONDS }
  return withProperties(
    { ...encodeStatus(true), properties },
    {
      'sent-at': `${Math.round(now)}`,
      ...(goneMs !== undefined && { 'gone-ms': `${Math.round(goneMs)}` }),
    },
  )
}

/** Reads the stored `online` and the stored values of a node that is not here. */
export function decodeSleeper(status: Body, stored: ReadonlyMap<string, Body>): Sleeper {
  const leftSeconds = status.properties?.messageExpiryInterval ?? STOPWATCH_SECONDS
  const storedMs = 1_000 * Math.max(0, STOPWATCH_SECONDS - leftSeconds)
  const sentAt = countOf(status, 'sent-at')
  const all = new Map<string, BridgedValue>()
  for (const [key, body] of stored) {
    const value = tryValue(body, sentAt === undefined ? undefined : sentAt + storedMs)
    if (value !== undefined) all.set(key, value)
  }
  const saidMs = countOf(status, 'gone-ms')
  // If the node was here when its bridge ended, its youngest value is the last sign of it.
  const youngestMs = [...all.values()].reduce((ms, { ageMs }) => Math.min(ms, ageMs), Infinity)
  const goneMs = saidMs === undefined ? youngestMs : saidMs + storedMs
  return { goneMs, values: new Map([...all].filter(([, { keepMs }]) => keepMs > goneMs)) }
}

function tryValue(body: Body, now: number | undefined): BridgedValue | undefined {
  try {
    return decodeValue(body, now)
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}
