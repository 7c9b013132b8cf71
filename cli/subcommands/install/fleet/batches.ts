// Decides when each machine of a project is installed.

import type { ProjectMachine } from '../../../../project/model.ts'
import type { Move } from './moves.ts'

/** As in a deploy. More machines would only share the same WiFi. */
const BATCH = 5

export interface Job {
  readonly machine: ProjectMachine
  /** Whether programs run there, which a bad version would break. */
  readonly isRunning: boolean
  /** The programs that it takes over from other machines. */
  readonly moves: readonly Move[]
}

/** `harmful`: it has failed where programs ran, so no further machine begins. */
export type Verdict = 'passed' | 'failed' | 'harmful'

/** Installs one machine at a time until one has passed, and then several. */
export async function runInBatches<Item extends Job>(
  jobs: readonly Item[],
  install: (job: Item) => Promise<Verdict>,
): Promise<void> {
  const active = new Set<Promise<void>>()
  const passed: Item[] = []
  let isHalted = false

  for (const job of jobs.toSorted((one, other) => rankOf(one) - rankOf(other))) {
    if (active.size >= BATCH) await Promise.race(active)
    if (isHalted) break

    // A new machine has no probation, so it proves too little for one whose programs run.
    const isProven = passed.some(({ isRunning }) => isRunning || !job.isRunning)
    const ended = install(job).then((verdict) => {
      if (verdict === 'passed') passed.push(job)
      if (verdict === 'harmful') isHalted = true
      active.delete(ended)
    })
    active.add(ended)
    if (!isProven || job.moves.length > 0) await ended
  }
  await Promise.all(active)
}

/** Moved programs and services come first, because other programs may need them to start. */
function rankOf({ machine, moves }: Job): number {
  if (moves.length > 0) return 0
  return machine.programs.some(({ may }) => may.has('serve')) ? 1 : 2
}
