// Runs the calls that the other end of a bridge makes, and sends their results.

import { HandlerStream } from '../../src/libraries/services/handler-stream.ts'
import { isStream, leaveStream } from '../../src/libraries/services/handlers.ts'
import { type BridgedCall, type CallStep, stepOf, WINDOW } from './call-steps.ts'
import { errorToData, unpack } from './json-encoding.ts'

/** What one end does with the calls of the other one. */
export interface AnswerHandlers {
  readonly send: (step: CallStep) => void
  /**
   * @param ended resolves when the result has settled and its stream has ended, also if the call
   *   was cancelled.
   */
  readonly run: (call: BridgedCall, signal: AbortSignal, ended: Promise<void>) => unknown
  /** Running a call or sending its result has failed. */
  readonly failed?: (error: unknown, call: BridgedCall) => void
}

export class BridgeAnswers {
  readonly #handlers: AnswerHandlers
  readonly #incoming = new Map<number, { cancel(): void; taken(): void }>()

  constructor(handlers: AnswerHandlers) {
    this.#handlers = handlers
  }

  /** @param handled called when the call has ended. */
  handleCall(message: CallStep, handled: () => void): void {
    if (this.#incoming.has(message.id)) handled()
    else void this.#answer(message).finally(handled)
  }

  handleStep(step: 'cancel' | 'taken', id: number): void {
    this.#incoming.get(id)?.[step]()
  }

  cancelAll(): void {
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
      if (!signal.aborted) this.#handlers.send(stepOf(step, id, value))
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
}
