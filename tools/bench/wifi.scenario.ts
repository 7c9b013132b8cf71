/**
 * The programs of the table in docs/reference/benchmarks.md. The variable LYRE_BENCH_PROGRAM
 * chooses one: idle, sensor or chat.
 */

import type { Lyre } from 'lyre'
import { scenario } from 'lyre/sim'

export const READING_GAP_MS = 10_000
export const DISPLAYS = 2
const LINE_GAP_MS = 30_000
const LINE = 'x'.repeat(100)

/** A sensor only sets a value, and a display reads it. */
export const SENSOR_OPTIONS = { want: [] }

/** Does something again and again, from a random time on. */
function every(ms: number, act: () => void): void {
  setTimeout(() => setInterval(act, ms), Math.random() * ms)
}

function sense(lyre: Lyre): void {
  every(READING_GAP_MS, () => lyre.set('temperature', Math.round(200 + 50 * Math.random()) / 10))
}

function chat(lyre: Lyre): void {
  lyre.join('CHAT')
  every(LINE_GAP_MS, () => lyre.shout('CHAT', LINE))
}

export default scenario(({ program }) => {
  const { LYRE_BENCH_PROGRAM: name = 'idle' } = process.env
  if (name === 'sensor') {
    program('display', ({ lyre }) => void lyre.on('value', () => {}), { count: DISPLAYS })
    program(name, ({ lyre }) => sense(lyre), { node: SENSOR_OPTIONS })
  } else program(name, ({ lyre }) => name === 'chat' && chat(lyre))
})
