// Names --dev if a command finds no peer while `lyre dev` runs its project.

import type { Lyre } from '../../src/index.ts'
import type { NodeSettings } from './flags.ts'
import type { ProcessIo } from './process-io.ts'

/** A command that keeps running gives the hint after this time, and any other at its end. */
const SEARCH_MS = 3_000
const HINT = 'no peer is here, but lyre dev runs this project: add --dev to reach its programs'

/** Call it before the node starts. */
export function hintAtDev(lyre: Lyre, { isBesideDev }: NodeSettings, { errors }: ProcessIo): void {
  if (!isBesideDev) return

  const end = (): void => {
    timer.set(Number.POSITIVE_INFINITY)
    lyre.off('enter', end).off('stop', hint)
  }
  const hint = (): void => {
    end()
    errors.write(`lyre: ${HINT}\n`)
  }
  const timer = lyre.host.clock.timer(hint)
  lyre.once('start', () => timer.set(lyre.host.clock.now() + SEARCH_MS))
  lyre.on('enter', end).on('stop', hint)
}
