// The problems and the counters of one bridge.

import { cut } from '../../../protocol/base/bytes.ts'
import type { MetricSource, Scope, StallDetector } from '../kit.ts'
import type { MqttWarning } from './session.ts'

/**
 * The rate limit of warnings. It applies to each code separately, so that a flood of one kind does
 * not hide the others.
 */
const THROTTLE = { quietMs: 600_000, perMinuteMax: 20 }
/** The time that a broker gets to restart before the outage counts as a problem. */
const RECONNECT_MS = 10_000
const TEXT_BYTES_MAX = 600

/** Outlives the connections of a bridge, so that a new one does not repeat each warning. */
export class BridgeReports {
  readonly in = { passed: 0, dropped: 0 }
  readonly out = { passed: 0, dropped: 0 }
  connectionCount = 0
  readonly #scope: Scope
  readonly #site: string

  constructor(scope: Scope, site: string) {
    this.#scope = scope
    this.#site = site
  }

  /** See Session.warn(). */
  warn(code: MqttWarning, text: string, topic = text): void {
    const options = { subject: this.#site, topic, ...THROTTLE }
    const short = cut(text, TEXT_BYTES_MAX)
    if (code === 'mqtt-disconnected') {
      this.#scope.emitWarning(code, short, options)
      this.#scope.note(code, short, { subject: this.#site, afterMs: RECONNECT_MS })
    } else if (code === 'mqtt-skipped' || code === 'mqtt-limit') {
      // The cause lasts until the user fixes it, so this is a standing problem. The next connection
      // checks again.
      this.#scope.raise(code, short, { ...options, severity: 'warning' })
    } else this.#scope.warn(code, short, options)
  }

  /** Watches the messages of one connection that the broker has to confirm. */
  publications(): StallDetector {
    const text = `the broker does not confirm the messages of the site ${this.#site}: check its load and its limits`
    return this.#scope.progress({ code: 'mqtt-stuck', subject: this.#site, text })
  }

  /**
   * Resolves when the program has received the warnings and state changes so far, which are emitted
   * asynchronously.
   */
  delivered(): Promise<void> {
    return new Promise((resolve) => this.#scope.lyre.clock.defer(resolve))
  }

  /**
   * Counts a new connection, and resets the rate limit so that the next outage is reported, however
   * soon it comes.
   */
  handleConnection(): void {
    this.connectionCount++
    this.#scope.clear('mqtt-disconnected')
    this.#scope.settle('mqtt-skipped')
    this.#scope.settle('mqtt-limit')
  }

  /** Another bridge has the site, so this one needs no connection of its own. */
  handleStandby(): void {
    this.#scope.settle('mqtt-disconnected')
  }

  /** The samples of the metrics. */
  samples(site: string, isConnected: boolean): ReturnType<MetricSource> {
    const labels = { site }
    return {
      lyre_mqtt_connected: [{ labels, value: Number(isConnected) }],
      lyre_mqtt_connections_total: [{ labels, value: this.connectionCount }],
      lyre_mqtt_messages_total: (['in', 'out'] as const).flatMap((direction) =>
        Object.entries(this[direction]).map(([outcome, value]) => ({
          labels: { site, direction, outcome },
          value,
        })),
      ),
    }
  }
}
