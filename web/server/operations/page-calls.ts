// Makes the calls that a user begins in the Operate view.

import { BROWSER_HEADER, VISITOR_HEADER } from '../../../protocol/zre/zre.ts'
import { type Lyre, TimeoutError, UsageError } from '../../../src/index.ts'
import { useWithStartTimeout } from '../../../src/libraries/services/client.ts'
import { isStream, leaveStream } from '../../../src/libraries/services/handlers.ts'
import { CallError, defineService, methodOf } from '../../../src/libraries/services/index.ts'
import { type CallReply, type Invocation, UNANSWERED, UNSENT } from '../../shared/operations.ts'
import { objectionToCall } from '../tab-rights.ts'
import { readArguments, show } from './value-texts.ts'

const TAB_CALLS_MAX = 8
/** A new node has to meet its peers first, which would delay each step of a slider. */
const KEEP_CALLER_MS = 60_000

type Target = Omit<Invocation, 'args' | 'isConfirmed'>

interface OpenCall {
  readonly ending: AbortController
  /** Set while a stream waits until the tab asks for its next value. */
  values?: AsyncIterator<unknown> | undefined
}

/**
 * Provides a second node for the page's calls, which runs only while it is borrowed. It is needed
 * because the server's node cannot call itself, and because with a device key the page
 * must have only the rights of a tab.
 */
export class OwnCaller {
  readonly #lyre: Lyre
  #sibling: { readonly lyre: Lyre; readonly started: Promise<unknown> } | undefined
  #count = 0

  constructor(lyre: Lyre) {
    this.#lyre = lyre
  }

  /**
   * Returns the node to call from.
   * @param callee the uuid of the node to call, if the user chose one.
   * @param signal releases the node.
   */
  async borrow(callee: string | undefined, signal: AbortSignal): Promise<Lyre> {
    const isDevice = this.#lyre.device !== undefined
    if (!isDevice && callee !== this.#lyre.uuid) return this.#lyre
    if (this.#sibling === undefined) {
      const headers = { [BROWSER_HEADER]: this.#lyre.uuid, [VISITOR_HEADER]: 'yes' }
      // With a device key, use a full node, because a lightweight one would not meet the proxies of
      // a bridge in this process.
      const lightweight = !isDevice
      const lyre = this.#lyre.createSibling({ name: 'page', headers, lightweight, via: 'tab' })
      this.#sibling = { lyre, started: lyre.start() }
    }
    const { lyre, started } = this.#sibling
    this.#count++
    signal.addEventListener('abort', () => {
      if (--this.#count > 0) return
      this.#sibling = undefined
      void lyre.stop()
    })
    await started
    return lyre
  }
}

/** The open calls of one tab. Once started, they run until the user cancels or the tab ends. */
export class PageCalls {
  readonly #lyre: Lyre
  readonly #ownCaller: OwnCaller
  readonly #open = new Map<number, OpenCall>()
  #releaseCaller = (): void => {}

  constructor(lyre: Lyre, ownCaller: OwnCaller) {
    this.#lyre = lyre
    this.#ownCaller = ownCaller
  }

  /**
   * Starts a call.
   * @throws UsageError if the call could not be started; otherwise the error of the call.
   */
  async invoke(invocation: Invocation): Promise<CallReply> {
    const { args, doubts } = readArguments(invocation.args, this.#lyre.limits.jsonBytesMax)
    if (doubts.length > 0 && !invocation.isConfirmed) return { step: 'doubts', doubts }
    const call = this.#register(invocation.id)
    return this.#step(call, async () => {
      const result = await this.#call(invocation, args, call.ending.signal)
      if (isStream(result)) return pull(call, result[Symbol.asyncIterator]())
      return { step: 'result', value: result === undefined ? null : show(result) }
    })
  }

  /** Like invoke(), for a result that the server reads itself. */
  async ask(target: Target, args: readonly unknown[]): Promise<unknown> {
    const call = this.#register(target.id)
    try {
      return await this.#call(target, args, call.ending.signal)
    } catch (error) {
      throw forPage(error)
    } finally {
      end(call)
    }
  }

  /**
   * Pulls the next value of a stream.
   * @throws UsageError if no stream with this id is waiting; otherwise the error of the call.
   */
  async next(id: number): Promise<CallReply> {
    const call = this.#open.get(id)
    const values = call?.values
    if (call === undefined || values === undefined) throw new UsageError('no such stream is open')
    return this.#step(call, () => pull(call, values))
  }

  /** Cancels a call. Does nothing if it has already ended. */
  cancel(id: number): void {
    const call = this.#open.get(id)
    if (call !== undefined) end(call)
  }

  close(): void {
    for (const call of this.#open.values()) end(call)
    this.#releaseCaller()
  }

  #register(id: number): OpenCall {
    if (this.#open.has(id)) throw new UsageError('a call with this id is still open')
    if (this.#open.size >= TAB_CALLS_MAX) {
      throw new UsageError(`${TAB_CALLS_MAX} calls are open: cancel one of them`)
    }
    const call: OpenCall = { ending: new AbortController() }
    this.#open.set(id, call)
    call.ending.signal.addEventListener('abort', () => this.#open.delete(id))
    return call
  }

  async #call(
    { service, method, node, startBy = Number.POSITIVE_INFINITY }: Target,
    args: readonly unknown[],
    signal: AbortSignal,
  ): Promise<unknown> {
    // A refusal by the callee would be a problem of the network, which all pages show.
    const objection = objectionToCall(this.#lyre, `${service}.${method}`)
    if (objection !== undefined) throw new CallError('forbidden', objection)
    if (this.#lyre.device !== undefined) this.#keepCaller()
    const caller = await this.#ownCaller.borrow(node, signal)
    const timeoutMs = Math.floor(startBy - this.#lyre.clock.uptime())
    if (timeoutMs <= 0)
      throw new CallError('late', 'the call did not reach the server in time, and will not run')

    const options = { name: node, signal, timeoutMs }
    return methodOf(useWithStartTimeout(caller, defineService(service), options), method)(...args)
  }

  #keepCaller(): void {
    const kept = new AbortController()
    // The call reports a node that cannot start, and the next call has to try a new one.
    this.#ownCaller.borrow(undefined, kept.signal).catch(() => kept.abort())
    this.#releaseCaller()

    const cancelTimer = this.#lyre.clock.schedule(KEEP_CALLER_MS, () => kept.abort())
    this.#releaseCaller = () => {
      cancelTimer()
      kept.abort()
    }
  }

  async #step(call: OpenCall, act: () => Promise<CallReply>): Promise<CallReply> {
    let reply: CallReply | undefined
    try {
      reply = await act()
      return reply
    } catch (error) {
      throw forPage(error)
    } finally {
      if (reply?.step !== 'value') end(call)
    }
  }
}

/**
 * The texts for programs have a uuid and a list of nodes. The page knows the name of the machine.
 */
function forPage(error: unknown): unknown {
  if (error instanceof TimeoutError)
    return new CallError(UNANSWERED, 'the call did not reach the device in time, and will not run')
  // The error of a handler has a cause, and may have the code of a call that the handler has made.
  if (!(error instanceof CallError) || error.cause !== undefined) return error
  if (error.code === 'exit') return new CallError(UNANSWERED, error.reason)
  const isAbsent = error.code === 'unserved' && error.peer === undefined
  return isAbsent ? new CallError(UNSENT, error.reason) : error
}

async function pull(call: OpenCall, values: AsyncIterator<unknown>): Promise<CallReply> {
  call.values = undefined
  const { done, value } = await values.next()
  call.values = values
  return done ? { step: 'end' } : { step: 'value', value: show(value) }
}

function end({ ending, values }: OpenCall): void {
  if (values !== undefined) void leaveStream(values)
  ending.abort(new CallError(UNANSWERED, 'the call was cancelled'))
}
