// Carries calls between a tab and its node. Both ends use this class, because a tab can call and
// serve.

import { onAbort } from '../../src/base/abort-signals.ts'
import { type Answer, AnswerFiller } from '../../src/libraries/services/answer.ts'
import { CallError } from '../../src/libraries/services/errors.ts'
import { HandlerStream } from '../../src/libraries/services/handler-stream.ts'
import { isStream, leaveStream } from '../../src/libraries/services/handlers.ts'
import { type ErrorData, errorFromData, errorToData, pack, unpack } from './json-encoding.ts'

/** The flow-control window: how many values of a stream may be unacknowledged. */
const WINDOW = 16

/**
 * One message of a call. The caller sends `call`, `taken` and `cancel`, and the callee sends the
 * other steps.
 */
export interface CallStep {
  readonly step: 'call' | 'taken' | 'cancel' | 'result' | 'stream' | 'value' | 'end' | 'error'
  readonly id: number
  readonly data: string
  /**
   * Large binary parts of `data`, as base64. Only the server sends them, because they would exceed
   * the size limit of a tab's post.
   */
  readonly frames?: readonly string[]
}

/** A call in either direction. */
export interface BridgedCall {
  readonly service: string
  readonly method: string
  readonly args: readonly unknown[]
  /** From a tab: the options of use() or all(). To a tab: `peer` is the caller. */
  readonly options: object
  /** From a tab: the server's `clock.uptime()` at which the time of the call is up. */
  readonly timeoutAt?: number | undefined
  readonly isForAll?: boolean
  readonly idempotent?: boolean | undefined
}

/** Options of a call that stay at the caller's end. */
export interface BridgeOptions {
  readonly signal?: AbortSignal | undefined
  /** Checks or converts the result, or each value of a stream. */
  readonly accept?: (value: unknown, isStream: boolean) => unknown
  /** Completes the error with which the call fails. */
  readonly explain?: (error: unknown) => unknown
  /**
   * Starts a timer for the first answer of the other end.
   * @returns a function that stops it.
   */
  readonly startTimer?: (fail: (error: Error) => void) => () => void
}

/** What one end does with the calls of the other one. */
export interface BridgeHandlers {
  readonly send: (step: CallStep) => void
  /**
   * @param ended resolves when the result has settled and its stream has ended, also if the call
   *   was cancelled.
   */
  readonly run: (call: BridgedCall, signal: AbortSignal, ended: Promise<void>) => unknown
  /** Running a call or sending its result has failed. */
  readonly failed?: (error: unknown, call: BridgedCall) => void
}

/** One end of the bridge. */
export class CallBridge {
  readonly #handlers: BridgeHandlers
  readonly #outgoing = new Map<number, (step: CallStep) => void>()
  readonly #incoming = new Map<number, { cancel(): void; taken(): void }>()
  #count = 0

  constructor(handlers: BridgeHandlers) {
    this.#handlers = handlers
  }

  /**
   * Calls the other end.
   * @param prepare returns the call, or throws its error.
   */
  call(prepare: () => BridgedCall | Promise<BridgedCall>, options: BridgeOptions): Answer {
    const { signal, accept = (value) => value, explain = (error) => error } = options
    const id = ++this.#count
    const filler = new AnswerFiller()
    let untakenCount = 0

    const forget = (): boolean => {
      stopListening()
      stopTimer?.()
      return this.#outgoing.delete(id)
    }
    const fail = (error: unknown): void => {
      filler.left?.()
      filler.fail(signal?.aborted ? signal.reason : explain(error))
    }

    const begin = async (): Promise<void> => {
      const call = await prepare()
      signal?.throwIfAborted()
      // Without `isExact`, the other end may answer in plain JSON.
      if (this.#outgoing.has(id)) this.#send('call', id, { ...call, isExact: true })
    }

    const taken = (): void => {
      untakenCount--
      this.#send('taken', id)
    }

    const take = async ({ step, data, frames }: CallStep): Promise<void> => {
      const value = unpack(data, frames)
      if (step === 'stream') filler.begin()
      else if (step === 'value') filler.push(await accept(value, true), taken)
      else if (!this.#outgoing.delete(id)) return
      else {
        if (step === 'result') filler.resolve(await accept(value, false))
        else if (step === 'end') filler.end()
        else filler.fail(explain(errorFromData(value as ErrorData)))
        forget()
      }
    }

    filler.left = () => forget() && this.#send('cancel', id)
    const stopListening = onAbort(signal, () => fail(undefined))
    const stopTimer = options.startTimer?.(fail)

    // Validators may be asynchronous, and no value may overtake another one.
    let last = begin().catch(fail)
    this.#outgoing.set(id, (step) => {
      stopTimer?.()
      if (step.step === 'value' && ++untakenCount > WINDOW) {
        fail(new CallError('result', 'more values came than were asked for'))
      } else last = last.then(() => take(step)).catch(fail)
    })

    return filler.answer
  }

  /**
   * Handles a step from the other end.
   * @param handled called when the step is fully processed: for `call`, when the call has ended.
   */
  handleStep(message: CallStep, handled: () => void = () => {}): void {
    const { step, id } = message
    if (step === 'call' && !this.#incoming.has(id)) {
      void this.#answer(message).finally(handled)
      return
    }
    if (step === 'cancel' || step === 'taken') this.#incoming.get(id)?.[step]()
    else if (step !== 'call') this.#outgoing.get(id)?.(message)
    handled()
  }

  /** Ends the call that a step belongs to, at both ends, without reading the step. */
  refuse({ step, id }: CallStep, error: Error): void {
    const failure: CallStep = { step: 'error', id, data: pack(errorToData(error)) }
    if (step === 'call') this.#handlers.send(failure)
    else if (step !== 'cancel' && step !== 'taken') {
      this.#send('cancel', id)
      this.#outgoing.get(id)?.(failure)
    }
  }

  /** The other end is gone. Own calls fail with this error, and its calls are cancelled. */
  reset(error: Error): void {
    const data = pack(errorToData(error))
    for (const [id, take] of this.#outgoing) take({ step: 'error', id, data })
    for (const call of this.#incoming.values()) call.cancel()
  }

  async #answer({ id, data, frames }: CallStep): Promise<void> {
    const controller = new AbortController()
    const { signal } = controller

    let credit = WINDOW
    let wake = (): void => {}
    const taken = (): void => {
      credit = Math.min(credit + 1, WINDOW)
      wake()
    }

    let call: BridgedCall | undefined
    let left: Promise<void> | undefined
    let end = (_: Promise<void> | undefined): void => {}
    const ended = new Promise<void>((resolve) => {
      end = resolve
    })
    const send = (step: CallStep['step'], value?: unknown): void => {
      if (!signal.aborted) this.#send(step, id, value)
    }

    signal.addEventListener('abort', () => this.#incoming.delete(id) && wake())
    this.#incoming.set(id, { cancel: () => controller.abort(), taken })

    try {
      call = unpack(data, frames) as BridgedCall
      const result = await this.#handlers.run(call, signal, ended)
      if (!isStream(result)) return send('result', result)

      const values = new HandlerStream(result)
      const leave = (): void => {
        left = leaveStream(values)
      }
      if (signal.aborted) return leave()
      signal.addEventListener('abort', leave)

      send('stream')
      while (!signal.aborted) {
        const { done, value } = await values.next()
        if (done) return send('end')
        send('value', value)
        if (--credit === 0 && !signal.aborted)
          await new Promise<void>((resolve) => {
            wake = resolve
          })
      }
    } catch (error) {
      const isWanted = !signal.aborted
      send('error', errorToData(error))
      controller.abort()
      if (isWanted && call !== undefined) this.#handlers.failed?.(error, call)
    } finally {
      if (!signal.aborted) this.#incoming.delete(id)
      end(left)
    }
  }

  #send(step: CallStep['step'], id: number, value?: unknown): void {
    const frames: string[] = []
    const data = pack(value, frames)
    this.#handlers.send({ step, id, data, ...(frames.length > 0 && { frames }) })
  }
}
