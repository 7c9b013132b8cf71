// Carries calls between a tab and its node. Both ends use this class, because a tab can call and serve.

import { type Answer, AnswerFiller } from '../../services/calls/answer.ts'
import { isStream } from '../../services/calls/runner.ts'
import { type ErrorData, errorFromData, errorToData, pack, unpack } from './data.ts'

/** How many values of a stream may be on their way. */
const WINDOW = 16

/** `call`, `taken` and `cancel` go to the end that runs a call. The other steps come back. */
export interface CallStep {
  readonly step: 'call' | 'taken' | 'cancel' | 'result' | 'stream' | 'value' | 'end' | 'error'
  readonly id: number
  readonly data: string
}

/** A call in either direction. */
export interface BridgedCall {
  readonly service: string
  readonly method: string
  readonly args: readonly unknown[]
  /** From a tab: the options of use() or all(). To a tab: `peer` is the caller. */
  readonly options: object
  readonly isForAll?: boolean
  readonly idempotent?: boolean | undefined
}

/** Options of a call that stay at the caller's end. */
export interface BridgeOptions {
  readonly signal?: AbortSignal | undefined
  /** Checks or converts the result, or each value of a stream. */
  readonly accept?: (value: unknown) => unknown
}

type RunCall = (call: BridgedCall, signal: AbortSignal) => unknown

/** One end of the bridge. */
export class CallBridge {
  readonly #send: (step: CallStep['step'], id: number, value?: unknown) => void
  readonly #run: RunCall
  readonly #outgoing = new Map<number, (step: CallStep) => void>()
  readonly #incoming = new Map<number, { cancel(): void; taken(): void }>()
  #count = 0

  /** @param run runs a call of the other end. */
  constructor(send: (step: CallStep) => void, run: RunCall) {
    this.#send = (step, id, value) => send({ step, id, data: pack(value) })
    this.#run = run
  }

  /** Calls the other end. @param prepare returns the call, or throws its error. */
  call(prepare: () => BridgedCall | Promise<BridgedCall>, options: BridgeOptions): Answer {
    const { signal, accept = (value) => value } = options
    const id = ++this.#count
    const filler = new AnswerFiller()
    const forget = (): boolean => {
      signal?.removeEventListener('abort', abort)
      return this.#outgoing.delete(id)
    }
    const fail = (error: unknown): void => {
      filler.left?.()
      filler.fail(error)
    }
    const abort = (): void => fail(signal?.reason)
    const begin = async (): Promise<void> => {
      const call = await prepare()
      signal?.throwIfAborted()
      if (this.#outgoing.has(id)) this.#send('call', id, call)
    }
    const take = async ({ step, data }: CallStep): Promise<void> => {
      const value = unpack(data)
      if (step === 'stream') filler.begin()
      else if (step === 'value') filler.push(await accept(value), () => this.#send('taken', id))
      else if (!forget()) return
      else if (step === 'result') filler.resolve(await accept(value))
      else if (step === 'end') filler.end()
      else filler.fail(errorFromData(value as ErrorData))
    }
    filler.left = () => forget() && this.#send('cancel', id)
    signal?.addEventListener('abort', abort)
    // Validators may be asynchronous, and no value may overtake another one.
    let last = begin().catch(fail)
    this.#outgoing.set(id, (step) => {
      last = last.then(() => take(step)).catch(fail)
    })
    return filler.answer
  }

  handleStep(message: CallStep): void {
    const { step, id } = message
    if (step === 'call') void this.#answer(message)
    else if (step === 'cancel' || step === 'taken') this.#incoming.get(id)?.[step]()
    else this.#outgoing.get(id)?.(message)
  }

  /** The other end is gone. Own calls fail with this error, and its calls are cancelled. */
  reset(error: Error): void {
    const data = pack(errorToData(error))
    for (const [id, take] of this.#outgoing) take({ step: 'error', id, data })
    for (const call of this.#incoming.values()) call.cancel()
  }

  async #answer({ id, data }: CallStep): Promise<void> {
    const controller = new AbortController()
    const { signal } = controller
    let credit = WINDOW
    let wake = (): void => {}
    const taken = (): void => {
      credit++
      wake()
    }
    const send = (step: CallStep['step'], value?: unknown): void => {
      if (!signal.aborted) this.#send(step, id, value)
    }
    signal.addEventListener('abort', () => this.#incoming.delete(id) && wake())
    this.#incoming.set(id, { cancel: () => controller.abort(), taken })
    try {
      const result = await this.#run(unpack(data) as BridgedCall, signal)
      if (!isStream(result)) return send('result', result)
      const values = result[Symbol.asyncIterator]()
      const leave = (): void => void values.return?.()?.catch(() => {})
      if (signal.aborted) return leave()
      signal.addEventListener('abort', leave)
      send('stream')
      while (!signal.aborted) {
        const { done, value } = await values.next()
        if (done) return send('end')
        send('value', value)
        if (--credit === 0)
          await new Promise<void>((resolve) => {
            wake = resolve
          })
      }
    } catch (error) {
      send('error', errorToData(error))
      controller.abort()
    } finally {
      if (!signal.aborted) this.#incoming.delete(id)
    }
  }
}
