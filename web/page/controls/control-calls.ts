// The calls of one control. Only one is open at a time, and only the latest input waits behind it.

import type { ControlValue } from '../../shared/controls.ts'
import type { CallReply, Invocation } from '../../shared/operations.ts'
import type { TabLine } from '../../shared/tab-protocol.ts'
import { whyUnanswered } from '../operations/call-failures.ts'
import { redrawWhenOverdue, START_MS } from '../operations/start-deadline.ts'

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

/** A value that is set this close to the end of a call may come from the call itself. */
const OWN_CHANGE_MS = 250
/** Time to read that a machine did not answer, even if it is back at once. */
const READING_MS = 10_000

export class ControlCalls {
  /** The name of the machine that gets the calls. */
  machine = ''
  /** Why the latest call has failed. */
  failure: string | undefined
  /** The id of the open call. */
  openId: number | undefined
  /** The input of the open call. */
  sent: Input | undefined
  #waiting: Input | undefined
  /** When the last call ended, on the clock of `performance.now()`. */
  #endedAt = 0
  /** The text of the control's value. */
  #value: string | undefined
  /**
   * Set if the failure is that the machine did not answer. `shownAt` is when it was first drawn.
   */
  #absence: { shownAt?: number } | undefined
  #dropTimer: ReturnType<typeof setTimeout> | undefined
  readonly #request: (command: TabLine) => Promise<CallReply>
  readonly #update: () => void

  constructor(request: (command: TabLine) => Promise<CallReply>, update: () => void) {
    this.#request = request
    this.#update = update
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
    this.#endedAt = performance.now()
    this.#update()
  }

  /** A failure is outdated once the value has changed after it. */
  handleValue(text: string, ageMs: number): void {
    const isLater = performance.now() - ageMs > this.#endedAt + OWN_CHANGE_MS
    if (text !== this.#value && isLater && this.sent === undefined) this.#setFailure(undefined)
    this.#value = text
  }

  /** Call this for each drawing. A missing answer is outdated once the machine is back. */
  handlePresence(isHere: boolean, now: number): void {
    if (this.#absence === undefined) return
    this.#absence.shownAt ??= now
    if (isHere && now - this.#absence.shownAt >= READING_MS) this.#setFailure(undefined)
  }

  /** Ends the open call, and drops the input that waits. */
  cancel(): void {
    if (this.openId === undefined) return
    this.#dropWaiting()
    // A server that has forgotten the tab has cancelled the call itself.
    this.#request({ cancelCall: this.openId }).catch(() => {})
  }

  #fail(error: Error & { readonly reason?: string }): void {
    const absence = whyUnanswered(error, this.machine)
    // A control has only one argument.
    const reason = (error.reason ?? error.message).replaceAll('arguments[0]: ', '')
    this.#setFailure(absence ?? `Failed: ${reason}`)
    if (absence === undefined) return
    this.#absence = {}
    this.#dropWaiting()
  }

  #setFailure(text: string | undefined): void {
    this.failure = text
    this.#absence = undefined
  }

  #wait(input: Input): void {
    this.#waiting = input
    this.#dropTimer = setTimeout(() => {
      if (input.renew?.() !== undefined) return this.#wait(input)
      this.#dropWaiting()
      this.#setFailure(DROPPED)
      this.#update()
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
