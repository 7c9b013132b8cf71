// The progress of a transfer: a bar with the amount, the speed and the time left.

import { formatSize } from '../../src/base/sizes.ts'
import { formatTimeLeft } from './durations.ts'
import { ProgressLine } from './progress-line.ts'

/** The speed is averaged over this window, so that it follows changes in the network. */
const WINDOW_MS = 5_000
/** Minimum time between redraws. Thousands of small files would otherwise each cause one. */
const DRAW_MS = 100

interface Amount {
  readonly bytes: number
  readonly total: number
}

/** Draws the progress on a terminal. */
export class ProgressBar {
  readonly #network: { readonly now: number }
  readonly #bar = new ProgressLine({ shown: true })
  #drawnAt = Number.NEGATIVE_INFINITY
  #samples: { readonly at: number; readonly bytes: number }[] = []

  constructor(network: { readonly now: number }) {
    this.#network = network
  }

  draw({ bytes, total }: Amount, facts: readonly string[] = []): void {
    const { now } = this.#network
    if (!this.#bar.shown || now < this.#drawnAt + DRAW_MS) return
    this.#drawnAt = now
    const speed = this.measure(bytes)
    const left = speed > 0 ? [`${formatTimeLeft((total - bytes) / speed)} left`] : []
    const amount = `${formatSize(bytes)} of ${formatSize(total)}`
    const pace = speed > 0 ? [`${formatSize(speed * 1_000)}/s`] : []
    this.#bar.draw(total === 0 ? 1 : bytes / total, [amount, ...pace, ...left, ...facts])
  }

  clear(): void {
    this.#bar.clear()
  }

  /** Measures the speed from now on. */
  restart(): void {
    this.#samples = []
  }

  /** @returns bytes per millisecond. */
  measure(bytes: number): number {
    const at = this.#network.now
    this.#samples.push({ at, bytes })
    this.#samples = this.#samples.filter((sample) => at - sample.at <= WINDOW_MS)
    const [first] = this.#samples
    if (first === undefined || first.at === at) return 0
    return Math.max(0, bytes - first.bytes) / (at - first.at)
  }
}
