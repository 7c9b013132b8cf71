// What the parts of a bridge get: one connection to the broker, and the nodes that the site
// exports. Each part is started for each session and ends with its scope, so nothing is queued
// while the bridge is disconnected.

import type { Description } from '../../../protocol/descriptions/descriptions.ts'
import type { RetainedHashes } from '../../../protocol/mqtt/digest.ts'
import type { Body, BridgedValue, NodeInfo } from '../../../protocol/mqtt/payloads.ts'
import type { Lyre, Scope, WarningCode } from '../kit.ts'
import type { BridgeSettings } from './options.ts'

/**
 * A message from the broker. Its payload is a view of the receive buffer, of at most
 * PAYLOAD_BYTES_MAX.
 */
export interface Message extends Body {
  readonly topic: string
  /**
   * Whether it is a retained message from before the subscription ("stored"), so that it may be
   * old.
   */
  readonly isStored: boolean
  /**
   * Only in follow(): whether the broker retains this message. If so, any stored message read later
   * on its topic is at least as new.
   */
  readonly isRetained?: boolean
}

/** The options of a subscription. */
export interface SubscribeOptions {
  /**
   * True for state, as in follow(). False for commands: a message with the retain flag is dropped
   * with a warning.
   */
  readonly retained: boolean
}

/**
 * What a read has found. `incomplete`: nothing new, but the broker may have dropped packets
 * meanwhile.
 */
export type Repair = 'repaired' | 'unchanged' | 'incomplete'

/** A subscription that tracks the retained messages of one filter. */
export interface Following {
  /** Resolves when the stored messages have arrived. */
  readonly ready: Promise<unknown>
  readonly isReady: boolean
  /** The sum of the hashes of its retained messages. */
  readonly sum: number
  /**
   * Set this to true while you detect losses and call repair() yourself. While it is false,
   * repair() runs after each burst of messages.
   */
  isCompared: boolean
  /**
   * Reads the stored messages again. The handler gets those that it has missed, and an empty one
   * for each that is deleted.
   */
  repair(): Promise<Repair>
  close(): void
}

/** The codes of the warnings of a bridge. */
export type MqttWarning = Extract<WarningCode, `mqtt-${string}`>

/** A node of this site as the broker sees it. */
export interface ExportedNode extends NodeInfo {
  readonly name: string
  readonly isOnline: boolean
  /** False if the node is gone, and only its values with `keepMs` are left. */
  readonly isHere: boolean
  /**
   * Whether the node is present but has had no listed value, method or hint. It may be an unrelated
   * node with a departed node's name.
   */
  readonly isVisitor?: boolean
  /** When it has exited, if it is not here. */
  readonly goneAt?: number
  /** Its listed values by key. */
  readonly values: ReadonlyMap<string, BridgedValue>
  /**
   * With the option `homeAssistant`: the node's values under `homeassistant/`, keyed without that
   * prefix. Undefined if this bridge has never met the node.
   */
  readonly hints: ReadonlyMap<string, unknown> | undefined
  readonly description?: Description | undefined
}

/** The named nodes of this site that are here, or whose values are still kept. */
export interface ExportedNodes {
  names(): string[]
  get(name: string): ExportedNode | undefined
  /**
   * Calls back with the name of a node that came, changed or went, batched per event loop turn.
   * @returns an unsubscribe function.
   */
  watch(listener: (name: string) => void): () => void
}

/** One connection to the broker. After `signal` is aborted, its methods do nothing. */
export interface Connection {
  readonly signal: AbortSignal
  /**
   * Sends a shout, a call or an answer, at most once.
   * @returns false if it was dropped and counted.
   */
  publish(topic: string, body: Body): boolean
  /**
   * Like publish(), but waits for the PUBACK. The message is written once no state is in flight,
   * unless `signal` is aborted first.
   * @throws Error that says why, if the broker refuses it or does not confirm it.
   */
  deliver(topic: string, body: Body, signal?: AbortSignal): Promise<void>
  /**
   * Publishes retained messages ("state"); EMPTY deletes one. Several bodies are sent in order.
   * While the broker is slow, a later call for the topic replaces them.
   * @returns false, after a warning, if one is too large. Then none is sent: an old value is
   *   deleted, and other old state stays.
   */
  retain(topic: string, ...bodies: readonly Body[]): boolean
  /** The largest payload that the broker accepts with this topic and the properties of `body`. */
  payloadBytesMax(topic: string, body: Body): number
  /**
   * Resolves when payloadBytesMax() and retain() know whether the broker takes this message. Not
   * all brokers announce their limit.
   */
  measure(topic: string, body: Body): Promise<void>
  /**
   * Subscribes until the connection ends. The handler never gets what this connection has
   * published. If it throws a WireError or a UsageError, the message is counted as refused, and a
   * warning names its topic and the cause.
   * @returns a function that unsubscribes.
   */
  subscribe(
    filter: string,
    options: SubscribeOptions,
    handler: (message: Message) => void,
  ): () => void
  /**
   * Subscribes to state. Stored messages come first, and later those that the broker has dropped.
   */
  follow(filter: string, handler: (message: Message) => void): Following
  /** Subscribes to the messages that other clients retain from now on. */
  watch(filter: string, handler: (message: Message) => void): void
  /** What this connection has retained about the nodes of the site. */
  readonly retainedHashes: RetainedHashes
  /**
   * Resolves when the broker has all earlier state and has sent the stored messages of all
   * subscriptions, or at the end.
   */
  settled(): Promise<void>
}

/** One connection while this bridge is the active one of its site. */
export interface Session extends Connection {
  /**
   * Owns the resources that the session's parts have started. The session's `signal` is the signal
   * of this scope.
   */
  readonly scope: Scope
  readonly lyre: Lyre
  readonly settings: BridgeSettings
  readonly nodes: ExportedNodes
  /**
   * Publishes the status, the info and the values of a node again, or those of all nodes, also of
   * those that have gone.
   */
  repeat(node?: string): void
  /**
   * Publishes the site's `online` and digest early, so that linked sites compare their state soon.
   */
  publishDigestSoon(): void
  /**
   * Emits a warning, unless the same `subject` (default: the text) had one in the last ten minutes,
   * or warnings are flooding.
   */
  warn(code: MqttWarning, text: string, subject?: string): void
}

/** Starts a part. The site publishes `online` when the promises of all parts are resolved. */
export type Part = (session: Session) => void | Promise<void>
