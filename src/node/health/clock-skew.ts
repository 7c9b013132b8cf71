// Finds the peers whose wall clock is far from that of most nodes. A node cannot detect this about
// itself.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { CLOCK_SLACK_MS, type Problem } from '../../../protocol/status/status.ts'

/** The wall clock of a peer now, and how long ago the peer reported it. */
export interface PeerClock {
  readonly uuid: Uuid
  readonly wallMs: number
  readonly ageMs: number
}

const UNITS = Object.entries({ days: 86_400_000, h: 3_600_000 })

/**
 * A `clock-differs` warning for each peer whose clock is far from the median. Our own clock is not
 * the reference: it can be wrong too.
 */
export function clockProblems(clocks: readonly PeerClock[], ownMs: number): Map<Uuid, Problem> {
  const all = [ownMs, ...clocks.map(({ wallMs }) => wallMs)].sort((one, other) => one - other)
  const low = all[(all.length - 1) >> 1] as number
  const high = all[all.length >> 1] as number
  const usualMs = Math.min(high, Math.max(low, ownMs))
  const far = clocks.filter(({ wallMs }) => Math.abs(wallMs - usualMs) >= CLOCK_SLACK_MS)
  return new Map(far.map(({ uuid, wallMs, ageMs }) => [uuid, problemOf(wallMs - usualMs, ageMs)]))
}

function problemOf(aheadMs: number, ageMs: number): Problem {
  const sizeMs = Math.abs(aheadMs)
  const [unit, unitMs] = UNITS.find(([, ms]) => sizeMs >= 2 * ms) ?? ['min', 60_000]
  const size = `${Math.round(sizeMs / unitMs)} ${unit} ${aheadMs < 0 ? 'behind' : 'ahead of'}`
  const text = `its clock is ${size} that of the other machines, so their dates do not fit together: give all machines a time server`
  return { code: 'clock-differs', subject: '', text, severity: 'warning', ageMs, count: null }
}
