// The calls that the program behind `lyre pipe` makes. Each ends with one reply that has
// `done: true`. The format is documented in docs/reference/pipe.md.

import { type Lyre, TimeoutError, UsageError } from '../index.ts'
import { type CallTarget, parseArguments, parseTarget } from '../json-lines/calls.ts'
import {
  BOOLEAN,
  DURATION,
  type Field,
  field,
  isName,
  NAME,
  type Shape,
  TEXT,
} from '../json-lines/command-schemas.ts'
import { bytesOfData, valueToJson } from '../json-lines/data.ts'
import type { JsonLine } from '../json-lines/event-lines.ts'
import { MemoryLimit } from '../json-lines/memory-limit.ts'
import { CallError, defineService, methodOf, use } from '../libraries/services/index.ts'

/** Memory limit for open calls, including their arguments. */
const OPEN_BYTES_MAX = 33_554_432
/** The approximate memory overhead of an open call, without its arguments. */
const CALL_COST_BYTES = 4_096
/** If the replies that the program has not read exceed this size, further results are dropped. */
const UNREAD_BYTES_MAX = 268_435_456

/** The output that the program reads. */
export interface ProgramOutput {
  /** The memory of the replies that the program has not read. Commands wait while it is full. */
  readonly replies: MemoryLimit
  /** @param limit is charged for the line until it is written. */
  write(line: JsonLine, limit: MemoryLimit): void
}

interface CallFields {
  readonly call: CallTarget
  readonly id?: CallId
  readonly args?: readonly unknown[]
  readonly peer?: string
  readonly timeoutMs?: number
  readonly idempotent?: boolean
}

type CallId = string | number

const isId = (value: unknown): value is CallId => typeof value === 'number' || isName(value)
const ID = field('a number or a short text', isId)
const TARGET: Field = (value, key) => parseTarget(TEXT(value, key) as string)

/** The commands of OutgoingCalls. */
export const CALLER_COMMANDS: Readonly<Record<string, Shape>> = {
  call: {
    needed: { call: TARGET },
    optional: {
      args: parseArguments,
      id: ID,
      peer: NAME,
      timeoutMs: DURATION,
      idempotent: BOOLEAN,
    },
  },
  cancel: { needed: { cancel: ID } },
}

/** Runs calls concurrently with the other commands. */
export class OutgoingCalls {
  readonly #lyre: Lyre
  readonly #output: ProgramOutput
  /** The open calls by id. A call without an id gets a symbol as its key. */
  readonly #open = new Map<CallId | symbol, AbortController>()
  readonly #memory = new MemoryLimit(OPEN_BYTES_MAX)
  /**
   * Counts open calls: this limit is full while any call is open, so ready() waits for all of them
   * to end.
   */
  readonly #busy = new MemoryLimit(1)
  /** Whether a call has timed out waiting for free memory. Further calls then do not wait. */
  #isStalled = false

  constructor(lyre: Lyre, output: ProgramOutput) {
    this.#lyre = lyre
    this.#output = output
  }

  /**
   * Begins a call.
   * @returns a promise if it has to wait for free memory.
   * @throws UsageError if its id is in use.
   */
  call(fields: JsonLine): Promise<undefined> | undefined {
    const call = fields as unknown as CallFields
    if (call.id !== undefined && this.#open.has(call.id)) {
      throw new UsageError('a call with this id is still open')
    }
    const ready = this.#isStalled ? undefined : this.#memory.ready(this.#lyre.clock)
    return ready === undefined ? this.#begin(call) : ready.then(() => this.#begin(call))
  }

  /** Cancels a call. Does nothing if it has already ended. */
  cancel(id: unknown): void {
    this.#open.get(id as CallId)?.abort(new CallError('cancelled', 'the call was cancelled'))
  }

  /** Ends a call whose command was wrong, so that the program does not wait for its id. */
  refuse(id: unknown, error: Error): void {
    if (!isId(id)) this.#fail(undefined, error)
    else if (!this.#open.has(id)) this.#fail(id, error)
  }

  /** Fails all calls. */
  stop(): void {
    const error = new CallError('stop', 'this node stopped before the call was answered')
    for (const controller of this.#open.values()) controller.abort(error)
  }

  /** Resolves when each call has its last reply. */
  async ended(): Promise<void> {
    await this.#busy.ready()
  }

  #begin({ call, args = [], id, peer, timeoutMs, idempotent }: CallFields): undefined {
    this.#isStalled = this.#memory.isFull
    if (this.#isStalled) {
      this.#fail(id, new CallError('busy', 'too many calls are open: wait for their replies'))
      return
    }

    const controller = new AbortController()
    const { signal } = controller
    const definition = defineService(call.service, { [call.method]: { idempotent } })
    const remote = use(this.#lyre, definition, {
      ...(peer !== undefined && { peer }),
      timeoutMs,
      signal,
    })
    const answer = methodOf(remote, call.method)(...args)

    const key = id ?? Symbol()
    const bytes = CALL_COST_BYTES + bytesOfData(args)
    this.#open.set(key, controller)
    this.#memory.take(bytes)
    this.#busy.take(1)

    void this.#follow(id, answer, signal)
      .catch((error: unknown) => ({ error: errorToJson(error) }))
      .then((last) => {
        this.#open.delete(key)
        this.#reply({ id, ...last, done: true })
        this.#memory.give(bytes)
        this.#busy.give(1)
      })
  }

  /**
   * Writes the values of a stream.
   * @returns the fields of the last reply.
   */
  async #follow(id: CallId | undefined, answer: unknown, signal: AbortSignal): Promise<JsonLine> {
    const result = await answer
    if (!isStream(result)) return { value: this.#admit(result) }
    const values = result[Symbol.asyncIterator]()
    try {
      while (await this.#writeNext(id, values, signal)) await this.#output.replies.ready()
    } finally {
      await values.return?.()
    }
    return {}
  }

  /**
   * Writes one value. It is a separate function, so that the value can be freed while the output is
   * full.
   * @returns false at the end.
   */
  async #writeNext(
    id: CallId | undefined,
    values: AsyncIterator<unknown>,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { done, value } = await values.next()
    if (done) return false
    // Values that had arrived before a cancellation are not wanted.
    signal.throwIfAborted()
    this.#reply({ id, value: this.#admit(value) ?? null, done: false })
    return true
  }

  /** Drops a result if too much output is unread, because there is no backpressure for results. */
  #admit(value: unknown): unknown {
    if (this.#output.replies.bytes <= UNREAD_BYTES_MAX) return valueToJson(value)
    throw new CallError('overrun', 'the call has run, but its result was dropped: read the output')
  }

  #fail(id: CallId | undefined, error: Error): void {
    this.#reply({ id, error: errorToJson(error), done: true })
  }

  #reply(fields: JsonLine): void {
    this.#output.write({ reply: 'call', ...fields }, this.#output.replies)
  }
}

function isStream(value: unknown): value is AsyncIterable<unknown> {
  return typeof value === 'object' && value !== null && Symbol.asyncIterator in value
}

function errorToJson(error: unknown): JsonLine {
  const { code = 'failed', message, reason = message } = error as CallError
  if (error instanceof TimeoutError) return { code: 'timeout', message, reason }
  return { code: error instanceof UsageError ? 'usage' : code, message, reason }
}
