// Debounces file changes. A file is offered once it has stayed unchanged for a while. One that
// keeps changing is "unstable".
// Spec: files.md.

/** How long an entry has to stay unchanged before it is offered. */
export const DEBOUNCE_MS = 2_000
/** An entry that keeps changing for this long is unstable, and no longer delays the others. */
const UNSTABLE_MS = 8_000
/** A version is offered after this time, also if other entries change all the time. */
const WAIT_MS_MAX = 60_000
/**
 * A file that grows faster than this counts as a copy in progress. At this rate, a log file would
 * reach 1.4 GB in a day.
 */
const COPY_BYTES_PER_MS = 16
/**
 * The longest time that files are treated as copies in progress. Limited because a recording looks
 * like a copy that never ends.
 */
const COPY_MS_MAX = 1_800_000

/** The reason for leaving out a file that has no version to offer, such as a log. */
export const UNSTABLE = 'it changes all the time'
/** The reason for leaving out a file that a later version will have (files.md 6.3). */
export const UNFINISHED = 'it is still being written'

interface Change {
  /** The entry's fingerprint from stat, which differs after each change. */
  version: string
  /** When it began to change. */
  readonly since: number
  /** When it last changed. */
  at: number
  isUnstable: boolean
  /** The entry's smallest size since just before the change, and its latest size. */
  size?: { readonly bytesMin: number; readonly bytes: number }
}

/** The entries of shared folders whose debounce time has not passed yet (files.md 6.1 and 6.2). */
export class ChangeDebouncer {
  readonly #changes = new Map<string, Change>()
  /** Since when a change waits to be offered. */
  #waitingSince: number | undefined
  /** Since when every new version has left out files that are still being written. */
  #copyingSince: number | undefined

  get isEmpty(): boolean {
    return this.#changes.size === 0
  }

  /** The fingerprint of an entry at its last change, unless its debounce time has passed. */
  versionOf(name: string): string | undefined {
    return this.#changes.get(name)?.version
  }

  /** Records a change of an entry. The same `version` again does not restart its debounce time. */
  handleChange(name: string, version: string, now: number): void {
    const change = this.#changes.get(name) ?? { version, since: now, at: now, isUnstable: false }
    this.#changes.set(name, change)
    if (!change.isUnstable) this.#waitingSince ??= now
    if (change.version === version) return
    change.version = version
    change.at = Math.max(change.at, now)
    if (now - change.since >= UNSTABLE_MS) change.isUnstable = true
  }

  /** The sizes around the last change of an entry. One that does not exist has 0 bytes. */
  handleSizes(name: string, formerBytes: number, bytes: number): void {
    const change = this.#changes.get(name)
    if (change === undefined) return
    change.size = { bytesMin: Math.min(change.size?.bytesMin ?? formerBytes, bytes), bytes }
  }

  /** An entry has changed during each attempt to read it. */
  handleUnstable(name: string, now: number): void {
    const known = this.#changes.get(name)
    this.#changes.set(name, { since: now, ...known, version: '', at: now, isUnstable: true })
  }

  /** Why each unstable entry is left out of a version that is made now. */
  unstableReasons(now: number): Map<string, string> {
    const unstable = [...this.#changes].filter(([, { isUnstable }]) => isUnstable)
    const isCopying = unstable.some(([, change]) => isCopy(change, now))
    this.#copyingSince = isCopying ? (this.#copyingSince ?? now) : undefined
    const mayWait = now - (this.#copyingSince ?? now) < COPY_MS_MAX
    return new Map(
      unstable.map(([name, one]) => [name, mayWait && isCopy(one, now) ? UNFINISHED : UNSTABLE]),
    )
  }

  /** Whether a full scan could lead to a new version. */
  isDue(now: number): boolean {
    if (this.isOverdue(now)) return true
    let isDue = this.#waitingSince !== undefined
    for (const { at, isUnstable } of this.#changes.values()) {
      if (at + DEBOUNCE_MS <= now) isDue = true
      else if (!isUnstable) return false
    }
    return isDue
  }

  /** Whether a change has waited too long for other entries to stop changing. */
  isOverdue(now: number): boolean {
    return now - (this.#waitingSince ?? now) >= WAIT_MS_MAX
  }

  /**
   * A full scan has ended, and its changes were handled.
   * @returns whether they can be offered, except the unstable ones.
   */
  handleScan(begunAt: number): boolean {
    let isSettled = true
    for (const [name, change] of this.#changes) {
      if (change.at + DEBOUNCE_MS <= begunAt) this.#changes.delete(name)
      else if (this.isOverdue(begunAt)) change.isUnstable = true
      else if (!change.isUnstable) isSettled = false
    }
    return isSettled
  }

  /** Call it when the result of the last scan has been offered, or cannot be offered. */
  handleOffered(): void {
    this.#waitingSince = undefined
  }
}

/** Whether an entry looks like a copy in progress: it has just appeared, or it grows fast. */
function isCopy({ since, size }: Change, now: number): boolean {
  if (size === undefined) return false
  if (size.bytesMin === 0 && now - since < UNSTABLE_MS) return true
  return size.bytes - size.bytesMin > COPY_BYTES_PER_MS * (now - since)
}
