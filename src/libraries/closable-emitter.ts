// The base class of the event emitters that libraries open, such as maps and feeds.

import { EventEmitter } from 'eventemitter3'
import { warnOfUnknownEvent } from '../base/unknown-options.ts'
import { UsageError } from '../errors.ts'
import type { Lyre } from '../node/lyre.ts'

/** Supports `await using`, and warns if a handler is added for an unknown event. */
export abstract class ClosableEmitter<Events extends object> extends EventEmitter<Events> {
  readonly #check: (type: string | symbol, handler: unknown) => void

  /** @param noun what warnings call the object, such as `a map`. */
  constructor(lyre: Lyre, noun: string, events: Readonly<Record<keyof Events, true>>) {
    super()
    this.#check = (type, handler) => {
      if (typeof handler !== 'function') throw new UsageError('on() takes an event and a function')
      warnOfUnknownEvent(lyre, noun, type, events)
    }
  }

  abstract close(): Promise<void>

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  override on<Type extends EventEmitter.EventNames<Events>>(
    type: Type,
    handler: EventEmitter.EventListener<Events, Type>,
    context?: unknown,
  ): this {
    this.#check(type as string, handler)
    return super.on(type, handler, context)
  }

  override once<Type extends EventEmitter.EventNames<Events>>(
    type: Type,
    handler: EventEmitter.EventListener<Events, Type>,
    context?: unknown,
  ): this {
    this.#check(type as string, handler)
    return super.once(type, handler, context)
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return this.constructor.name
  }
}
