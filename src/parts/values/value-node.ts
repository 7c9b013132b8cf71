// The methods of a node for live values. The node itself is a subclass, so that users see them beside all others.

import { EventEmitter } from 'eventemitter3'
import type { PeerValue } from '../../../protocol/values/peer-values.ts'
import type { LyreEvents } from '../../base/events.ts'
import type { Values } from './values.ts'

export type { PeerValue } from '../../../protocol/values/peer-values.ts'

/** Who gets a value, and for how long. */
export interface ValueOptions {
  /** Only peers in this group get the value, also if they join it later. Default: all peers. */
  readonly group?: string | undefined
  /** How long others keep the value after this node is gone, in milliseconds, up to 7 days. Default: 0. */
  readonly keepMs?: number | undefined
}

/** A live value of this node. */
export interface OwnValue {
  readonly key: string
  readonly value: unknown
  readonly ageMs: number
  readonly group: string | undefined
  readonly keepMs: number
}

type Handler<Type extends keyof LyreEvents> = EventEmitter.EventListener<LyreEvents, Type>

/** A node with live values: small data that it says about itself, and that peers have at once, also if they come later. */
export abstract class ValueNode extends EventEmitter<LyreEvents> {
  readonly #open: () => Values

  /** @param open returns the values of this node. The first call lets it take part in the exchange. */
  constructor(open: () => Values) {
    super()
    this.#open = open
  }

  /**
   * Says a value about this node to all peers, those of today and those that come later, until the node stops. This also works
   * before start(), and the values are there again after the next start.
   * @param value a Uint8Array, or data that JSON can hold. Undefined takes the value back.
   * @throws UsageError if an argument is wrong, or above 256 values or 64 KiB for all of them with their keys.
   */
  set(key: string, value: unknown, options: ValueOptions = {}): void {
    this.#open().set(key, value, options)
  }

  /**
   * What peers say with set(): the values of `key`, or all. A node takes part from its first call of set(), values() or
   * `on('value')`, and has the values of its peers a moment later: make one of these calls before start().
   */
  values(key?: string): PeerValue[] {
    return this.#open().list(key)
  }

  /** What this node says with set(). */
  ownValues(): OwnValue[] {
    return this.#open().own()
  }

  override on<Type extends keyof LyreEvents>(
    type: Type,
    handler: Handler<Type>,
    context?: unknown,
  ): this {
    if (type === 'value') this.#open()
    return super.on(type, handler, context)
  }

  override once<Type extends keyof LyreEvents>(
    type: Type,
    handler: Handler<Type>,
    context?: unknown,
  ): this {
    if (type === 'value') this.#open()
    return super.once(type, handler, context)
  }

  override addListener<Type extends keyof LyreEvents>(
    type: Type,
    handler: Handler<Type>,
    context?: unknown,
  ): this {
    return this.on(type, handler, context)
  }
}
