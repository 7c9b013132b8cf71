// Tells a program when it has to stop sending: congested() and drained(). The peer machine decides.
// This file adds the turns of the event loop, which that cannot see.
// Spec: links.md 5.5.

import type { Uuid } from '../../protocol/base/bytes.ts'
import { NEVER } from '../../protocol/base/time.ts'
import type { Question } from '../../protocol/peers/delivery/waits.ts'
import type { Flow } from '../../protocol/peers/sending/flow.ts'
import type { WaitLimits } from '../base/waiters.ts'
import type { Clock } from '../host/host.ts'
import type { Driver } from './driver.ts'
import { WaitTurns } from './wait-turns.ts'
import type { NodeContext } from './wiring/node-context.ts'

/** A sending loop has to let the node work after this time, or its peers take it for dead. */
const TURN_MS_MAX = 1_000
/** Reading the clock takes a fifth of the time of a small message, so fast loops skip it. */
const FAST_CALLS = 16
const FAST_MS = 1

export class Congestion {
  readonly #flow: Flow
  readonly #clock: Clock
  readonly #driver: Driver
  readonly #node: NodeContext
  /** Undefined until the first call of drained(). */
  #turns: WaitTurns | undefined
  /** When this turn of a sending loop has lasted too long. Undefined until the loop first asks. */
  #overdueAt: number | undefined
  /** Whether isCongested() has asked the loop to let the node work. */
  #mustYield = false
  #checkedAt = -NEVER
  #skipCount = 0

  constructor(node: NodeContext, driver: Driver) {
    this.#flow = node.harmony.flow
    this.#clock = node.host.clock
    this.#driver = driver
    this.#node = node
  }

  /** See `Lyre.congested()`. Loops call this for each message. */
  isCongested(uuid: Uuid | undefined, group: string | undefined, everyMember?: boolean): boolean {
    // A new message must not overtake those of the tasks that have waited.
    if (this.#turns?.isOwed(uuid, group)) return true
    if (this.#flow.isClear(uuid, group)) return this.#isTurnOverdue()
    const mustWait = this.#flow.handleAsked({ uuid, group, everyMember }, this.#driver.now())
    this.#driver.run()
    return mustWait || this.#isTurnOverdue()
  }

  /** See `Lyre.drained()`. */
  drained(question: Question, limits: WaitLimits): Promise<void> {
    this.#turns ??= new WaitTurns(this.#node, this.#driver)
    const turns = this.#turns
    if (!this.#mustYield && !this.#isTurnOverdue()) return turns.wait(question, limits)

    // A timer fires after the sockets have been read and written, while defer() may come sooner.
    const clock = this.#clock
    const yielded = new Promise<void>((resolve) => clock.timer(resolve).set(clock.now() + 1))
    return yielded.then(() => turns.wait(question, limits))
  }

  /** It is true only once in TURN_MS_MAX, so a loop that skips messages loses few. */
  #isTurnOverdue(): boolean {
    if (this.#skipCount-- > 0) return false
    const now = this.#clock.now()
    this.#skipCount = now - this.#checkedAt < FAST_MS ? FAST_CALLS - 1 : 0
    this.#checkedAt = now

    if (this.#overdueAt === undefined) {
      this.#overdueAt = now + TURN_MS_MAX
      this.#clock.defer(() => {
        this.#overdueAt = undefined
        this.#mustYield = false
      })
    }
    if (now < this.#overdueAt) return false

    this.#overdueAt = now + TURN_MS_MAX
    this.#mustYield = true
    return true
  }
}
