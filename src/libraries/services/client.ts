// Calls services of peers.

import { isUuid, type Uuid } from '../../../protocol/base/bytes.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { CALLS_CHANNEL } from '../../../protocol/services/calls.ts'
import {
  type CallSite,
  checkNode,
  checkObject,
  type FindOptions,
  type Found,
  type List,
  type Lyre,
  listsOf,
  refuseUnknownOptions,
  Scope,
  type Subscription,
  subscription,
  UsageError,
} from '../kit.ts'
import type { Server } from './announcements.ts'
import { type Answer, AnswerFiller } from './answer.ts'
import { Call } from './call.ts'
import { callerHubOf, type Hub } from './call-hub.ts'
import { CallToAll } from './call-to-all.ts'
import type { Reply } from './collect.ts'
import { type CallTarget, checkPeerOption, createRemote, TIMEOUT_MS } from './remote-proxy.ts'
import type { SuccessfulReply } from './replies.ts'
import type { AnyService } from './service.ts'

const ALL_OPTIONS = { timeoutMs: true, findMs: true, signal: true }
const USE_OPTIONS = { peer: true, ...ALL_OPTIONS }

/** How long calls wait. */
export interface AllOptions {
  /**
   * How long to wait for an answer, in milliseconds, including the time to find a peer. A stream
   * only has to begin in this time. Default: 30,000.
   */
  readonly timeoutMs?: number | undefined
  /**
   * How long to look for a peer that serves the service, in milliseconds. Default: 5,000, and for
   * all() until all nodes have answered if that is longer.
   */
  readonly findMs?: number | undefined
  /** Cancels the calls, which then fail with the signal's reason. */
  readonly signal?: AbortSignal | undefined
}

/** How long calls wait, and whom they call. */
export interface UseOptions extends AllOptions {
  /**
   * Call only this peer: a peer, its uuid, its name or its stable id. If several have the name, the
   * least busy of them. Without this option, calls go to the least busy peer that has the method.
   * Undefined is an error.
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

/** The methods of a service for calls to all peers that serve it. */
export type RemoteOfAll<Methods> = {
  readonly [Name in keyof Methods]: Methods[Name] extends (...args: infer Args) => infer Result
    ? (
        ...args: Args
      ) => [Result] extends [AsyncIterable<infer Value>]
        ? AsyncIterable<Reply<Value>>
        : AsyncIterable<Reply<Awaited<Result>>> & Promise<SuccessfulReply<Awaited<Result>>[]>
    : never
}

/**
 * Returns an object with the methods of a service. Each call goes to the least busy peer that
 * serves it, or waits for one. It fails with a CallError, a TimeoutError, or the reason of the
 * signal.
 * @throws UsageError if an option is wrong.
 */
export function use<Methods extends object>(
  lyre: Lyre,
  service: AnyService<Methods>,
  options: UseOptions = {},
): Remote<Methods> {
  checkNode(lyre, 'use()')
  checkObject('options', options)
  const hub = callerHubOf(lyre)
  refuseUnknownOptions('use()', options, USE_OPTIONS)
  const { peer, timeoutMs, findMs, signal } = options
  const uuid = typeof peer === 'object' ? peer?.uuid : undefined
  const name = typeof peer === 'string' ? peer : undefined
  if (peer !== undefined && !isUuid(uuid) && (name ?? '') === '') {
    throw new UsageError(`peer has to be a peer, its uuid or its name, not ${String(peer)}`)
  }
  checkPeerOption(options, service)

  const remote = createRemote(
    service,
    { timeoutMs, findMs, signal, uuid, name },
    (target, args, site) => startCall(hub, target, args, site),
  )
  hub.expect(service.name, timeoutMs ?? TIMEOUT_MS)
  return remote as Remote<Methods>
}

/** Like use(), but a method only has to start within `timeoutMs`, and may then run for any time. */
export function useWithStartTimeout(
  lyre: Lyre,
  service: AnyService,
  options: AllOptions & Pick<CallTarget, 'name'>,
): object {
  return createRemote(service, options, (target, args, site) =>
    startCall(callerHubOf(lyre), { ...target, limitsOnlyStart: true }, args, site),
  )
}

function startCall(hub: Hub, target: CallTarget, args: readonly unknown[], site: CallSite): Answer {
  const filler = new AnswerFiller()
  const call = new Call(hub, target, filler, site)
  filler.left = () => call.cancel()
  call.start(args)
  return filler.answer
}

/**
 * Like use(), but each call goes to all nodes that serve the service, also to those that this node
 * has not heard yet. The loop gets a reply from each of them, also if the call failed there; of a
 * stream it gets a reply for each value. A node that may serve it and cannot be reached gives a
 * reply with the error `unreachable`. If no node serves it within `findMs`, the loop throws.
 * Awaiting a call gives all replies, or rejects with a RepliesError if one of them is an error.
 */
export function all<Methods extends object>(
  lyre: Lyre,
  service: AnyService<Methods>,
  options: AllOptions = {},
): RemoteOfAll<Methods> {
  checkNode(lyre, 'all()')
  checkObject('options', options)
  const hub = callerHubOf(lyre)
  refuseUnknownOptions('all()', options, ALL_OPTIONS)
  const isPatient = options.findMs === undefined

  const remote = createRemote(
    service,
    options,
    (target, args, site) => new CallToAll(hub, { target, args, site, isPatient }).answer,
  )
  hub.expect(service.name, options.timeoutMs ?? TIMEOUT_MS)
  return remote as RemoteOfAll<Methods>
}

/**
 * The peers that serve something and have the right to, as far as this node knows now. It learns of
 * them a moment after it starts or first uses services. Use findServers() to wait for them.
 */
export function servers(lyre: Lyre): Server[] {
  checkNode(lyre, 'servers()')
  return listsOf(lyre).snapshot(serverList(lyre))
}

/**
 * Like servers(), but waits until all nodes have answered. The result names those that have not.
 * @throws as `lyre.synced()` does.
 */
export function findServers(lyre: Lyre, options: FindOptions = {}): Promise<Found<Server>> {
  checkNode(lyre, 'findServers()')
  return listsOf(lyre).find(serverList(lyre), options)
}

function serverList(lyre: Lyre): List<Server> {
  return {
    snapshotName: 'servers()',
    findName: 'findServers()',
    channel: CALLS_CHANNEL,
    read: () => callerHubOf(lyre).servers(),
    isFollowed: () => callerHubOf(lyre).isWatched,
  }
}

/** Calls back with servers() whenever a peer begins or ceases to serve something. */
export function watchServers(lyre: Lyre, callback: (servers: Server[]) => void): Subscription {
  checkNode(lyre, 'watchServers()')
  if (typeof callback !== 'function') throw new UsageError('watchServers() needs a function')
  const hub = callerHubOf(lyre)
  const scope = Scope.overRestarts(lyre)
  let isDue = false
  // Changes in the same turn of the event loop are coalesced into one callback.
  const notifySoon = () => {
    if (isDue) return
    isDue = true
    scope.defer(() => {
      isDue = false
      callback(hub.servers())
    })
  }
  scope.own(hub.watch(notifySoon))
  return subscription(() => scope.close())
}
