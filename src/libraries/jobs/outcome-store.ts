// Keeps the outcomes of a worker in its state folder until the host has them, and the names of its
// last sessions. Spec: jobs.md 5.4 and 5.9.

import {
  type OutcomeItem,
  replayOutcome,
  type WorkerHead,
} from '../../../protocol/jobs/journal-format.ts'
import type { OwedOutcome, WorkerPast } from '../../../protocol/jobs/worker-machine.ts'
import type { Scope } from '../kit.ts'
import { Journal } from './journal.ts'

/** A worker may restart several times before it reaches its host. */
const FORMER_SESSIONS_MAX = 4

export class OutcomeStore {
  readonly #outcomes = new Map<string, OwedOutcome>()
  readonly #journal: Journal<WorkerHead | null, OutcomeItem>
  #sessions: readonly string[] = []

  constructor(scope: Scope, queue: string) {
    this.#journal = new Journal<WorkerHead | null, OutcomeItem>(scope, queue, 'outcomes', {
      head: () => ({ sessions: this.#sessions }),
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

  /** Reads what earlier runs have left, and saves the session of this one if the disk works. */
  async open(session: string): Promise<WorkerPast> {
    let sessions: readonly string[] = []
    await this.#journal.read<OutcomeItem>(({ head, items }) => {
      sessions = head?.sessions.slice(-FORMER_SESSIONS_MAX) ?? []
      for (const item of items) replayOutcome(this.#outcomes, item)
    })

    this.#sessions = [...sessions, session]
    this.#journal.save()
    await this.#journal.saved().catch(() => {})
    return { outcomes: [...this.#outcomes.values()], sessions }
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
    const outcome = this.#outcomes.get(ticket)
    // The outcome of a declined offer is not saved.
    if (outcome === undefined) return
    const isWritten = !this.#journal.withdraw(outcome)
    this.#outcomes.delete(ticket)
    if (isWritten) this.#journal.add({ ticket }, true)
  }
}
