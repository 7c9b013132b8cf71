// Work for many: a queue of jobs, and workers that take from it. If a worker dies, another one gets
// its job. Start the queue: npm run example -- jobs queue [interface] [port] Start workers in other
// terminals: npm run example -- jobs worker [interface] [port]

import { setTimeout as sleep } from 'node:timers/promises'
import { createLyre, type Lyre } from 'lyre'
import { CallError, callContext, defineService, serve, use } from 'lyre/services'

interface Job {
  readonly id: number
  readonly text: string
}
interface Queue {
  /** Returns a job as soon as there is one. */
  take(): Job
  finish(id: number, result: string): void
}
const queue = defineService<Queue>('queue')

const TEXTS = ['one', 'two', 'three', 'four', 'five', 'six']
const WORK_MS = 500

/** Removes control characters, because a peer could send some that change the terminal. */
function show(line: string): void {
  console.log(line.replaceAll(/\p{Cc}/gu, ' '))
}

function runQueue(lyre: Lyre): void {
  const waiting: Job[] = TEXTS.map((text, id) => ({ id, text }))
  /** Jobs that somebody works on, with the uuid of the worker. */
  const taken = new Map<Job, string>()
  /** Workers that wait for a job, by uuid. */
  const idle = new Map<string, (job: Job) => void>()

  function deal(): void {
    for (const [worker, give] of idle) {
      const job = waiting.shift()
      if (job === undefined) return
      idle.delete(worker)
      taken.set(job, worker)
      give(job)
    }
  }

  serve(lyre, queue, {
    take: () =>
      new Promise((give) => {
        idle.set(callContext().peer.uuid, give)
        deal()
      }),
    finish(id, result) {
      const job = [...taken.keys()].find((job) => job.id === id)
      if (job === undefined) return
      taken.delete(job)
      show(`${callContext().peer.name} has finished job ${id}: ${result}`)
      if (taken.size + waiting.length > 0) return
      show('all jobs are finished')
      void lyre.stop()
    },
  })

  lyre.on('exit', ({ peer }) => {
    idle.delete(peer.uuid)
    for (const [job, worker] of taken) {
      if (worker !== peer.uuid) continue
      show(`${peer.name} is gone, and job ${job.id} is free again`)
      taken.delete(job)
      waiting.unshift(job)
    }
    deal()
  })
}

async function runWorker(lyre: Lyre): Promise<void> {
  // A worker waits as long as it takes, also for the queue.
  const jobs = use(lyre, queue, { timeoutMs: Infinity, findMs: Infinity })
  for (;;) {
    try {
      const { id, text } = await jobs.take()
      show(`working on job ${id}`)
      await sleep(WORK_MS)
      await jobs.finish(id, text.toUpperCase())
    } catch (error) {
      if (!(error instanceof CallError)) throw error
      if (error.code === 'stop') return
      show(error.message)
    }
  }
}

const [, , role = 'worker', address = '127.0.0.1', port = '5670'] = process.argv
const lyre = createLyre({ interface: address, beaconPort: Number(port), want: [] })
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => lyre.stop())
if (role === 'queue') runQueue(lyre)
await lyre.start()
show(`${role} ${lyre.name} has started`)
if (role !== 'queue') await runWorker(lyre)
