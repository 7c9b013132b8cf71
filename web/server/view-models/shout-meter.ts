// Measures whether the shouts of one group are a stream.

/** 10 kB/s. */
const BYTES_PER_MS_MAX = 10
/** A group may exceed that rate by this much, as when all its members start at once. */
const BURST_BYTES = 50_000

/** A leaky bucket. Times are on `clock.uptime()`. */
export class ShoutMeter {
  /** The bytes that have arrived beyond the rate. */
  #excessBytes = 0
  /** The largest shout among them. */
  #largestBytes = 0
  #measuredAt = Number.NEGATIVE_INFINITY

  /** A single shout is no stream, however large it is. */
  get isStream(): boolean {
    return this.#excessBytes - this.#largestBytes > BURST_BYTES
  }

  /** How long a pause has to be to bring the average down to the rate. */
  get excessMs(): number {
    return this.#excessBytes / BYTES_PER_MS_MAX
  }

  add(bytes: number, now: number): void {
    this.#excessBytes -= BYTES_PER_MS_MAX * (now - this.#measuredAt)
    if (this.#excessBytes <= 0) this.reset()
    this.#measuredAt = now
    this.#excessBytes += bytes
    this.#largestBytes = Math.max(this.#largestBytes, bytes)
  }

  reset(): void {
    this.#excessBytes = 0
    this.#largestBytes = 0
  }
}
