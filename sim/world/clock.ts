// Virtual time in whole microseconds. A min-heap holds all scheduled entries, ordered by time and
// then by insertion order. The clock jumps from one entry to the next.

/**
 * An entry that runs at a certain time. Afterwards it can be scheduled again. Only the clock
 * changes its fields.
 */
export interface ClockEntry {
  /** The time in microseconds, or Infinity if it is not scheduled. */
  at: number
  /**
   * The time that determines its place in the heap. It may be earlier than `at`. Infinity if it is
   * not in the heap.
   */
  queuedAt: number
  run(): void
}

/** A resettable timer that calls a function. */
export class ClockTimer implements ClockEntry {
  at = Number.POSITIVE_INFINITY
  queuedAt = Number.POSITIVE_INFINITY
  run: () => void

  constructor(run: () => void) {
    this.run = run
  }
}

/** The clock of a simulation. */
export class VirtualClock {
  /** Time since the beginning in microseconds. */
  nowUs = 0
  /** How many entries and deferred functions have run. */
  stepCount = 0
  #ats = new Float64Array(1_024)
  #orders = new Float64Array(1_024)
  #entries: (ClockEntry | undefined)[] = []
  #size = 0
  #order = 0
  #deferred: (() => void)[] = []
  #deferredIndex = 0

  /** The virtual time in milliseconds. */
  get now(): number {
    return this.nowUs / 1_000
  }

  /** It changes when something is scheduled. */
  get plannedCount(): number {
    return this.#order + this.#deferred.length
  }

  /**
   * Schedules or reschedules an entry. A postponed entry keeps its old place in the heap, which
   * saves work, because timers are postponed often and rarely fire.
   */
  set(entry: ClockEntry, atUs: number): void {
    const at = atUs < this.nowUs ? this.nowUs : atUs
    entry.at = at
    if (entry.queuedAt <= at) return
    entry.queuedAt = at
    this.#push(entry, at)
  }

  /** Calls a function once, after a delay in microseconds. */
  after(delayUs: number, run: () => void): ClockTimer {
    const timer = new ClockTimer(run)
    this.set(timer, this.nowUs + delayUs)
    return timer
  }

  /** Calls a function after everything else that happens at this time. */
  defer(run: () => void): void {
    this.#deferred.push(run)
  }

  /** The time of the next step in microseconds. Infinity if nothing is scheduled. */
  get nextUs(): number {
    if (this.#deferredIndex < this.#deferred.length) return this.nowUs
    return this.#size > 0 ? (this.#ats[0] as number) : Number.POSITIVE_INFINITY
  }

  /** Moves the clock forward. Nothing may be scheduled before that time. */
  advance(toUs: number): void {
    if (toUs !== Number.POSITIVE_INFINITY && toUs > this.nowUs) this.nowUs = toUs
  }

  /** Runs the next entry or deferred function, and moves the clock to its time. */
  step(): void {
    if (this.#size > 0 && (this.#ats[0] as number) <= this.nowUs) this.#runFirst()
    else if (this.#deferredIndex < this.#deferred.length) this.#runDeferred()
    else if (this.#size > 0) this.#runFirst()
  }

  #runDeferred(): void {
    const run = this.#deferred[this.#deferredIndex++] as () => void
    if (this.#deferredIndex === this.#deferred.length) {
      this.#deferred = []
      this.#deferredIndex = 0
    }
    this.stepCount++
    run()
  }

  #runFirst(): void {
    const at = this.#ats[0] as number
    const entry = this.#entries[0] as ClockEntry
    this.#pop()
    // Skip a stale heap item. An entry that was moved to an earlier time is in the heap twice, and
    // has already run.
    if (entry.queuedAt !== at) return
    entry.queuedAt = Number.POSITIVE_INFINITY
    if (entry.at > at) {
      if (entry.at !== Number.POSITIVE_INFINITY) this.set(entry, entry.at)
      return
    }
    this.nowUs = at
    entry.at = Number.POSITIVE_INFINITY
    this.stepCount++
    entry.run()
  }

  #push(entry: ClockEntry, at: number): void {
    const order = ++this.#order
    let index = this.#size++
    if (index === this.#ats.length) this.#grow()
    const ats = this.#ats
    const orders = this.#orders
    const entries = this.#entries
    // Sift up, but not past entries with the same time, so that those run in insertion order.
    while (index > 0) {
      const parent = (index - 1) >> 1
      const parentAt = ats[parent] as number
      if (parentAt <= at) break
      ats[index] = parentAt
      orders[index] = orders[parent] as number
      entries[index] = entries[parent]
      index = parent
    }
    ats[index] = at
    orders[index] = order
    entries[index] = entry
  }

  #pop(): void {
    const size = --this.#size
    const ats = this.#ats
    const orders = this.#orders
    const entries = this.#entries

    const at = ats[size] as number
    const order = orders[size] as number
    const entry = entries[size]
    entries[size] = undefined
    if (size === 0) return

    let index = 0
    for (;;) {
      let child = 2 * index + 1
      if (child >= size) break
      if (child + 1 < size && this.#isBefore(child + 1, child)) child++
      const childAt = ats[child] as number
      if (childAt > at || (childAt === at && (orders[child] as number) > order)) break
      ats[index] = childAt
      orders[index] = orders[child] as number
      entries[index] = entries[child]
      index = child
    }

    ats[index] = at
    orders[index] = order
    entries[index] = entry
  }

  #isBefore(one: number, other: number): boolean {
    const atOne = this.#ats[one] as number
    const atOther = this.#ats[other] as number
    return (
      atOne < atOther ||
      (atOne === atOther && (this.#orders[one] as number) < (this.#orders[other] as number))
    )
  }

  #grow(): void {
    const ats = new Float64Array(2 * this.#ats.length)
    const orders = new Float64Array(ats.length)
    ats.set(this.#ats)
    orders.set(this.#orders)
    this.#ats = ats
    this.#orders = orders
  }
}
