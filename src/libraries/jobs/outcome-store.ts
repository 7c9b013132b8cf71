// Keeps the outcomes of a worker in its state folder until the host has them. Spec: jobs.md 5.4.

import { type OutcomeItem, replayOutcome } from '../../../protocol/jobs/journal-format.ts'
import type { OwedOutcome } from '../../../protocol/jobs/worker-machine.ts'
import type { Scope } from '../kit.ts'
import { Journal } from './journal.ts'

export class OutcomeStore {
  readonly #outcomes = new Map<string, OwedOutcome>()
  readonly #journal: Journal<null, OutcomeItem>

  constructor(scope: Scope, queue: string) {
    this.#journal = new Journal<null, OutcomeItem>(scope, queue, 'outcomes', {
      head: () => null,
      all: () => this.#outcomes.values(),
      bytes: () =>
        [...this.#outcomes.values()].reduce((sum, { result = '' }) => sum + result.length, 0),
      encode: (item) => JSON.stringify(item),
    })
  }

  /** Whether the outcomes would survive a restart. */
  get isWorking(): boolean {
    return this.#journal.failure === undefined
  }

  /** The outcomes that an earlier run has left. */
  async load(): Promise<OwedOutcome[]> {
    const isDamaged = await this.#journal.read<OutcomeItem>(({ items }) => {
      for (const item of items) replayOutcome(this.#outcomes, item)
    })
    if (isDamaged) this.#journal.save()
    return [...this.#outcomes.values()]
  }

  /** It never rejects: if the disk fails, the outcome is safest at the host, and soonest. */
  async save(outcome: OwedOutcome): Promise<void> {
    this.#outcomes.set(outcome.ticket, outcome)
    this.#journal.add(outcome, true)
    this.#journal.save()
    if (this.isWorking) await this.#journal.saved(outcome).catch(() => {})
  }

  /** It needs no sync of its own, because a host ignores an outcome that it gets again. */
  forget(ticket: string): void {
    const isWritten = !this.#journal.withdraw(this.#outcomes.get(ticket) as OwedOutcome)
    this.#outcomes.delete(ticket)
    if (isWritten) this.#journal.add({ ticket }, true)
  }
}
