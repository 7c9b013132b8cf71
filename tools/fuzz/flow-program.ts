/** The readers and waits of a program, for the trial of Harmony. */

import type { Question, Wait } from '../../protocol/peers/delivery/waits.ts'
import type { Harmony } from '../../protocol/peers/harmony.ts'
import type { Random } from './random.ts'
import { expect } from './trial.ts'

const READERS = [
  { isConcurrent: false, bytes: 0 },
  { isConcurrent: true, bytes: 20_000_000 },
]
const CONTENT = [new Uint8Array(3_000_000)]

export class FlowProgram {
  readonly #harmony: Harmony
  readonly #uuids: readonly string[]
  readonly #groups: readonly string[]
  readonly #waits = new Set<Wait>()

  constructor(harmony: Harmony, uuids: readonly string[], groups: readonly string[]) {
    this.#harmony = harmony
    this.#uuids = uuids
    this.#groups = groups
  }

  /** @returns what the program has done. */
  step(random: Random, now: number): string {
    const { flow } = this.#harmony
    const reader = random.pick(READERS)
    const question = this.#question(random)
    const act = random.pick(['behind', 'behind', 'progress', 'caught-up', 'ask', 'wait', 'give-up'])
    this.#checkQuestion(question, now)

    if (act === 'behind') flow.handleBehind(reader, random.pick(this.#uuids), now)
    else if (act === 'progress' && flow.isSlow(reader)) flow.handleProgress(reader, now)
    else if (act === 'caught-up' && flow.isSlow(reader)) flow.handleCaughtUp(reader, now)
    else if (act === 'ask' && !flow.handleAsked(question, now)) flow.handleSent(CONTENT)
    else if (act === 'wait') this.#beginWait(question, now)
    else if (act === 'give-up') this.#giveUp()
    this.#endWaits(now)
    return `${act} ${JSON.stringify([reader, question])}`
  }

  /** Call it when all peers have gone. */
  end(now: number): void {
    const { flow } = this.#harmony
    this.#endWaits(now)
    expect(this.#waits.size === 0, 'no wait outlasts the peers')
    for (const reader of READERS) if (flow.isSlow(reader)) flow.handleCaughtUp(reader, now)
    expect(flow.isClear(undefined, undefined), 'no report or poll is left behind')
  }

  #question(random: Random): Question {
    const uuid = random.once(3) ? random.pick(this.#uuids) : undefined
    const group = random.once(2) ? random.pick(this.#groups) : undefined
    return { uuid, group, everyMember: random.once(4) }
  }

  #checkQuestion(question: Question, now: number): void {
    const harmony = this.#harmony
    const dueAt = harmony.pollTimeout()
    const reason = harmony.flow.waitReason(question, now)
    const isClear = harmony.flow.isClear(question.uuid, question.group)
    expect(harmony.idle && harmony.pollTimeout() === dueAt, 'a question changes nothing')
    expect(reason === undefined || !isClear, 'the quick check misses no reason to wait')
  }

  #beginWait(question: Question, now: number): void {
    const wait = this.#harmony.flow.beginWait(question, now)
    if (wait !== undefined) this.#waits.add(wait)
  }

  #giveUp(): void {
    const [wait] = this.#waits
    if (wait !== undefined && this.#waits.delete(wait)) this.#harmony.flow.endWait(wait)
  }

  #endWaits(now: number): void {
    const { flow } = this.#harmony
    for (let wait = flow.endNextWait(now); wait; wait = flow.endNextWait(now)) {
      expect(this.#waits.delete(wait), 'a wait ends once')
      expect(flow.waitReason(wait, now) === undefined, 'a wait ends only without a reason')
      flow.handleSent(CONTENT)
    }
  }
}
