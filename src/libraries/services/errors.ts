// The errors of calls.

import { isObject } from '../../../protocol/base/plain-data.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { CallFailure, CallRequest } from '../../../protocol/services/caller.ts'
import { showExactData } from '../../../protocol/services/exact-shouts.ts'
import {
  type CallSite,
  Credentials,
  describeAbsence,
  LyreError,
  rereadOwnSecrets,
  TimeoutError,
  withoutKnownSecrets,
  withSite,
} from '../kit.ts'
import { cleanText, cleanThrown, encodeThrown, withCause } from './thrown-errors.ts'
import { type CallerKnowledge, whyUnserved } from './unserved-causes.ts'

/**
 * A call failed. If the handler threw an error, `code` is the code of that error; without a code,
 * it is `failed`, and `cause` is a copy of what was thrown. Other codes: `unserved`: no peer serves
 * it. `unreachable`, only from all(): a node that may serve it did not answer. `exit`: the peer
 * exited, and may have run it or not.
 * `stop`: this node stopped.
 * `lost`: it ran, but its answer was lost. `busy`: the peer has too many calls. `method`: the peer
 * has no such method. `arguments`, `result`: a validator refused them, they cannot travel, or they
 * exceed a limit. `forbidden`: the list of devices lacks a rule.
 */
export class CallError extends LyreError {
  override readonly name = 'CallError'
  readonly code: string
  /**
   * The message without the name of the call. If the handler threw an error, it is the message of
   * that error.
   */
  readonly reason: string
  /** The name of the service. */
  readonly service: string | undefined
  /** The name of the method. */
  readonly method: string | undefined
  /** The peer that the call was sent to. */
  readonly peer: Peer | undefined
  /** Set if a peer has refused the call. The error of a handler may have the same `code`. */
  declare readonly isRefusal?: true

  constructor(code: string, message: string, peer?: Peer) {
    super(message)
    this.code = code
    this.reason = typeof message === 'string' ? withoutKnownSecrets(message) : message
    this.peer = peer
  }
}

/** The call that has failed, and where the program made it. */
export interface CallOrigin {
  readonly request: Pick<CallRequest, 'service' | 'method'>
  readonly peer: Peer | undefined
  readonly site: CallSite
}

/**
 * Adds the service, method and peer to a Lyre error: as fields, in its stack, and in its message
 * unless that already names them.
 */
export function withOrigin(error: Error, { request, peer, site }: CallOrigin): Error {
  const { service, method } = request
  const what = `${service}.${method}`
  const where = peer === undefined ? '' : ` at ${peer.name}`
  const isNamed = error.message.includes(what) && error.message.includes(peer?.name ?? '')
  const message = isNamed ? error.message : `${what} failed${where}: ${error.message}`
  return withSite(Object.assign(error, { service, method, peer, message }), site)
}

/** What the node knows when a call fails. */
interface Circumstances {
  readonly hub: CallerKnowledge
  readonly peer: Peer | undefined
  /** Why a peer that announces the service may not serve it. */
  readonly refusal?: string | undefined
}

/** Creates the error for an application. */
export function errorOf(
  failure: CallFailure,
  { service, method, timeoutMs, uuid, name: meant = uuid }: CallRequest,
  { hub, peer, refusal }: Circumstances,
): Error {
  const what = `${service}.${method}`
  const name = peer?.name ?? 'a peer that has exited'

  switch (failure.type) {
    case 'unserved': {
      if (peer === undefined && meant !== undefined) {
        return new CallError(
          'unserved',
          `${what} cannot be called: ${describeAbsence(hub.lyre.peers(), meant)}`,
        )
      }
      const text = peer === undefined ? `no peer serves ${what}` : `${name} does not serve ${what}`
      const why = peer === undefined ? whyUnserved({ service, method }, hub) : undefined
      const hint = why === undefined ? '' : `; ${why}`
      const cause = refusal === undefined ? hint : ` with the right to do so: ${refusal}`
      const error = new CallError('unserved', text + cause)
      return peer === undefined ? error : asRefusal(error)
    }

    case 'timeout':
      return new TimeoutError(
        failure.uuid === undefined
          ? `no peer had room for ${what} within ${timeoutMs} ms`
          : `${name} did not answer ${what} within ${timeoutMs} ms`,
      )
    case 'exit':
      return new CallError('exit', `${name} exited before it answered ${what}`, peer)
    case 'stop':
      return new CallError('stop', `this node stopped before ${what} was answered`)
    case 'refusal':
      return asRefusal(new CallError(failure.code, `${name} ${failure.text}`, peer))
    case 'error':
      return withCause(new CallError(failure.code, failure.text, peer), failure.thrown)
  }
}

function asRefusal(error: CallError): CallError {
  return Object.assign(error, { isRefusal: true })
}

/** A service has no handler for a method. */
export function noMethod(service: string, method: string): CallError {
  return new CallError('method', `${service} has no method ${method}`)
}

/**
 * The warning text for a `oneAtATime` method that an abandoned call blocks.
 * @param what such as `motor.move`.
 */
export function whyBlocked(what: string, callerName: string): string {
  const problem = `${what} takes one call at a time, and later calls wait for a call of ${callerName} that no caller waits for any more`
  return `${problem}. Let its handler end when the signal of its call is aborted`
}

/** Like whyBlocked(), for a stream that waits for its caller. */
export function whyUnread(what: string, callerName: string): string {
  const problem = `${what} takes one call at a time, and later calls wait for a stream that ${callerName} does not read, or reads slowly`
  return `${problem}. Let ${callerName} read it to its end, or cancel it`
}

/** A validator has not ended in time. */
export function slowValidator(
  part: 'arguments' | 'result',
  { service, method, timeoutMs }: CallRequest,
): TimeoutError {
  const what = `the validator for the ${part} of ${service}.${method}`
  return new TimeoutError(`${what} did not end within ${timeoutMs} ms`)
}

/** Why arguments or a result were not sent: "the result of lamp.set cannot be sent: ...". */
export function whyNotSent(
  part: 'arguments' | 'result',
  { service, method }: CallOrigin['request'],
  error: unknown,
): string {
  return `the ${part} of ${service}.${method} cannot be sent: ${describeError(error).text}`
}

/** Ends the message about refused arguments, if the program has passed a signal among them. */
export function adviceOnSignal(args: readonly unknown[]): string {
  const isSignal = (value: unknown): boolean => value instanceof AbortSignal
  const hasSignal = args.some((argument) => isSignal(argument) || isSignal(Object(argument).signal))
  return hasSignal
    ? '. To cancel a call, pass its signal to use(): use(lyre, service, { signal })'
    : ''
}

/** The code and text of a handler's error, which are sent to the caller. The stack is not sent. */
export function describeError(
  error: unknown,
  credentials = new Credentials(),
): { readonly code: string; readonly text: string } {
  rereadOwnSecrets()
  try {
    const { code, message }: Partial<CallError> = Object(error)
    return {
      code: withoutKnownSecrets(String(isObject(code) ? 'failed' : (code ?? 'failed')), 'code'),
      text:
        typeof message === 'string' ? cleanText(message, credentials) : textOf(error, credentials),
    }
  } catch {
    return { code: 'failed', text: 'the handler threw something that has no text' }
  }
}

function textOf(thrown: unknown, credentials: Credentials): string {
  const hasOwnText =
    typeof Object(thrown).toString === 'function' && !String(thrown).includes('[object ')
  return hasOwnText
    ? cleanText(String(thrown), credentials)
    : showExactData(cleanThrown(thrown, credentials) ?? {})
}

/** What the caller gets as `cause`. The node of a tab passes on what the tab has thrown. */
export function thrownOf(error: unknown, credentials: Credentials): string | undefined {
  const isPassedOn = error instanceof CallError && error.service === undefined
  return encodeThrown(isPassedOn ? error.cause : error, credentials)
}
