// The threads that play runs.

import { availableParallelism, totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { Worker } from 'node:worker_threads'
import type { Progress, Verdict } from '../runs/run.ts'
import type { Task, Told } from './thread.ts'

/** Receives the output of a run. */
export interface Audience {
  progress?(progress: Progress): void
  /** Lines of --trace. The run waits if several promises are still pending. */
  lines?(text: string): Promise<void> | undefined
  /** Lines of --trace-zre, in the same way. */
  capture?(text: string): Promise<void> | undefined
  /** Lines of --log, in the same way. */
  log?(text: string): Promise<void> | undefined
  /** Lines of --web, in the same way. */
  moments?(text: string): Promise<void> | undefined
}

/** The number of processor cores. */
export const CORES = availableParallelism()

const MIB = 2 ** 20
/** The share of the memory for all threads. A thousand nodes need more than the default of Node.js. */
const MEMORY_SHARE = 0.75
/** Nearly all objects are short-lived. A larger young generation is collected less often. */
const YOUNG_MIB = 96

/** Creates threads when they are needed, and keeps them for the next run. */
export class WorkerPool {
  readonly #file: string
  readonly #heapMib: number
  readonly #idle: RunWorker[] = []
  readonly #all = new Set<RunWorker>()

  /** @param file the file of the command. @param count the largest number of threads. */
  constructor(file: string, count: number) {
    this.#file = file
    const heap = getHeapStatistics().heap_size_limit / MIB
    this.#heapMib = Math.floor(Math.max(heap, (totalmem() / MIB) * MEMORY_SHARE) / count)
  }

  /** Plays one plan. The promise rejects if the thread dies. */
  async play(task: Task, audience: Audience = {}): Promise<Verdict> {
    const player = this.#idle.pop() ?? new RunWorker(this.#file, this.#heapMib)
    this.#all.add(player)
    try {
      const verdict = await player.play(task, audience)
      this.#idle.push(player)
      return verdict
    } catch (error) {
      this.#all.delete(player)
      throw error
    }
  }

  /** Ends all threads at once. Pending promises of play() never settle. */
  async end(): Promise<void> {
    await Promise.all([...this.#all].map((player) => player.end()))
  }
}

class RunWorker {
  readonly #gate = new Int32Array(new SharedArrayBuffer(4))
  readonly #worker: Worker

  constructor(file: string, heapMib: number) {
    // In a worker, the command only plays plans.
    this.#worker = new Worker(file, {
      workerData: this.#gate,
      resourceLimits: { maxOldGenerationSizeMb: heapMib, maxYoungGenerationSizeMb: YOUNG_MIB },
    })
  }

  play(task: Task, audience: Audience): Promise<Verdict> {
    const worker = this.#worker
    return new Promise((resolve, reject) => {
      const settle = () => {
        worker.off('message', hear)
        worker.off('error', fail)
      }
      const hear = (told: Told) => {
        if (told.type === 'progress') audience.progress?.(told.progress)
        else if (told.type !== 'verdict') {
          void this.#written(audience[told.type]?.(told.text))
        } else {
          settle()
          resolve(told.verdict)
        }
      }
      const fail = (error: Error) => {
        settle()
        reject(error)
      }
      worker.on('message', hear)
      worker.on('error', fail)
      worker.postMessage(task)
    })
  }

  async end(): Promise<void> {
    await this.#worker.terminate()
  }

  async #written(writing: Promise<void> | undefined): Promise<void> {
    await writing
    Atomics.sub(this.#gate, 0, 1)
    Atomics.notify(this.#gate, 0)
  }
}
