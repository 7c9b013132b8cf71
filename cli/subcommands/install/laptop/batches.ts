// Decides when each machine of a project is installed.

import type { Move } from '../../../../src/fleet/plan/moves.ts'
import type { ProjectMachine } from '../../../../src/project/model.ts'

/** As in a deploy. More machines would only share the same WiFi. */
const BATCH = 5

export interface Job {
  readonly machine: ProjectMachine
  /** Whether programs run there, which a bad version would break. */
  readonly isRunning: boolean
  /** The programs that it takes over from other machines. */
  readonly moves: readonly Move[]
}

/**
 * `unhealthy`: a new machine is installed, but its programs fail, perhaps for lack of another one.
 * `harmful`: it has failed where programs ran, so no further machine begins.
 */
export type Verdict = 'passed' | 'failed' | 'unhealthy' | 'harmful'

/** Installs one machine at a time until one has passed, and then several. */
export async function runInBatches<Item extends Job>(
  jobs: readonly Item[],
  install: (job: Item, isRetry: boolean) => Promise<Verdict>,
): Promise<void> {
  const active = new Set<Promise<void>>()
  const passed: Item[] = []
  /** Each with the number of machines that had passed when it began. */
  const unhealthy = new Map<Item, number>()
  let isHalted = false

  const attempt = async (job: Item): Promise<void> => {
    const passedCount = passed.length
    const verdict = await install(job, unhealthy.delete(job))
    if (verdict === 'passed') passed.push(job)
    if (verdict === 'unhealthy') unhealthy.set(job, passedCount)
    if (verdict === 'harmful') isHalted = true
  }

  for (const job of jobs.toSorted((one, other) => rankOf(one) - rankOf(other))) {
    if (active.size >= BATCH) await Promise.race(active)
    if (isHalted) break

    // A new machine has no probation, so it proves too little for one whose programs run.
    const isProven = passed.some(({ isRunning }) => isRunning || !job.isRunning)
    const ended = attempt(job).then((): void => void active.delete(ended))
    active.add(ended)
    if (!isProven || job.moves.length > 0) await ended
  }
  await Promise.all(active)

  // Retries come one at a time, because ssh may prompt again.
  while (!isHalted) {
    const [job] = [...unhealthy].find(([, passedCount]) => passedCount < passed.length) ?? []
    if (job === undefined) break
    await attempt(job)
  }
}

/** Moved programs and services come first, because other programs may need them to start. */
function rankOf({ machine, moves }: Job): number {
  if (moves.length > 0) return 0
  return machine.programs.some(({ may }) => may.has('serve')) ? 1 : 2
}
