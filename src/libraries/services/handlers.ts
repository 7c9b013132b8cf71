// Finds and calls the handlers of a service, in a node and in a browser tab.

import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { UsageError } from '../kit.ts'
import { noMethod } from './errors.ts'
import type { AnyService } from './service.ts'
import { checkService } from './service.ts'

/** What a handler can know about its call beside the arguments. */
export interface CallContext {
  /** The peer that calls. */
  readonly peer: Peer
  /**
   * Aborted if nobody waits for the answer any more: the caller cancelled the call, gave up on it
   * or exited, or the node has stopped.
   */
  readonly signal: AbortSignal
}

/** Keeps the context while a handler runs. An AsyncLocalStorage is one. */
export interface ContextStore {
  run<Result>(context: CallContext, act: () => Result): Result
  getStore(): CallContext | undefined
}

/** The call whose handler has failed. */
export interface FailedCall {
  readonly service: string
  readonly method: string
  /** The peer that called. */
  readonly peer: Peer
}

/** Options of serve(). */
export interface ServeOptions {
  /**
   * Gets each error that a handler throws, with its stack, and the reason if its result cannot be
   * sent. Default: the node emits a `warning` with the code `handler-failed`, at most once a minute
   * for each method.
   */
  readonly onError?: ((error: unknown, call: FailedCall) => void) | undefined
}

/** A service, and the object whose methods handle its calls. */
export interface ServedService extends ServeOptions {
  readonly service: AnyService
  readonly handlers: object
  readonly contexts: ContextStore
}

type AnyHandler = (...args: readonly unknown[]) => unknown

/** The class EventEmitter defines all of these, in Node.js and in the packages that imitate it. */
const EMITTER_CORE = ['emit', 'on', 'removeListener', 'removeAllListeners', 'listeners']
const EMITTER_METHODS: ReadonlySet<string> = /* @__PURE__ */ new Set([
  ...EMITTER_CORE,
  'addListener',
  'eventNames',
  'getMaxListeners',
  'listenerCount',
  'off',
  'once',
  'prependListener',
  'prependOnceListener',
  'rawListeners',
  'setMaxListeners',
])

/** @throws UsageError if serve() got something wrong. */
export function checkServed({ service, handlers, onError }: ServedService): void {
  checkService(service)
  if (Object(handlers) !== handlers) {
    throw new UsageError(`the handlers of ${service.name} have to be an object with its methods`)
  }
  if (onError !== undefined && typeof onError !== 'function') {
    throw new UsageError('onError has to be a function')
  }
}

/**
 * The names of the methods that peers can call, as far as the object and the definition show them.
 */
export function methodsOf(served: ServedService): string[] {
  const { service, handlers } = served
  const names = new Set<string>(Object.keys(service.methods))
  for (
    let at = handlers;
    at !== null && at !== Function.prototype;
    at = Object.getPrototypeOf(at)
  ) {
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(at))) {
      if (typeof value === 'function') names.add(name)
    }
  }
  return [...names].filter((name) => handlerOf(served, name) !== undefined).sort()
}

/** Whether a method comes from EventEmitter itself, and not from a class that extends it. */
function isOfEmitter(handlers: object, method: string): boolean {
  if (!EMITTER_METHODS.has(method)) return false
  let owner = handlers
  while (owner !== null && !Object.hasOwn(owner, method)) owner = Object.getPrototypeOf(owner)
  return owner !== null && EMITTER_CORE.every((name) => Object.hasOwn(owner, name))
}

/** The handler of a method, whose name may come from a peer. */
export function handlerOf(
  { service, handlers }: ServedService,
  method: string,
): AnyHandler | undefined {
  if (service.isComplete && !Object.hasOwn(service.methods, method)) return undefined
  // Every object has methods such as toString(), which are not for peers.
  if (method in Object.prototype || isOfEmitter(handlers, method)) return undefined
  const handler = (handlers as Readonly<Record<string, unknown>>)[method]
  return typeof handler === 'function' ? (handler as AnyHandler) : undefined
}

/**
 * Calls the handler of a method.
 * @throws CallError if there is none.
 */
export function invoke(
  served: ServedService,
  method: string,
  { args, context }: { readonly args: unknown; readonly context: CallContext },
): unknown {
  const { service, handlers } = served
  const handler = handlerOf(served, method)
  if (handler === undefined) throw noMethod(service.name, method)
  return served.contexts.run(context, () => handler.apply(handlers, args as unknown[]))
}

/** Whether a handler has returned a stream. */
export function isStream(value: unknown): value is AsyncIterable<unknown> {
  const iterate = (value as AsyncIterable<unknown> | undefined | null)?.[Symbol.asyncIterator]
  return typeof iterate === 'function'
}

/** Ends a handler's iterator. Errors are ignored, because no caller is left to receive them. */
export async function leaveStream(iterator: AsyncIterator<unknown>): Promise<void> {
  try {
    await iterator.return?.()
  } catch {}
}
