// Decides when each machine of a project is installed.

import { awaitsCanary } from '../../libraries/updates/deploy/canaries.ts'
import { rankOf } from '../plan/machine-order.ts'
import type { Job } from '../plan/plan.ts'

/** As in a deploy. More machines would only share the same WiFi. */
export const BATCH = 5

/**
 * `unhealthy`: a new machine is installed, but its programs fail, perhaps for lack of another one.
 * `harmful`: it has failed where programs ran, so no further machine begins.
 */
export type Verdict = 'passed' | 'failed' | 'unhealthy' | 'harmful'

/**
 * Installs one machine at a time until one has passed, and then several. One copy of each running
 * program comes before the others.
 */
export async function runInBatches<Item extends Job>(
  jobs: readonly Item[],
  install: (job: Item, isRetry: boolean) => Promise<Verdict>,
  batch = BATCH,
): Promise<void> {
  const active = new Map<Item, Promise<void>>()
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
    const hasToWait = (): boolean =>
      awaitsCanary(triedBy(job), passed.flatMap(triedBy), [...active.keys()].flatMap(triedBy))
    while (active.size >= batch || hasToWait()) await Promise.race(active.values())
    if (isHalted) break

    // A new machine has no probation, so it proves too little for one whose programs run.
    const isProven = passed.some(({ isRunning }) => isRunning || !job.isRunning)
    const ended = attempt(job).then((): void => void active.delete(job))
    active.set(job, ended)
    if (!isProven || job.moves.length > 0) await ended
  }
  await Promise.all(active.values())

  // Retries come one at a time, because ssh may prompt again.
  while (!isHalted) {
    const [job] = [...unhealthy].find(([, passedCount]) => passedCount < passed.length) ?? []
    if (job === undefined) break
    await attempt(job)
  }
}

/** The names of the programs that have a probation in this turn. */
function triedBy({ isRunning, machine }: Job): string[] {
  return isRunning ? (machine.stated.programs ?? []).map(({ name }) => name) : []
}
