// Decides which value a new unit belongs to. A program may set a hint right before its value, or right after it.

/** A hint that arrives later than this after a value does not belong to it. */
const TOGETHER_MS = 50

/** The latest value of a line. Times are those of arrival. */
export interface Latest {
  readonly at: number
  /** The unit that it arrived with. */
  readonly unit: string
  /** When a hint gave it another unit. */
  hintAt?: number
}

/** A hint has changed the unit. @returns whether the latest value takes it, at least until the next one arrives. */
export function takesHint(latest: Latest, now: number): boolean {
  if (now - latest.at > TOGETHER_MS) return false
  latest.hintAt ??= now
  return true
}

/** The next value has arrived. @returns whether the hint is nearer to it, so that the latest one gets its own unit back. */
export function losesHint({ at, hintAt }: Latest, now: number): boolean {
  return hintAt !== undefined && now - hintAt <= hintAt - at
}
