// The calls of one control. Only one is open at a time, and only the latest input waits behind it.

import type { ControlValue } from '../../shared/controls.ts'
import type { CallReply, Invocation } from '../../shared/operations.ts'
import type { TabLine } from '../../shared/tab-protocol.ts'
import { absentOf, whyUnanswered } from '../operations/call-failures.ts'
import { redrawWhenOverdue, START_MS } from '../operations/start-deadline.ts'
import type { Report } from '../outcomes.ts'

type Target = Pick<Invocation, 'node' | 'service' | 'method' | 'startBy'>
type Arguments = readonly ControlValue[]

interface Input {
  readonly target: Target
  readonly args: Arguments
  /** For a drag, whose last position waits as long as this gives a new deadline. */
  readonly renew: (() => number | undefined) | undefined
}

/** Controls share the ids of a tab's calls with the Operate view, which counts from 1. */
let lastId = 2 ** 30

const DROPPED = 'Your last input was not sent, because the one before it had not finished.'

export class ControlCalls {
  /** The node that gets the calls, and the name on its card. */
  callee = { node: '', machine: '' }
  /** The id of the open call. */
  openId: number | undefined
  /** The input of the open call. */
  sent: Input | undefined
  #waiting: Input | undefined
  #dropTimer: ReturnType<typeof setTimeout> | undefined
  readonly #request: (command: TabLine) => Promise<CallReply>
  readonly #update: () => void
  readonly #setFailure: (failure: Report | undefined) => void

  constructor(
    request: (command: TabLine) => Promise<CallReply>,
    update: () => void,
    setFailure: (failure: Report | undefined) => void,
  ) {
    this.#request = request
    this.#update = update
    this.#setFailure = setFailure
  }

  /** Repeating the input of the open call, as a double tap does, makes no second call. */
  async send(target: Target, args: Arguments, renew?: Input['renew']): Promise<void> {
    this.#dropWaiting()
    this.#setFailure(undefined)
    if (this.sent === undefined || this.sent.args[0] !== args[0])
      this.#wait({ target, args, renew })
    this.#update()
    if (this.sent !== undefined) return

    while (this.#waiting !== undefined) {
      const next = this.#waiting
      const startBy = next.renew?.()
      this.sent = startBy === undefined ? next : { ...next, target: { ...next.target, startBy } }
      this.#dropWaiting()
      this.#setFailure(undefined)
      const stopTimer = redrawWhenOverdue(this.#update)
      await this.#call(this.sent).catch((error) => this.#fail(error))
      stopTimer()
    }
    this.sent = undefined
    this.openId = undefined
    this.#update()
  }

  /** Ends the open call, and drops the input that waits. */
  cancel(): void {
    if (this.openId === undefined) return
    this.#dropWaiting()
    // A server that has forgotten the tab has cancelled the call itself.
    this.#request({ cancelCall: this.openId }).catch(() => {})
  }

  #fail(error: Error & { readonly reason?: string }): void {
    const absent = absentOf(error, this.callee.node)
    // A control has only one argument.
    const reason = (error.reason ?? error.message).replaceAll('arguments[0]: ', '')
    const text = whyUnanswered(error, this.callee.machine) ?? `Failed: ${reason}`
    this.#setFailure({ text, hasFailed: true, absent })
    if (absent !== undefined) this.#dropWaiting()
  }

  #wait(input: Input): void {
    this.#waiting = input
    this.#dropTimer = setTimeout(() => {
      if (input.renew?.() !== undefined) return this.#wait(input)
      this.#dropWaiting()
      this.#setFailure({ text: DROPPED, hasFailed: true })
    }, START_MS)
  }

  #dropWaiting(): void {
    clearTimeout(this.#dropTimer)
    this.#waiting = undefined
  }

  async #call({ target, args: values }: Input): Promise<void> {
    const id = ++lastId
    this.openId = id
    const args = values.map((value) => JSON.stringify(value))
    let reply = await this.#request({ invoke: { ...target, id, args, isConfirmed: true } })
    // A method that streams its progress runs only while it is read.
    while (reply.step === 'value') reply = await this.#request({ nextOf: id })
  }
}
