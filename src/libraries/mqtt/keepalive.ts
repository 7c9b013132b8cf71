// Detects a broker that has stopped answering. The keepalive of mqtt.js also fires if the PINGRESP
// is only queued behind other bytes, so a slow link would never make progress.

import type { Scope } from '../kit.ts'
import { type Client, KEEPALIVE_SECONDS } from './client.ts'

const PINGREQ = Uint8Array.of(0xc0, 0)
const TICK_MS = 1_000
/**
 * Extra timeout for each unconfirmed byte, enough for the slowest links. Needed because the OS does
 * not report how much it has sent.
 */
const MS_PER_BYTE = 1

/** What the keepalive needs of its connection. */
export interface Watched {
  readonly client: Client
  /** The keepalive that the broker demands, in seconds. */
  readonly serverKeepAlive: number | undefined
  unconfirmedBytes(): number
  handleSilence(silentMs: number): void
}

/** Sends pings until `scope` closes, unless the client does that itself. */
export function keepAlive(scope: Scope, watched: Watched): void {
  const { stream, options } = watched.client
  if (options?.keepalive !== 0) return
  const pingMs = 1_000 * Math.min(KEEPALIVE_SECONDS, watched.serverKeepAlive || Infinity)
  // Measure time by counting ticks, so that time in which this process was blocked does not count
  // as the broker's silence.
  let silentMs = 0
  let unpingedMs = 0
  const tick = scope.timer(() => {
    tick.within(TICK_MS)
    silentMs += TICK_MS
    unpingedMs += TICK_MS
    if (unpingedMs >= pingMs) {
      unpingedMs = 0
      stream?.write?.(PINGREQ)
    }
    const patienceMs = 1_500 * KEEPALIVE_SECONDS + MS_PER_BYTE * watched.unconfirmedBytes()
    if (silentMs > patienceMs) watched.handleSilence(silentMs)
  })
  tick.within(TICK_MS)
  stream?.on?.('data', () => {
    silentMs = 0
  })
}
