// Finds the first and last entry of a writer, and its longest silence, in little memory.
// Spec: storage.md, section 10.

/** Time zones change their offsets only at multiples of this, so it never spans two local days. */
export const QUARTER_MS = 900_000

/** A writer's coverage remembers at least this many of its longest silences. */
const SILENCES_MIN = 256

/** Some entries of one writer. */
export interface Span {
  count: number
  firstAt: number
  lastAt: number
  /** When the longest silence between them began. */
  silentAt: number
  silentMs: number
}

/** From `since` to before `until`. Both may be infinite. */
export interface TimeRange {
  readonly since: number
  readonly until: number
}

export function spanAt(time: number): Span {
  return { count: 1, firstAt: time, lastAt: time, silentAt: time, silentMs: 0 }
}

/** Adds the entries of `other` to `span`. */
export function extend(span: Span, other: Readonly<Span>): void {
  noteSilence(span, other.silentAt, other.silentMs)
  noteSilence(span, span.lastAt, other.firstAt - span.lastAt)
  noteSilence(span, other.lastAt, span.firstAt - other.lastAt)
  span.count += other.count
  span.firstAt = Math.min(span.firstAt, other.firstAt)
  span.lastAt = Math.max(span.lastAt, other.lastAt)
}

function noteSilence(span: Span, at: number, ms: number): void {
  if (ms <= span.silentMs) return
  span.silentAt = at
  span.silentMs = ms
}

/**
 * The entries of one writer, which may come in any order. It remembers the longest silences from a
 * quarter of an hour, so that a late entry can still end them.
 */
export class Coverage {
  /** In the order of time. */
  #spans: Span[] = []

  /** @param added has no silence of a quarter of an hour. */
  add(added: Readonly<Span>): void {
    const spans = this.#spans
    const index = this.#indexAfter(added.lastAt + QUARTER_MS) - 1
    const span = spans[index]
    if (span === undefined || span.lastAt + QUARTER_MS <= added.firstAt) {
      const { count, firstAt, lastAt, silentAt, silentMs } = added
      spans.splice(index + 1, 0, { count, firstAt, lastAt, silentAt, silentMs })
      if (spans.length > 2 * SILENCES_MIN) this.#closeShortSilences()
      return
    }

    extend(span, added)
    for (let at = index - 1; at >= 0; at--) {
      const before = spans[at] as Span
      if (before.lastAt + QUARTER_MS <= span.firstAt) return
      extend(span, before)
      spans.splice(at, 1)
    }
  }

  /** Undefined if there is no entry. */
  get whole(): Span | undefined {
    const [first, ...rest] = this.#spans
    if (first === undefined) return undefined
    const whole = { ...first }
    for (const span of rest) extend(whole, span)
    return whole
  }

  #closeShortSilences(): void {
    const spans = this.#spans
    const silences = spans.map((span, index) => ({
      span,
      ms: span.firstAt - (spans[index - 1]?.lastAt ?? Number.NEGATIVE_INFINITY),
    }))
    const longest = silences.sort((one, other) => other.ms - one.ms).slice(0, 1 + SILENCES_MIN)
    const kept = new Set(longest.map(({ span }) => span))

    this.#spans = []
    for (const span of spans) {
      if (kept.has(span)) this.#spans.push(span)
      else extend(this.#spans.at(-1) as Span, span)
    }
  }

  /** The index of the first span that begins at this time or later. */
  #indexAfter(time: number): number {
    const spans = this.#spans
    let high = spans.length
    if (high === 0 || (spans[high - 1] as Span).firstAt < time) return high
    for (let low = 0; low < high; ) {
      const middle = (low + high) >>> 1
      if ((spans[middle] as Span).firstAt < time) low = middle + 1
      else high = middle
    }
    return high
  }
}

/** The longest time without an entry, also at those ends of the range that are finite. */
export function longestSilence(span: Span | undefined, range: TimeRange): TimeRange {
  if (span === undefined) return range
  const silences = [
    { since: span.silentAt, until: span.silentAt + span.silentMs },
    { since: range.since, until: span.firstAt },
    { since: span.lastAt, until: range.until },
  ]
  return silences
    .filter(({ since, until }) => Number.isFinite(until - since))
    .reduce((one, other) => (other.until - other.since > one.until - one.since ? other : one))
}
