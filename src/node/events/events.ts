// The events of a node.

import type { PeerEvent } from '../../../protocol/peers/effects.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { UsageError } from '../../errors.ts'
import type { ProblemEvent } from '../warnings/problems.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'

/** A live value of a peer changed. */
export interface ValueEvent {
  readonly type: 'value'
  /** The peer that owns the value. It may have exited already. */
  readonly peer: Peer
  readonly key: string
  /** Undefined if the value was deleted, or if its owner is gone. */
  readonly value: unknown
  /** Undefined if the value is new. */
  readonly previous: unknown
  /** How long ago the owner set the value. 0 if it is gone. */
  readonly ageMs: number
  /** The group for which the owner set the value. Missing if it is for all peers. */
  readonly group?: string
  /** How long the value stays after its owner is gone. */
  readonly keepMs: number
}

/**
 * An evasive or silent peer has been heard again. Only handlers get this event: it is not a
 * {@link LyreEvent} of events().
 */
export interface HeardEvent {
  readonly type: 'heard'
  readonly peer: Peer
}

/**
 * The node has started, and start() is about to resolve. Only handlers get this event: it is no
 * {@link LyreEvent} of events().
 */
export interface StartEvent {
  readonly type: 'start'
}

/** The events that only handlers get, not the streams of events(). */
export type HandlerEvent = HeardEvent | StartEvent | ProblemEvent

/**
 * Any event in the stream of a node: about a peer, a live value, a warning, or `stop`, after which
 * the node is stopped.
 */
export type LyreEvent = PeerEvent | ValueEvent | WarningEvent | { readonly type: 'stop' }

/** The types of all events in the stream. */
export const EVENT_TYPES = [
  'enter',
  'join',
  'leave',
  'leader',
  'whisper',
  'shout',
  'evasive',
  'silent',
  'exit',
  'value',
  'warning',
  'stop',
] as const satisfies readonly LyreEvent['type'][]

/**
 * In the stream of `lyre.events()`: the loop read too slowly, so `count` events are missing here.
 */
export interface OverrunEvent {
  readonly type: 'overrun'
  readonly count: number
}

/** The handler of each event, for `lyre.on(type, handler)`. */
export type LyreEvents = {
  [Type in (LyreEvent | HandlerEvent)['type']]: (event: EventOf<Type>) => void
}

/** The event of one type: `EventOf<'shout'>`. */
export type EventOf<Type, Event = LyreEvent | HandlerEvent> = Event extends {
  readonly type: infer Types
}
  ? Type extends Types
    ? Event
    : never
  : never

/** The types of all events of `lyre.on()`. The annotation keeps them out of a page's bundle. */
export const EVENT_NAMES: Readonly<Record<keyof LyreEvents, unknown>> = /* @__PURE__ */ eventNames()

function eventNames(): Readonly<Record<keyof LyreEvents, unknown>> {
  const ofLoops = Object.fromEntries(EVENT_TYPES.map((type) => [type, true]))
  return {
    ...(ofLoops as Record<LyreEvent['type'], true>),
    start: true,
    heard: true,
    problem: true,
  }
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

/**
 * Decodes content as UTF-8. Several frames are joined by line feeds. Invalid bytes become U+FFFD.
 */
export function text(content: Uint8Array | readonly Uint8Array[]): string {
  if (ArrayBuffer.isView(content)) return decoder.decode(content)
  if (!Array.isArray(content)) throw new UsageError('text() takes the content of a message')
  return content.map((frame) => decoder.decode(frame)).join('\n')
}

/** The events on the path of a message. */
export type ReceivedMessage = Extract<LyreEvent, { readonly type: 'whisper' | 'shout' }>
