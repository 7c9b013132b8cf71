// What a call of all() returns, for nodes and for tabs: replies to iterate over, or to await.

import { listNames, UsageError, withSite } from '../kit.ts'
import { collect, type Reply, type SettledReply } from './collect.ts'
import { CallError, type CallOrigin } from './errors.ts'
import type { CallTarget } from './remote-proxy.ts'

/** The reply of a server at which the call has succeeded. */
export type SuccessfulReply<Value> = Extract<SettledReply<Value>, { readonly error?: undefined }>

/**
 * An awaited call of all() has failed at a server, or has not reached one. `code` and `cause` come
 * from the first failure.
 */
export class RepliesError extends CallError {
  /** The replies of all servers, including those at which the call has succeeded. */
  readonly replies: readonly SettledReply<unknown>[]

  constructor(code: string, message: string, replies: readonly SettledReply<unknown>[]) {
    super(code, message)
    this.replies = replies
  }
}

type Successes = SuccessfulReply<unknown>[]

/** It is no real promise, because a call that is not awaited must not reject. */
export class Replies implements AsyncIterable<Reply<unknown>>, Promise<Successes> {
  readonly #source: AsyncIterable<Reply<unknown>>
  readonly #target: CallTarget
  readonly #site: CallOrigin['site']
  #result: Promise<Successes> | undefined
  #isStream = false

  constructor(source: AsyncIterable<Reply<unknown>>, target: CallTarget, site: CallOrigin['site']) {
    this.#source = source
    this.#target = target
    this.#site = site
  }

  get isStream(): boolean {
    return this.#isStream
  }

  /** A server answers with a stream, which may never end, so an `await` cannot wait for it. */
  handleStream(): void {
    this.#isStream = true
    if (this.#result !== undefined) this.#cancel()
  }

  [Symbol.asyncIterator](): AsyncIterator<Reply<unknown>> {
    return this.#result === undefined ? this.#source[Symbol.asyncIterator]() : replay(this.#result)
  }

  // biome-ignore lint/suspicious/noThenProperty: programs await the call.
  then<Done = Successes, Failed = never>(
    done?: ((replies: Successes) => Done | PromiseLike<Done>) | null,
    failed?: ((error: unknown) => Failed | PromiseLike<Failed>) | null,
  ): Promise<Done | Failed> {
    this.#result ??= this.#gather()
    return this.#result.then(done, failed)
  }

  catch<Failed = never>(
    failed?: ((error: unknown) => Failed | PromiseLike<Failed>) | null,
  ): Promise<Successes | Failed> {
    return this.then().catch(failed)
  }

  finally(act?: (() => void) | null): Promise<Successes> {
    return this.then().finally(act)
  }

  /** Also keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  get [Symbol.toStringTag](): string {
    return 'Replies'
  }

  #cancel(): void {
    void this.#source[Symbol.asyncIterator]().return?.()
  }

  async #gather(): Promise<Successes> {
    const { service, method, signal } = this.#target
    const what = `${service}.${method}`
    if (this.#isStream) this.#cancel()
    const replies = await collect(this.#source)
    if (this.#isStream) {
      const text = `${what} returns a stream, so all() cannot be awaited: read it with for await`
      throw withSite(new UsageError(text), this.#site)
    }

    const failures = replies.filter((reply) => 'error' in reply)
    const [first] = failures
    if (first === undefined) return replies as Successes
    if (signal?.aborted) throw signal.reason

    const { code = 'failed', message, reason = message }: Partial<CallError> = Object(first.error)
    const names = listNames(failures.map(({ peer }) => peer.name))
    const text = `${what} failed at ${failures.length} of ${replies.length} servers (${names}): ${reason}`
    const error = new RepliesError(code, text, replies)
    throw withSite(Object.assign(error, { service, method, cause: first.error }), this.#site)
  }
}

/** The replies of a call that has been awaited. */
async function* replay(result: Promise<Successes>): AsyncIterator<Reply<unknown>> {
  try {
    yield* (await result).map(({ peer, value }) => ({ peer, value }))
  } catch (error) {
    if (!(error instanceof RepliesError)) throw error
    yield* error.replies as readonly Reply<unknown>[]
  }
}
