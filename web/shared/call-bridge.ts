// Carries calls between a tab and its node. Both ends use this class, because a tab can call and
// serve.

import { onAbort } from '../../src/base/abort-signals.ts'
import { type Answer, AnswerFiller } from '../../src/libraries/services/answer.ts'
import { CallError } from '../../src/libraries/services/errors.ts'
import type { BridgeAnswers } from './bridge-answers.ts'
import { type BridgedCall, type CallStep, stepOf, WINDOW } from './call-steps.ts'
import { type ErrorData, errorFromData, ownErrorToData, pack, unpack } from './json-encoding.ts'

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

/** One end of the bridge. */
export class CallBridge {
  /** An end that only calls has none, so that a page which serves nothing leaves out their code. */
  answers: BridgeAnswers | undefined
  readonly #sendStep: (step: CallStep) => void
  readonly #outgoing = new Map<number, (step: CallStep) => void>()
  #count = 0

  constructor(send: (step: CallStep) => void) {
    this.#sendStep = send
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
    if (step === 'call' && this.answers) {
      this.answers.handleCall(message, handled)
      return
    }
    if (step === 'cancel' || step === 'taken') this.answers?.handleStep(step, id)
    else if (step !== 'call') this.#outgoing.get(id)?.(message)
    handled()
  }

  /** Ends the call that a step belongs to, at both ends, without reading the step. */
  refuse({ step, id }: CallStep, error: Error): void {
    const failure = stepOf('error', id, ownErrorToData(error))
    if (step === 'call') this.#sendStep(failure)
    else if (step !== 'cancel' && step !== 'taken') {
      this.#send('cancel', id)
      this.#outgoing.get(id)?.(failure)
    }
  }

  /** The other end is gone. Own calls fail with this error, and its calls are cancelled. */
  reset(error: Error): void {
    const data = pack(ownErrorToData(error))
    for (const [id, take] of this.#outgoing) take({ step: 'error', id, data })
    this.answers?.cancelAll()
  }

  #send(step: CallStep['step'], id: number, value?: unknown): void {
    this.#sendStep(stepOf(step, id, value))
  }
}
