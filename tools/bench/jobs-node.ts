/**
 * One process of `npm run bench -- jobs`. Its argument is a task as JSON, and it answers with lines
 * of JSON.
 */

import { COMPILED_MS, fail, obey, tell } from './contender.ts'
import type { Place } from './feeds-clients.ts'
import { JOB_SYSTEMS } from './jobs-clients.ts'

/** What a process does. */
export interface JobTask extends Place {
  readonly system: keyof typeof JOB_SYSTEMS
  readonly role: 'host' | 'worker' | 'client'
  /** The most jobs that are between their adding and their result. */
  readonly inFlight: number
  /** How long each rate is measured. */
  readonly ms: number
  /** How many jobs have to be finished before that. */
  readonly finished: number
}

const JOB_BYTES = 100

const task: JobTask = JSON.parse(process.argv[2] ?? '{}')
const system = JOB_SYSTEMS[task.system]

async function measure(): Promise<void> {
  const run = await system.connect(task)
  let count = 0
  const keepInFlight = async (inFlight: number, isOver: () => boolean): Promise<void> => {
    const lane = async (): Promise<void> => {
      while (!isOver()) {
        const id = `order-${count++}`
        const job = id.padEnd(JOB_BYTES, 'x')
        if ((await run(id, job)) !== job) fail(`${id} has the result of another job`)
      }
    }
    await Promise.all(Array.from({ length: inFlight }, lane))
  }
  const rateOf = async (inFlight: number, ms: number): Promise<number> => {
    const begunAt = performance.now()
    const before = count
    await keepInFlight(inFlight, () => performance.now() > begunAt + ms)
    return (1_000 * (count - before)) / (performance.now() - begunAt)
  }

  // The processes meet, and the code warms up.
  await keepInFlight(1, () => count > 0)
  await rateOf(task.inFlight, COMPILED_MS)
  await keepInFlight(task.inFlight, () => count >= task.finished)
  const many = await rateOf(task.inFlight, task.ms)
  const one = await rateOf(1, task.ms)
  tell('many', { perSecond: many })
  tell('one', { perSecond: one })
}

process.on('uncaughtException', fail)
obey({})
if (task.role === 'client') await measure()
else {
  await (task.role === 'host' ? system.host(task) : system.work(task, task.inFlight))
  tell('ready')
}
