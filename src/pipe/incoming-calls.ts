// The services that the program behind `lyre pipe` serves. It gets each call as an event, and
// answers it with a command. The format is documented in docs/reference/pipe.md.

import { type Lyre, UsageError } from '../index.ts'
import {
  ANY,
  BOOLEAN,
  COUNT,
  DURATION,
  type Field,
  field,
  isName,
  NAME,
  objectOf,
  type Shape,
  TEXT,
} from '../json-lines/command-schemas.ts'
import { bytesOfData, dataFromJson, valueToJson } from '../json-lines/data.ts'
import { identityOf, type JsonLine } from '../json-lines/event-lines.ts'
import { MemoryLimit, STALL_MS } from '../json-lines/memory-limit.ts'
import {
  type CallContext,
  CallError,
  callContext,
  defineService,
  type Serving,
  serve,
} from '../libraries/services/index.ts'
import { CancelledCalls, type SingleMethod } from './cancelled-calls.ts'
import { ARGUMENT_SCHEMAS, argumentsValidatorOf } from './given-schemas.ts'
import type { ProgramOutput } from './outgoing-calls.ts'
import { ServedCall } from './served-call.ts'

/**
 * If the call events that the program has not read exceed this size, callers get the error `busy`.
 */
const UNREAD_BYTES_MAX = 67_108_864
/** Memory limit for the stream values that callers have not yet pulled. */
const UNSENT_BYTES_MAX = 8_388_608
const METHODS_MAX = 1_024
/**
 * How long a cancelled call may block its method. A third of the default call timeout, so that the
 * next call has time left.
 */
const CANCEL_TIMEOUT_MS = 10_000

interface ServeFields {
  readonly serve: string
  readonly methods: readonly string[]
  readonly oneAtATime?: readonly string[]
  readonly cancelTimeoutMs?: number
  readonly arguments?: Readonly<Record<string, readonly JsonLine[]>>
}

/** A call on its way to the program. */
interface Request {
  readonly service: string
  readonly method: string
  readonly args: readonly unknown[]
  readonly context: CallContext
  readonly single: SingleMethod | undefined
}

interface AnswerFields {
  readonly answer: number
  readonly value?: unknown
  readonly error?: { readonly message: string; readonly code?: string }
  readonly done?: boolean
}

const METHODS = field(
  `an array of up to ${METHODS_MAX} names of methods`,
  (value) => Array.isArray(value) && value.length <= METHODS_MAX && value.every(isName),
)
const CODED_ERROR = objectOf({ needed: { message: TEXT }, optional: { code: NAME } })
const ERROR: Field = (value, key) =>
  typeof value === 'string' ? { message: value } : CODED_ERROR(value, key)

/** The commands of IncomingCalls. */
export const SERVER_COMMANDS: Readonly<Record<string, Shape>> = {
  serve: {
    needed: { serve: NAME, methods: METHODS },
    optional: { oneAtATime: METHODS, cancelTimeoutMs: DURATION, arguments: ARGUMENT_SCHEMAS },
  },
  withdraw: { needed: { withdraw: NAME } },
  answer: { needed: { answer: COUNT }, optional: { value: ANY, error: ERROR, done: BOOLEAN } },
}

/**
 * Passes calls to the program, and its answers back. Limits unread call events and unsent stream
 * values; the node limits open calls.
 */
export class IncomingCalls {
  readonly #lyre: Lyre
  readonly #output: ProgramOutput
  readonly #served = new Map<string, Serving>()
  readonly #open = new Map<number, ServedCall>()
  readonly #cancelled: CancelledCalls
  readonly #unread = new MemoryLimit(UNREAD_BYTES_MAX)
  readonly #unsent = new MemoryLimit(UNSENT_BYTES_MAX)
  #count = 0
  #handleEnd = (): void => {}

  constructor(lyre: Lyre, output: ProgramOutput) {
    this.#lyre = lyre
    this.#output = output
    this.#cancelled = new CancelledCalls(lyre)
  }

  /**
   * Starts serving a service.
   * @throws UsageError if the node already serves it.
   */
  serve(fields: JsonLine): void {
    const {
      serve: service,
      methods,
      oneAtATime = [],
      arguments: schemas = {},
      cancelTimeoutMs = CANCEL_TIMEOUT_MS,
    } = fields as unknown as ServeFields
    if (!oneAtATime.every((method) => methods.includes(method))) {
      throw new UsageError('"oneAtATime" has a name that is not in "methods"')
    }
    const options = new Map<string, object>(oneAtATime.map((name) => [name, { oneAtATime: true }]))
    for (const [method, list] of Object.entries(schemas)) {
      if (!methods.includes(method)) {
        throw new UsageError('"arguments" has a name that is not in "methods"')
      }
      options.set(method, { ...options.get(method), arguments: argumentsValidatorOf(list) })
    }

    const reserved = methods.find((method) => method in Object.prototype)
    if (reserved !== undefined) {
      throw new UsageError(
        `peers cannot call ${service}.${reserved}, because every JavaScript object has that name, so choose another`,
      )
    }

    const handlerOf = (method: string): ((...args: readonly unknown[]) => Promise<unknown>) => {
      const name = `${service}.${method}`
      const single = oneAtATime.includes(method) ? { name, cancelTimeoutMs } : undefined
      return (...args) => this.#handle({ service, method, args, context: callContext(), single })
    }
    const handlers = Object.fromEntries(methods.map((method) => [method, handlerOf(method)]))
    const definition = defineService<typeof handlers>(service, Object.fromEntries(options))
    const onError = (error: unknown): void => this.#report(error)
    this.#served.set(service, serve(this.#lyre, definition, handlers, { onError }))
  }

  /**
   * Reports an answer that cannot be sent. Other errors came from the program itself, so it already
   * knows them.
   */
  #report(error: unknown): void {
    if (!(error instanceof UsageError)) return
    const line = { event: 'error', time: Date.now(), message: error.message, code: error.code }
    this.#output.write(line, this.#output.replies)
  }

  /** Stops serving a service. Its open calls can still be answered. */
  withdraw(service: string): void {
    this.#served.get(service)?.stop()
    this.#served.delete(service)
  }

  /**
   * Forwards an answer to the caller, unless the call has ended.
   * @returns a promise if later commands have to wait.
   * @throws UsageError
   */
  answer(fields: JsonLine): Promise<undefined> | undefined {
    const { answer: id, value, error, done = true } = fields as unknown as AnswerFields
    if (id === 0 || id > this.#count) throw new UsageError(`no event "call" had the id ${id}`)
    this.#cancelled.handleAnswer(id, done || error !== undefined)
    const call = this.#open.get(id)
    if (call === undefined || call.isAnswered) return undefined
    const data = dataFromJson(value)
    if (error !== undefined) call.fail(new CallError(error.code ?? 'failed', error.message))
    else if (done && !call.isStream) call.resolve(data)
    else {
      call.openStream()
      if (value !== undefined) call.push(data, bytesOfData(data))
      if (done) call.endStream()
    }
    return this.#unsent.isFull ? this.#freeMemory() : undefined
  }

  /**
   * Fails a call whose answer was wrong, so that its caller does not wait.
   * @param isLast whether no more answers to it follow.
   */
  refuse(id: unknown, { message }: Error, isLast: boolean): void {
    this.#cancel(id as number, new CallError('result', `the answer was wrong: ${message}`))
    this.#cancelled.handleAnswer(id, isLast)
  }

  /**
   * Call it when the input has ended. Fails the unanswered calls, and resolves when callers have
   * read the remaining values or stall.
   */
  async close(): Promise<void> {
    for (const service of this.#served.keys()) this.withdraw(service)
    this.#cancelled.close()
    const error = new CallError('exit', 'the program ended before it answered')
    for (const call of this.#open.values()) call.fail(error)
    for (let before = -1; this.#open.size > 0 && this.#unsent.bytes !== before; ) {
      before = this.#unsent.bytes
      await new Promise<void>((resolve) => {
        const cancel = this.#lyre.clock.schedule(STALL_MS, resolve)
        this.#handleEnd = () => {
          if (this.#open.size > 0) return
          cancel()
          resolve()
        }
      })
    }
    if (this.#count === 0) return
    // Flush the answers: the node sends one a few microtasks after its handler returns, and only
    // when the caller's queue is short.
    do {
      await this.#lyre.drained()
      await new Promise<void>((resolve) => this.#lyre.clock.schedule(0, resolve))
    } while (this.#lyre.congested())
  }

  #handle(request: Request): Promise<unknown> {
    const { service, context, single } = request
    if (single === undefined || !this.#cancelled.blocks(single)) return this.#begin(request)
    return this.#cancelled.wait(single, context.signal).then(() => {
      context.signal.throwIfAborted()
      if (this.#served.has(service)) return this.#begin(request)
      throw new CallError('unserved', `${service} is not served any more`)
    })
  }

  #begin({ args, context, single, ...target }: Request): Promise<unknown> {
    if (this.#unread.isFull) throw new CallError('busy', 'the program does not read its calls')
    const { peer, signal } = context
    const id = ++this.#count
    const abort = (): void => this.#cancel(id, signal.reason)
    const call = new ServedCall(this.#unsent, {
      taken: () => this.#output.write({ reply: 'answer', id }, this.#output.replies),
      left: () => this.#cancel(id, undefined),
      interrupted: () => {
        this.#output.write({ event: 'cancel', time: Date.now(), id }, this.#unread)
        if (single !== undefined) this.#cancelled.add(id, single)
      },
      ended: () => {
        signal.removeEventListener('abort', abort)
        this.#open.delete(id)
        this.#handleEnd()
      },
    })
    this.#open.set(id, call)
    signal.addEventListener('abort', abort)
    const event = { event: 'call', time: Date.now(), id, ...identityOf(peer), ...target }
    this.#output.write({ ...event, args: valueToJson(args) }, this.#unread)
    return call.result
  }

  #cancel(id: number, error: unknown): void {
    this.#open.get(id)?.abort(error)
  }

  /**
   * Waits for callers to read their streams. If they stall, cancels the streams with the most
   * buffered data.
   */
  async #freeMemory(): Promise<undefined> {
    await this.#unsent.ready(this.#lyre.clock)
    while (this.#unsent.isFull) {
      const [id] = [...this.#open].reduce((one, other) =>
        other[1].unsentBytes > one[1].unsentBytes ? other : one,
      )
      this.#cancel(id, new CallError('busy', 'the values of this stream were taken too slowly'))
    }
  }
}
