// The warnings and the counters of one bridge.

import { cut } from '../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'

import { NEVER } from '../../../protocol/base/time.ts'
import type { Lyre } from '../../node/lyre.ts'
import type { MetricSource } from '../../observation/library-metrics.ts'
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
  readonly #lyre: Lyre
  readonly #codes = new Map<MqttWarning, RecentMap<string, number>>()

  constructor(lyre: Lyre) {
    this.#lyre = lyre
  }

  /** See Session.warn(). */
  warn(code: MqttWarning, text: string, subject = text): void {
    const now = this.#lyre.clock.now()
    const warnedAt =
      this.#codes.get(code) ?? new RecentMap<string, number>(10 * WARNINGS_PER_MINUTE)
    this.#codes.set(code, warnedAt)
    const key = subject.slice(0, TEXT_BYTES_MAX)
    if (now < (warnedAt.get(key) ?? -NEVER) + REPEAT_MS) return
    if (now < ([...warnedAt.values()].at(-WARNINGS_PER_MINUTE) ?? -NEVER) + 60_000) return
    warnedAt.set(key, now)
    const shown = cut(text, TEXT_BYTES_MAX)
    this.tell(() => this.#lyre.emit('warning', { type: 'warning', code, text: shown, causes: [] }))
  }

  /** Calls a handler of the program. If it throws, the error surfaces in a turn of its own, and the bridge goes on. */
  tell(handler: () => void): void {
    try {
      handler()
    } catch (error) {
      this.#lyre.clock.defer(() => {
        throw error
      })
    }
  }

  /** Counts a connection. The next outage gets its warning, however soon it comes. */
  handleConnection(): void {
    this.connectionCount++
    this.#codes.delete('mqtt-disconnected')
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
