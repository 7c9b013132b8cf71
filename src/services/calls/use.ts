// Calls services of peers.

import { fits, isUuid, NAME_BYTES_MAX, type Peer, type Uuid } from '../../../protocol/index.ts'
import { UsageError } from '../../errors.ts'
import type { Lyre } from '../../node/lyre.ts'
import { AnswerFiller } from './answer.ts'
import { Call, type CallTarget } from './call.ts'
import { CallError } from './errors.ts'
import { type Hub, hubOf } from './hub.ts'
import { optionsOf, type Service } from './service.ts'
import { ValueStream } from './value-stream.ts'

/** How long calls wait. */
export interface AllOptions {
  /**
   * How long to wait for an answer, in milliseconds, including the time to find a peer. A stream only has to begin in this time.
   * Default: 30,000.
   */
  readonly timeoutMs?: number | undefined
  /** How long to look for a peer that serves the service, in milliseconds. Default: 5,000. */
  readonly findMs?: number | undefined
  /** Cancels the calls, which then fail with the signal's reason. */
  readonly signal?: AbortSignal | undefined
}

/** How long calls wait, and whom they call. */
export interface UseOptions extends AllOptions {
  /**
   * Call only this peer: a peer, its uuid, its name or its stable id. If several have the name, the least busy of them. Default: the
   * least busy one that serves the service.
   */
  readonly peer?: Uuid | string | Peer | undefined
}

/** The methods of a service for its callers: they return promises, or streams for `for await`. */
export type Remote<Methods> = {
  readonly [Name in keyof Methods]: Methods[Name] extends (...args: infer Args) => infer Result
    ? (
        ...args: Args
      ) => [Result] extends [AsyncIterable<infer Value>]
        ? AsyncIterable<Value>
        : Promise<Awaited<Result>>
    : never
}

/** What one peer answered: `value`, or `error` if the call failed there. */
export interface Reply<Value> {
  readonly peer: Peer
  readonly value?: Value
  readonly error?: Error
}

/** The methods of a service for calls to all peers that serve it. */
export type RemoteOfAll<Methods> = {
  readonly [Name in keyof Methods]: Methods[Name] extends (...args: infer Args) => infer Result
    ? (
        ...args: Args
      ) => AsyncIterable<
        Reply<[Result] extends [AsyncIterable<infer Value>] ? Value : Awaited<Result>>
      >
    : never
}

/** A peer and what it serves. */
export interface Server {
  readonly peer: Peer
  readonly services: readonly string[]
}

/**
 * Returns an object with the methods of a service. Each call goes to the least busy peer that serves it, or waits for one. It fails
 * with a CallError, a TimeoutError, or the reason of the signal.
 * @throws UsageError if an option is wrong.
 */
export function use<Methods extends object>(
  lyre: Lyre,
  service: Service<Methods>,
  options: UseOptions = {},
): Remote<Methods> {
  const hub = hubOf(lyre)
  const { peer } = options
  const uuid = typeof peer === 'object' ? peer.uuid : undefined
  const name = typeof peer === 'string' ? peer : undefined
  if (peer !== undefined && !isUuid(uuid) && (name ?? '') === '') {
    throw new UsageError(`peer has to be a peer, its uuid or its name, not ${String(peer)}`)
  }
  return remote(service, { ...options, uuid, name }, (target) => (...args: readonly unknown[]) => {
    const filler = new AnswerFiller()
    const call = new Call(hub, target, filler)
    filler.left = () => call.cancel()
    call.start(args)
    return filler.answer
  }) as Remote<Methods>
}

/**
 * Like use(), but each call goes to all peers that serve the service now, or to the first one that does within `findMs`. The loop gets
 * a reply from each of them, also if the call failed there; of a stream it gets a reply for each value.
 */
export function all<Methods extends object>(
  lyre: Lyre,
  service: Service<Methods>,
  options: AllOptions = {},
): RemoteOfAll<Methods> {
  const hub = hubOf(lyre)
  return remote(
    service,
    options,
    (target) =>
      (...args: readonly unknown[]) =>
        callAll(hub, target, args),
  ) as RemoteOfAll<Methods>
}

/** The peers that serve something, as far as this node knows. It learns of them a moment after it starts or first uses services. */
export function servers(lyre: Lyre): Server[] {
  return hubOf(lyre).servers()
}

/** An object that has every method except `then`, so that an async function can return it. */
export function remote(
  service: Service<object>,
  {
    timeoutMs = 30_000,
    findMs = 5_000,
    signal,
    uuid,
    name: called,
  }: AllOptions & Pick<CallTarget, 'uuid' | 'name'>,
  create: (target: CallTarget) => (...args: readonly unknown[]) => unknown,
): object {
  for (const [name, ms] of Object.entries({ timeoutMs, findMs })) {
    if (!(ms >= 0)) throw new UsageError(`${name} has to be a number from 0, not ${String(ms)}`)
  }
  const methods = new Map<string, unknown>()
  const get = (_: object, method: string | symbol): unknown => {
    if (typeof method === 'symbol' || method === 'then') return undefined
    let call = methods.get(method)
    if (call === undefined) {
      if (!fits(method, NAME_BYTES_MAX)) throw new UsageError('the name of a method is too long')
      const options = optionsOf(service, method)
      const { name } = service
      const { idempotent: isIdempotent = false } = options
      const request = { service: name, method, isIdempotent, uuid, timeoutMs, findMs }
      call = create({ ...request, name: called, options, signal })
      methods.set(method, call)
    }
    return call
  }
  return new Proxy({}, { get })
}

function callAll(
  hub: Hub,
  target: CallTarget,
  args: readonly unknown[],
): AsyncIterable<Reply<unknown>> {
  const calls = new Set<Call>()
  let stopLooking = () => {}
  const replies = new ValueStream<Reply<unknown>>(() => {
    stopLooking()
    for (const call of calls) call.cancel()
  })
  const begin = (uuids: readonly Uuid[]) => {
    for (const peer of uuids.flatMap((uuid) => hub.peer(uuid) ?? [])) {
      const end = () => {
        calls.delete(call)
        if (calls.size === 0) replies.end()
      }
      const reply = (answer: { readonly value: unknown } | { readonly error: Error }) => {
        replies.push({ peer, ...answer })
        end()
      }
      const call = new Call(
        hub,
        { ...target, uuid: peer.uuid },
        {
          begin: () => {},
          push: (value, taken) => replies.push({ peer, value }, taken),
          end,
          resolve: (value) => reply({ value }),
          fail: (error) => reply({ error: error as Error }),
        },
      )
      calls.add(call)
    }
    for (const call of [...calls]) call.start(args)
  }
  const look = () => {
    const uuids = hub.serversOf(target.service)
    if (uuids.length === 0) return false
    stopLooking()
    begin(uuids)
    return true
  }
  if (look()) return replies
  const unwatch = hub.watch(look)
  const { findMs, timeoutMs, service, method, signal } = target
  const abort = () => {
    stopLooking()
    replies.fail(signal?.reason)
  }
  const cancel = hub.lyre.clock.schedule(Math.min(findMs, timeoutMs), () => {
    stopLooking()
    replies.fail(new CallError('unserved', `no peer serves ${service}.${method}`))
  })
  stopLooking = () => {
    unwatch()
    cancel()
    signal?.removeEventListener('abort', abort)
  }
  if (signal?.aborted) abort()
  else signal?.addEventListener('abort', abort)
  return replies
}
