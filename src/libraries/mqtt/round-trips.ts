// A barrier: detects when a broker has handled all earlier packets. MQTT has no request for that,
// but a broker answers in order, even a no-op UNSUBSCRIBE. While its queue for a client is full,
// mosquitto drops answers too, so the request is repeated.

import type { ResettableTimer, Scope, StallDetector } from '../kit.ts'
import type { Client } from './client.ts'

const REPEAT_MS = 1_000

interface Waiter {
  readonly request: number
  resolve(isClean: boolean): void
}

/** The round trips of one connection. */
export class RoundTrips {
  readonly #scope: Scope
  readonly #client: Client
  readonly #unusedTopic: string
  readonly #progress: StallDetector
  readonly #repeat: ResettableTimer
  /** The callers of make() that wait for the broker's answer, oldest first. */
  readonly #waiters: Waiter[] = []
  #requestCount = 0

  /** @param unusedTopic a topic that the connection may subscribe to, and never does. */
  constructor(scope: Scope, client: Client, unusedTopic: string, progress: StallDetector) {
    this.#scope = scope
    this.#client = client
    this.#unusedTopic = unusedTopic
    this.#progress = progress
    this.#repeat = scope.timer(() => this.#request())
    scope.own(() => {
      for (const { resolve } of this.#waiters.splice(0)) resolve(false)
    })
  }

  /**
   * Resolves when the broker has handled all that was written before, or at the end of the
   * connection.
   * @returns false if the broker has dropped the answer, so that it may have dropped more.
   */
  make(): Promise<boolean> {
    if (this.#scope.signal.aborted) return Promise.resolve(false)
    return new Promise((resolve) => {
      this.#waiters.push({ request: this.#requestCount + 1, resolve })
      this.#progress.begin()
      this.#request()
    })
  }

  #request(): void {
    const request = ++this.#requestCount
    this.#repeat.within(REPEAT_MS)
    this.#client.unsubscribe(this.#unusedTopic, {}, (error) => {
      if (error?.message !== 'Connection closed') this.#handleAnswer(request)
    })
  }

  #handleAnswer(request: number): void {
    while ((this.#waiters[0]?.request ?? Infinity) <= request) {
      const waiter = this.#waiters.shift() as Waiter
      this.#progress.end()
      waiter.resolve(waiter.request === request)
    }
    if (this.#waiters.length === 0) this.#repeat.clear()
  }
}
