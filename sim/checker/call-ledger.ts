// Says which calls of obvious programs may run, and which may fail. (I32)

import type { Uuid } from '../../protocol/base/bytes.ts'
import type { Fault, SimulatedNode } from '../world/history.ts'
import type { Report } from './findings.ts'
import type { RecentFaults } from './recent-faults.ts'

/** After this time, the peers of a killed process know that its connections are closed. */
const CLOSED_MS = 500
/** How long a fault can have effects. */
const AFTERMATH_MS = 60_000
/** A call that has arrived in time may start a moment later. */
const START_MS = 1_000

/** A call of a program. */
export interface MadeCall {
  readonly number: number
  readonly caller: SimulatedNode
  readonly at: number
  readonly timeoutMs: number
  /** Whether a long sleep or block of the caller has just ended, or is about to begin. */
  readonly isBesideSleep: boolean
}

interface Surroundings {
  readonly clock: { readonly now: number }
  readonly recentFaults: RecentFaults
  readonly travelMs: number
  /** The programs that have had this uuid. */
  nodesOf(uuid: Uuid): SimulatedNode[]
}

export class CallLedger {
  readonly #around: Surroundings
  readonly #report: Report
  /** The calls since the last calm that have not run. */
  readonly #unstarted = new Map<number, MadeCall>()
  readonly #killedAt = new WeakMap<SimulatedNode, number>()
  #count = 0

  constructor(around: Surroundings, report: Report) {
    this.#around = around
    this.#report = report
  }

  addCall(caller: SimulatedNode, timeoutMs: number, isBesideSleep: boolean): MadeCall {
    const number = ++this.#count
    const call = { number, caller, at: this.#around.clock.now, timeoutMs, isBesideSleep }
    this.#unstarted.set(number, call)
    return call
  }

  handleFault(fault: Fault): void {
    if (fault.type === 'crash' && fault.by === 'kill')
      this.#killedAt.set(fault.node, this.#around.clock.now)
  }

  /** The handler of a call begins. */
  handleStart(server: SimulatedNode, number: number): void {
    const { clock } = this.#around
    const call = this.#unstarted.get(number)
    const node = { simulated: server }
    this.#unstarted.delete(number)
    if (call === undefined) {
      this.#report('I32', { node, expected: 'a call to run at most once', seen: 'it twice' })
      return
    }

    const ageMs = clock.now - call.at
    if (ageMs <= call.timeoutMs + START_MS) return
    const seen = `it ${Math.round(ageMs)} ms after it was made`
    this.#report('I32', { node, expected: 'no call to start after its timeout', seen })
  }

  /** A call has failed with the code `exit`, which says that it may have reached this server. */
  handleExit(call: MadeCall, uuid: Uuid): void {
    const { recentFaults, travelMs, nodesOf } = this.#around
    const { caller, at, isBesideSleep } = call
    const [server, ...namesakes] = nodesOf(uuid)
    if (server === undefined || namesakes.length > 0) return

    const since = at - AFTERMATH_MS
    const isCalm = recentFaults.hasOnly([caller, server], since, [
      'start',
      'stop',
      'crash',
      'pause',
    ])
    if (!isCalm || recentFaults.wasPaused([server], since)) return

    const killedAt = this.#killedAt.get(server) ?? at
    const wasDead = killedAt + CLOSED_MS + travelMs < at && !recentFaults.wasPaused([caller], since)
    const isRunning = server.state === 'running' && server.lyre?.state === 'started'
    if (!wasDead && !(isBesideSleep && isRunning)) return
    this.#report('I32', {
      node: { simulated: caller },
      peer: { simulated: server },
      expected: 'a call that cannot have reached its server to wait for one',
      seen: 'the error exit',
    })
  }

  /** No call is open after a calm. */
  handleCalm(): void {
    this.#unstarted.clear()
  }
}
