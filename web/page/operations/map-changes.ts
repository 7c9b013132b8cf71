// The latest change of each key, because a user may go on to another while one is being saved.

import { failureOf, type Outcome } from './map-saving.ts'

export interface KeyChange {
  readonly key: string
  /** What was submitted. */
  readonly source: unknown
  readonly ended: Promise<void>
  outcome: Outcome
}

export class KeyChanges {
  /** The oldest comes first. */
  all: readonly KeyChange[] = []
  readonly #onChange: () => void

  constructor(onChange: () => void) {
    this.#onChange = onChange
  }

  get(key: string): KeyChange | undefined {
    return this.all.find((change) => change.key === key)
  }

  /** Runs after the earlier changes of the key. A second tap for the same source is ignored. */
  start(key: string, source: unknown, work: () => Promise<Outcome>): void {
    const earlier = this.get(key)
    if (earlier?.outcome.kind === 'waiting' && earlier.source === source) return

    const run = async (): Promise<void> => {
      await earlier?.ended
      change.outcome = await work().catch(failureOf)
      this.#onChange()
    }
    const outcome: Outcome = { kind: 'waiting', text: 'Saving…' }
    const change: KeyChange = { key, source, outcome, ended: run() }
    this.all = [...this.all.filter((each) => each !== earlier), change]
    this.#onChange()
  }

  /** Call this when the form goes away. It reports each open change that then does not succeed. */
  leave(report: (key: string, text: string) => void): void {
    for (const change of this.all.filter(({ outcome }) => outcome.kind === 'waiting')) {
      void change.ended.then(() => {
        if (change.outcome.kind !== 'done') report(change.key, change.outcome.text)
      })
    }
  }

  /** Forgets all successes, and the result that the user has dealt with. Other failures stay. */
  dismiss(seen: KeyChange | undefined): void {
    this.all = this.all.filter(
      (each) => each.outcome.kind === 'waiting' || (each.outcome.kind !== 'done' && each !== seen),
    )
    this.#onChange()
  }
}
