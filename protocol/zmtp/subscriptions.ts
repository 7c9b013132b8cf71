// How a SUB asks a PUB for messages: with a command or, in ZMTP 3.0, with a message.
// Spec: zmtp.md 7.

import { WireError } from '../base/errors.ts'
import { begins, commandName } from './mechanism.ts'

/**
 * Starts or ends a subscription to all messages that begin with the topic. Equal subscriptions are
 * counted.
 */
export interface Subscription {
  readonly type: 'subscribe' | 'cancel'
  /** A view of the bytes that arrived. */
  readonly topic: Uint8Array
}

/** The longest topic of gossip and logs, in bytes (zmtp.md 7.3). */
export const TOPIC_BYTES_MAX = 255
/** The first byte of a subscription that is sent as a message. */
const SIGNS = { subscribe: 1, cancel: 0 } as const
const SUBSCRIBE = commandName('SUBSCRIBE')
const CANCEL = commandName('CANCEL')

/** @returns the body of the command or, for a peer with ZMTP 3.0, of the message (zmtp.md 7.1). */
export function encodeSubscription(
  { type, topic }: Subscription,
  { asMessage }: { readonly asMessage: boolean },
): Uint8Array {
  const name = type === 'subscribe' ? SUBSCRIBE : CANCEL
  const head = asMessage ? [SIGNS[type]] : name
  const body = new Uint8Array(head.length + topic.length)
  body.set(head)
  body.set(topic, head.length)
  return body
}

/** @returns undefined if the command has another name. */
export function subscriptionInCommand(
  body: Uint8Array,
  bytesMax = TOPIC_BYTES_MAX,
): Subscription | undefined {
  if (begins(body, SUBSCRIBE))
    return subscription('subscribe', body.subarray(SUBSCRIBE.length), bytesMax)
  return begins(body, CANCEL)
    ? subscription('cancel', body.subarray(CANCEL.length), bytesMax)
    : undefined
}

/** @returns undefined if the message is no subscription (zmtp.md 7.1, 7.2). */
export function subscriptionInMessage(
  message: {
    readonly octets: Uint8Array
    readonly start: number
    readonly end: number
    readonly rest: readonly Uint8Array[]
  },
  bytesMax = TOPIC_BYTES_MAX,
): Subscription | undefined {
  const { octets, start, end, rest } = message
  if (rest.length > 0 || start === end) return undefined
  const topic = octets.subarray(start + 1, end)
  if (octets[start] === SIGNS.subscribe) return subscription('subscribe', topic, bytesMax)
  return octets[start] === SIGNS.cancel ? subscription('cancel', topic, bytesMax) : undefined
}

function subscription(
  type: Subscription['type'],
  topic: Uint8Array,
  bytesMax: number,
): Subscription {
  if (topic.length > bytesMax) {
    throw new WireError('zmtp.md 7.3', `a topic of ${topic.length} bytes`)
  }
  return { type, topic }
}
