// Decides from which value on a changed unit applies. A program may set the unit's hint right
// before its value, or right after it.

/** A hint that arrives later than this after a value does not belong to it. */
const TOGETHER_MS = 50

/** The latest value of a line. Times are those of arrival. */
export interface Latest {
  readonly at: number
  /** The unit in effect when the value arrived. */
  readonly unit: string
  /** When a hint gave it another unit. */
  hintAt?: number
}

/**
 * Call this when a hint changes the unit.
 * @returns whether the new unit applies to the latest value. losesHint() may revoke that.
 */
export function takesHint(latest: Latest, now: number): boolean {
  if (now - latest.at > TOGETHER_MS) return false
  latest.hintAt ??= now
  return true
}

/**
 * Call this when the next value arrives.
 * @returns whether the hint was nearer in time to it, so the previous value regains its unit.
 */
export function losesHint({ at, hintAt }: Latest, now: number): boolean {
  return hintAt !== undefined && now - hintAt <= hintAt - at
}
