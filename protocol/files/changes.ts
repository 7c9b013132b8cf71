// Decides when changed files have rested long enough to be offered, and which of them never rest.
// Spec: files.md.

/** How long entries have to stay as they are. */
export const REST_MS = 2_000
/** An entry that changes for so long without a rest holds up the others no longer. */
const RESTLESS_MS = 8_000
/** A version is offered after this time, also if other entries change all the time. */
const WAIT_MS_MAX = 60_000

interface Change {
  /** What the disk said about the entry. */
  version: string
  /** When it began to change. */
  readonly since: number
  /** When it last changed. */
  at: number
  isRestless: boolean
}

/** The entries of shared folders that have not rested since their last change (files.md 6.1 and 6.2). */
export class Changes {
  readonly #changes = new Map<string, Change>()
  /** Since when a change waits to be offered. */
  #waitingSince: number | undefined

  get isEmpty(): boolean {
    return this.#changes.size === 0
  }

  /** The entries that change all the time. */
  get restless(): Set<string> {
    const names = new Set<string>()
    for (const [name, { isRestless }] of this.#changes) if (isRestless) names.add(name)
    return names
  }

  /** What the disk said about an entry at its last change, unless it has rested since. */
  versionOf(name: string): string | undefined {
    return this.#changes.get(name)?.version
  }

  /** An entry is not what it was. A version that is known already is no further change. */
  handleChange(name: string, version: string, now: number): void {
    const change = this.#changes.get(name) ?? { version, since: now, at: now, isRestless: false }
    this.#changes.set(name, change)
    if (!change.isRestless) this.#waitingSince ??= now
    if (change.version === version) return
    change.version = version
    change.at = Math.max(change.at, now)
    if (now - change.since >= RESTLESS_MS) change.isRestless = true
  }

  /** An entry has changed during each attempt to read it. */
  handleRestless(name: string, now: number): void {
    this.#changes.set(name, { version: '', since: now, at: now, isRestless: true })
  }

  /** Whether a look at all entries could lead to a new version. */
  isDue(now: number): boolean {
    if (this.isOverdue(now)) return true
    let isDue = this.#waitingSince !== undefined
    for (const { at, isRestless } of this.#changes.values()) {
      if (at + REST_MS <= now) isDue = true
      else if (!isRestless) return false
    }
    return isDue
  }

  /** Whether a change has waited too long for the others to end. */
  isOverdue(now: number): boolean {
    return now - (this.#waitingSince ?? now) >= WAIT_MS_MAX
  }

  /**
   * A look at all entries has ended, and its changes were handled.
   * @returns whether they can be offered, except the restless ones.
   */
  handleLook(begunAt: number): boolean {
    let isCalm = true
    for (const [name, change] of this.#changes) {
      if (change.at + REST_MS <= begunAt) this.#changes.delete(name)
      else if (this.isOverdue(begunAt)) change.isRestless = true
      else if (!change.isRestless) isCalm = false
    }
    return isCalm
  }

  /** The result of the last look is on offer, or cannot be offered. */
  handleOffered(): void {
    this.#waitingSince = undefined
  }
}
