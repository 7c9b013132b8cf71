// The calls of one control. Only one is open at a time, and only the latest input waits behind it.

import type { ControlValue } from '../../shared/controls.ts'
import type { CallReply, Invocation } from '../../shared/operations.ts'
import type { TabLine } from '../../shared/tab-protocol.ts'

type Target = Pick<Invocation, 'node' | 'service' | 'method'>
type Arguments = readonly ControlValue[]

/** Controls share the ids of a tab's calls with the Operate view, which counts from 1. */
let lastId = 2 ** 30

const UNANSWERED = 'The device did not answer. It may have acted or not.'

export class ControlCalls {
  /** The arguments of the latest input, until its call has ended. */
  wanted: Arguments | undefined
  /** Why the latest call has failed. */
  failure: string | undefined
  /** The id of the open call. */
  openId: number | undefined
  readonly #request: (command: TabLine) => Promise<CallReply>
  readonly #update: () => void

  constructor(request: (command: TabLine) => Promise<CallReply>, update: () => void) {
    this.#request = request
    this.#update = update
  }

  /** Repeating the input of the open call, as a double tap does, makes no second call. */
  async send(target: Target, args: Arguments): Promise<void> {
    this.wanted = args
    this.#update()
    if (this.openId !== undefined) return

    while (this.wanted !== undefined) {
      const sent: Arguments = this.wanted
      this.failure = await this.#call(target, sent).then(() => undefined, explain)
      // After a lost connection, the waiting input could arrive when it is long out of date.
      if (this.failure === UNANSWERED || this.wanted?.[0] === sent[0]) this.wanted = undefined
    }
    this.openId = undefined
    this.#update()
  }

  /** Ends the open call, and drops the input that waits. */
  cancel(): void {
    if (this.wanted === undefined) return
    this.wanted = undefined
    // A server that has forgotten the tab has cancelled the call itself.
    this.#request({ cancelCall: this.openId }).catch(() => {})
  }

  async #call(target: Target, values: Arguments): Promise<void> {
    const id = ++lastId
    this.openId = id
    const args = values.map((value) => JSON.stringify(value))
    let reply = await this.#request({ invoke: { ...target, id, args, isConfirmed: true } })
    // A method that streams its progress runs only while it is read.
    while (reply.step === 'value') reply = await this.#request({ nextOf: id })
  }
}

/** Reads fields and not classes, because the errors come from another script. */
function explain(error: Error & { code?: string; reason?: string }): string {
  const { name, code, message, reason = message } = error
  if (name === 'NetworkError' || code === 'exit' || code === 'cancelled') return UNANSWERED
  return `Failed: ${reason}`
}
