// The calls of this tab, and the progress of each.

import type { Field } from '../../../protocol/descriptions/fields.ts'
import type { CallError } from '../../../src/libraries/services/errors.ts'
import type { CallReply, Invocation, ShownValue } from '../../shared/operations.ts'
import { withLabels } from '../fields/field-texts.ts'
import type { PageState } from '../page-state.ts'
import { whyUnanswered } from './call-failures.ts'
import type { CallForm, CallRequest } from './call-form.ts'
import { redrawWhenOverdue, startDeadline } from './start-deadline.ts'

const ENDED_MAX = 5
const VALUES_MAX = 50
/** The same call within this time is a double tap. */
const DOUBLE_TAP_MS = 700

export interface LoggedCall {
  readonly id: number
  readonly request: CallRequest
  readonly shownArgs: readonly string[]
  /** The name of the called node. Undefined if any node may take the call. */
  readonly nodeName: string | undefined
  /** The wall-clock time at which the call was made. */
  readonly at: number
  readonly startBy: number
  /**
   * `lost`: the server has forgotten the tab. `ended`: the call returned a stream, which has
   * finished.
   */
  state: 'waiting' | 'streaming' | 'done' | 'ended' | 'failed' | 'cancelled' | 'lost'
  /** The call's result or streamed values, newest first. */
  values: readonly ShownValue[]
  valueCount: number
  error?: string
}

export function isOpen({ state }: LoggedCall): boolean {
  return state === 'waiting' || state === 'streaming'
}

export class CallLog {
  /** The logged calls, newest first. */
  calls: readonly LoggedCall[] = []
  readonly #pageState: PageState
  readonly #update: () => void
  #count = 0
  /**
   * The last request as JSON, when it was sent, and any warnings about its arguments that made the
   * server hold it back.
   */
  #last = { json: '', at: 0, doubts: [] as readonly string[] }

  constructor(pageState: PageState, update: () => void) {
    this.#pageState = pageState
    this.#update = update
  }

  /** Whether this call has just been made, or is still open. */
  isBusyWith(request: CallRequest): boolean {
    const json = JSON.stringify(request)
    if (json === this.#last.json && performance.now() - this.#last.at < DOUBLE_TAP_MS) return true
    return this.calls.some((call) => isOpen(call) && JSON.stringify(call.request) === json)
  }

  /**
   * The warnings about its arguments that made the server hold this call back. Repeating the call
   * confirms it.
   */
  doubtsAbout(request: CallRequest): readonly string[] {
    return JSON.stringify(request) === this.#last.json ? this.#last.doubts : []
  }

  async call({ request, shownArgs, node, described }: CallForm): Promise<void> {
    if (this.isBusyWith(request)) return
    const id = ++this.#count
    const startBy = startDeadline(this.#pageState)
    const isConfirmed = this.doubtsAbout(request).length > 0
    const invoke: Invocation = { ...request, id, isConfirmed, startBy }
    const last = { json: JSON.stringify(request), at: performance.now(), doubts: [] }
    const call: LoggedCall = {
      id,
      request,
      shownArgs,
      nodeName: node?.name,
      at: Date.now(),
      startBy,
      state: 'waiting',
      values: [],
      valueCount: 0,
    }
    const forgotten = this.calls.filter((each) => !isOpen(each)).slice(ENDED_MAX - 1)
    this.calls = [call, ...this.calls.filter((each) => !forgotten.includes(each))]
    this.#last = last
    this.#update()

    const stopTimer = redrawWhenOverdue(this.#update)
    try {
      const reply = await this.#pageState.request<CallReply>({ invoke })
      if (reply.step === 'doubts') {
        Object.assign(last, { doubts: reply.doubts })
        this.calls = this.calls.filter((each) => each !== call)
      } else await this.#follow(call, reply)
    } catch (error) {
      if (isOpen(call))
        Object.assign(call, failureOf(error as Error, call, described?.fields ?? []))
    }
    stopTimer()
    this.#update()
  }

  cancel(call: LoggedCall): void {
    call.state = call.state === 'streaming' ? 'ended' : 'cancelled'
    // A server that has forgotten the tab has cancelled the call itself.
    this.#pageState.request({ cancelCall: call.id }).catch(() => {})
    this.#update()
  }

  async #follow(call: LoggedCall, first: CallReply): Promise<void> {
    for (let reply = first; call.state !== 'ended'; ) {
      if ('value' in reply && reply.value !== null) {
        call.values = [reply.value, ...call.values].slice(0, VALUES_MAX)
        call.valueCount++
      }
      // A result that raced with a cancellation is still shown, because the method did run.
      if (reply.step === 'value' && isOpen(call)) call.state = 'streaming'
      else {
        call.state = reply.step === 'result' ? 'done' : 'ended'
        return
      }
      this.#update()
      // Backpressure: takes one value per animation frame, and none while the tab is hidden.
      await new Promise(requestAnimationFrame)
      reply = await this.#pageState.request<CallReply>({ nextOf: call.id })
    }
  }
}

/** Reads names and not classes, because the errors come from another script. */
function failureOf(
  error: Error,
  { nodeName }: LoggedCall,
  fields: readonly Field[],
): Pick<LoggedCall, 'state' | 'error'> {
  if (error.name === 'NetworkError') return { state: 'lost' }
  const absence = whyUnanswered(error, nodeName ?? 'The node')
  if (absence !== undefined) return { state: 'failed', error: absence }
  if (error.name !== 'CallError') return { state: 'failed', error: error.message }
  const { code } = error as CallError
  const reason = fields.reduce(
    (text, field, index) => withLabels(text, `arguments[${index}]`, field, `Argument ${index + 1}`),
    (error as CallError).reason,
  )
  return { state: 'failed', error: code === 'failed' ? reason : `${reason} (${code})` }
}
