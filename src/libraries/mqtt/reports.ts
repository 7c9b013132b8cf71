// The warnings and the counters of one bridge.

import { cut } from '../../../protocol/base/bytes.ts'
import type { MetricSource, Scope } from '../kit.ts'
import type { MqttWarning } from './session.ts'

const REPEAT_MS = 600_000
/** Of each code, so that a flood of one kind does not hide the others. */
const WARNINGS_PER_MINUTE = 20
const TEXT_BYTES_MAX = 600

/** Outlives the connections of a bridge, so that a new one does not repeat each warning. */
export class Reports {
  readonly in = { passed: 0, dropped: 0 }
  readonly out = { passed: 0, dropped: 0 }
  connectionCount = 0
  readonly #scope: Scope

  constructor(scope: Scope) {
    this.#scope = scope
  }

  /** See Session.warn(). */
  warn(code: MqttWarning, text: string, subject = text): void {
    const options = { topic: subject, quietMs: REPEAT_MS, perMinuteMax: WARNINGS_PER_MINUTE }
    this.#scope.warn(code, cut(text, TEXT_BYTES_MAX), options)
  }

  /** Resolves when the program has got the warnings and states so far, which come in later turns. */
  delivered(): Promise<void> {
    return new Promise((resolve) => this.#scope.lyre.clock.defer(resolve))
  }

  /** Counts a connection. The next outage gets its warning, however soon it comes. */
  handleConnection(): void {
    this.connectionCount++
    this.#scope.clearWarning('mqtt-disconnected')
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
