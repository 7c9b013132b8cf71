// One call to all nodes that serve a service.
// Spec: calls.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { Synced } from '../../../protocol/peers/sync/member-sync.ts'
import { copyCallValue } from '../../../protocol/services/calls.ts'
import { beginAttempt, type CallSite, Scope } from '../kit.ts'
import { Call } from './call.ts'
import type { Hub } from './call-hub.ts'
import type { Reply } from './collect.ts'
import { CallError, errorOf, withOrigin } from './errors.ts'
import type { OpenCallToAll } from './last-calls.ts'
import type { CallTarget } from './remote-proxy.ts'
import { Replies } from './replies.ts'
import { ValueStream } from './value-stream.ts'

/** Calls the known servers at once, and the others as they announce themselves. */
export class CallToAll implements OpenCallToAll {
  readonly replies = new ValueStream<Reply<unknown>>(() => this.#cancel())
  /** What the program gets. */
  readonly answer: Replies
  readonly #hub: Hub
  #target: CallTarget
  #args: readonly unknown[]
  readonly #site: CallSite
  readonly #calls = new Set<Call>()
  readonly #called = new Map<Uuid, { readonly name: string; readonly call: Call }>()
  /** Set while more servers may turn up. */
  #search: Scope | undefined
  /** Whether to wait beyond `findMs` for a first server, until all nodes have answered. */
  readonly #isPatient: boolean
  /** The running wait for all nodes. */
  #syncWait: Promise<void> | undefined
  /** Set if the wait for all nodes has ended without finding a server. */
  #emptyResult: Synced | undefined

  constructor(
    hub: Hub,
    call: {
      readonly target: CallTarget
      readonly args: readonly unknown[]
      readonly site: CallSite
      readonly isPatient: boolean
    },
  ) {
    const { target, args, site, isPatient } = call
    this.#isPatient = isPatient
    this.#hub = hub
    this.#target = target
    this.#args = args
    this.#site = site
    this.answer = new Replies(this.replies, target, site)
    hub.lastCalls.toAll.add(this)
    const { service } = target
    if (hub.discoveryWait.isCurrent(service) && hub.serversOf(service).length > 0) this.#callNew()
    else this.#beginSearch()
  }

  get request(): CallTarget {
    return this.#target
  }

  get site(): CallSite {
    return this.#site
  }

  get isAttended(): boolean {
    return this.replies.isRead || this.#target.signal?.aborted === true
  }

  get hasServer(): boolean {
    return this.#called.size > 0
  }

  unreached(missing: Synced['missing']): string[] {
    const isMissing = (uuid: Uuid): boolean => missing.some((peer) => peer.uuid === uuid)
    const called = [...this.#called]
      .filter(([uuid, { call }]) => !call.isAnswered && (!call.isSent || isMissing(uuid)))
      .map(([, server]) => server)
    return [...called, ...missing.filter((peer) => this.#mayServe(peer))].map(({ name }) => name)
  }

  /** Whether a node that has not been called may be a server. */
  #mayServe({ uuid }: Peer): boolean {
    return !this.#called.has(uuid) && !this.#hub.discoveryWait.hasHeard(uuid, this.#target.service)
  }

  #beginSearch(): void {
    const { lyre } = this.#hub
    const { findMs, timeoutMs, signal } = this.#target
    const scope = Scope.overRestarts(lyre, signal)
    this.#search = scope
    scope.own(() => {
      this.#search = undefined
      this.#forgetIfDelivered()
      // Report the abort only if no call is running, because each running call reports it itself.
      if (signal?.aborted && this.#calls.size === 0) this.replies.fail(signal.reason)
    })
    if (scope.isClosed) return
    const endAt = lyre.clock.now() + timeoutMs
    scope.own(this.#hub.watch(() => this.#callAndSync(endAt - lyre.clock.now())))
    scope.after(Math.min(findMs, timeoutMs), () => {
      const serverSync = this.#isPatient ? this.#syncWait : undefined
      if (serverSync === undefined) this.#failUnlessCalled('unserved')
      else void serverSync.then(() => this.#failUnlessCalled('unserved'))
    })
    scope.on(lyre, 'stop', () => this.#failUnlessCalled('stop'))
    this.#callAndSync(timeoutMs)
    this.#args = copyOf(this.#args)
  }

  /**
   * If the first server appears after the wait for all nodes, wait again, because servers that
   * start together announce together.
   */
  #callAndSync(leftMs: number): void {
    const hasServer = this.#called.size > 0 || this.#hub.serversOf(this.#target.service).length > 0
    if (!hasServer && this.#emptyResult !== undefined) return
    const end = (synced: Synced): void => {
      this.#syncWait = undefined
      if (this.#called.size > 0) this.#endSearch(synced)
      else this.#emptyResult = synced
    }
    this.#syncWait ??= this.#hub.discoveryWait.take(this.#target, Math.max(0, leftMs)).then(
      end,
      // The wait rejects if the node stops. Just end the search, because each running call reports
      // the stop itself.
      () => end({ isComplete: true, missing: [] }),
    )
    this.#callNew()
  }

  #callNew(): void {
    const hub = this.#hub
    const peers = hub
      .serversOf(this.#target.service)
      .flatMap((uuid) => (this.#called.has(uuid) ? [] : (hub.peer(uuid) ?? [])))
    // Called for its side effect: it warns of a server that is left out for lack of a right.
    if (peers.length > 0) hub.rights.refusalOfServers(this.#target)
    for (const call of peers.map((peer) => this.#createCall(peer))) call.start(this.#args)
  }

  #createCall(peer: Peer): Call {
    const { replies } = this
    const end = (): void => {
      this.#calls.delete(call)
      this.#endIfDone()
    }
    const reply = (answer: { readonly value: unknown } | { readonly error: Error }): void => {
      replies.push({ peer, ...answer })
      end()
    }

    const call = new Call(
      this.#hub,
      { ...this.#target, uuid: peer.uuid },
      {
        begin: () => {
          this.#forgetIfDelivered()
          this.answer.handleStream()
        },
        offer: (wanted) => replies.offer(wanted),
        push: (value, taken) => replies.push({ peer, value }, taken),
        end,
        resolve: (value) => reply({ value }),
        fail: (error) => reply({ error: error as Error }),
        takeBack: (args, leftMs) => {
          this.#args = args
          this.#target = { ...this.#target, timeoutMs: Math.ceil(leftMs) }
          // The hub still lists the server, until it has handled the exit.
          this.#hub.lyre.clock.defer(() => this.#callAgain(call, peer))
        },
      },
      this.#site,
    )

    this.#calls.add(call)
    this.#called.set(peer.uuid, { name: peer.name, call })
    return call
  }

  /** Looks for servers as if the call had just been made, in place of one that has exited. */
  #callAgain(call: Call, { uuid }: Peer): void {
    if (!this.#hub.lastCalls.toAll.has(this)) return
    this.#called.delete(uuid)
    this.#calls.delete(call)
    if (this.#hub.lyre.state === 'stopped') this.replies.fail(this.#errorOf('stop'))
    else {
      this.#search?.close()
      this.#hub.lastCalls.toAll.add(this)
      this.#emptyResult = undefined
      this.#beginSearch()
    }
  }

  #endSearch(synced: Synced): void {
    if (this.#search === undefined) return
    this.#reportMissing(synced)
    this.#search.close()
    this.#endIfDone()
  }

  #reportMissing({ isComplete, missing }: Synced): void {
    const { discoveryWait } = this.#hub
    const request = this.#target
    for (const peer of missing) {
      if (!this.#mayServe(peer)) continue
      const error = new CallError(
        'unreachable',
        `${peer.name} did not answer, and may serve it`,
        peer,
      )
      this.replies.push({ peer, error: withOrigin(error, { request, peer, site: this.#site }) })
    }
    if (!isComplete && missing.length === 0) discoveryWait.warnOfUnfinishedSearch(request.service)
  }

  /** A stream that no loop reads never ends, and must not stay in the node's memory. */
  #forgetIfDelivered(): void {
    if (this.#search !== undefined) return
    for (const { isAnswered } of this.#calls) if (!isAnswered) return
    this.#hub.lastCalls.toAll.delete(this)
  }

  #endIfDone(): void {
    this.#forgetIfDelivered()
    if (this.#calls.size === 0 && this.#search === undefined) this.replies.end()
  }

  #failUnlessCalled(type: 'unserved' | 'stop'): void {
    if (this.#called.size > 0 || this.#search === undefined) return
    if (type === 'unserved' && this.#emptyResult?.missing.length)
      this.#reportMissing(this.#emptyResult)
    this.#search?.close()
    this.replies.fail(this.#errorOf(type))
  }

  /** Also counts the failure. */
  #errorOf(type: 'unserved' | 'stop'): Error {
    const request = this.#target
    this.#hub.meter.count('out', request, type)
    const error = errorOf({ type }, request, {
      hub: this.#hub,
      peer: undefined,
      refusal: this.#hub.rights.refusalOfServers(request),
    })
    withOrigin(error, { request, peer: undefined, site: this.#site })
    beginAttempt(this.#site, request)?.fail(error)
    return error
  }

  #cancel(): void {
    this.#hub.lastCalls.toAll.delete(this)
    this.#search?.close()
    for (const call of this.#calls) call.cancel()
  }
}

/** A server that is found later gets the arguments as they were at the call. */
function copyOf(args: readonly unknown[]): readonly unknown[] {
  try {
    return copyCallValue(args) as readonly unknown[]
  } catch {
    // The call to each server reports what cannot be sent.
    return args
  }
}
