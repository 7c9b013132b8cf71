// Writes small files with synchronous calls in a worker thread, many files per message. The thread
// pool of Node.js is slower: it wakes a thread and the event loop for each call, which costs
// several times as much as the call itself.

import type { Worker } from 'node:worker_threads'
import type { BulkWriter, WholeFile } from '../disk/file-system.ts'
import { encodePath } from './file-names.ts'
import { isLocal } from './syncfs.ts'

/** The most content in one message. */
const MESSAGE_BYTES = 131_072

/**
 * The worker's source is a string, so that bundlers need no file for it. It passes times as
 * strings, because Node.js treats a negative number as the current time.
 */
const PROGRAM = `
const fs = require('node:fs')
const { parentPort } = require('node:worker_threads')
const steps = {
  create(bytes, { path, offset, length, mode, seconds }) {
    const file = fs.openSync(path, 'wx', 0o600)
    try {
      if (fs.writeSync(file, bytes, offset, length) < length) return false
      if (seconds !== undefined) fs.futimesSync(file, String(seconds), String(seconds))
      fs.fchmodSync(file, mode)
      return true
    } finally {
      fs.closeSync(file)
    }
  },
  rename(_, { from, to }) {
    if (fs.lstatSync(to, { throwIfNoEntry: false })) return false
    fs.renameSync(from, to)
    return true
  },
}
const run = (bytes, job) => {
  try {
    return steps[job.type](bytes, job)
  } catch {
    return false
  }
}
parentPort.on('message', (batch) => {
  if (batch === null) parentPort.close()
  else {
    const { jobs, bytes } = batch
    parentPort.postMessage({ results: jobs.map((job) => run(bytes, job)), bytes }, [bytes.buffer])
  }
})
parentPort.postMessage('started')`

type Job =
  | { readonly type: 'rename'; readonly from: Path; readonly to: Path }
  | ({ readonly type: 'create'; readonly path: Path } & Place & Omit<WholeFile, 'content'>)

type Path = string | Uint8Array

/** The position of one file's content in the buffer of a message to the worker. */
interface Place {
  readonly offset: number
  readonly length: number
}

/** The worker's reply to one message. */
interface Answer {
  readonly results: readonly boolean[]
  readonly bytes: Uint8Array<ArrayBuffer>
}

/**
 * See `StartBulkWriter`. Only for local disks: with network drives or virus scanners, the thread
 * pool's concurrent calls are faster.
 */
export async function startBulkWriter(folder: string): Promise<BulkWriter | undefined> {
  try {
    if (!(await isLocal(folder))) return undefined
    const { Worker } = process.getBuiltinModule('node:worker_threads')
    // Limit the young generation, because uncollected garbage would otherwise multiply the thread's
    // memory use.
    const resourceLimits = { maxYoungGenerationSizeMb: 2 }
    const worker = new Worker(PROGRAM, { eval: true, execArgv: [], env: {}, resourceLimits })
    await new Promise((started, failed) => {
      worker.once('message', started).on('error', failed).once('exit', failed)
    })
    return new WriterThread(worker)
  } catch {
    // The process may lack permission to start threads.
    return undefined
  }
}

class WriterThread implements BulkWriter {
  readonly #worker: Worker
  readonly #ended: Promise<void>
  #isClosed = false
  /** The jobs for the next message to the worker. */
  #jobs: Job[] = []
  #bytes: Answer['bytes'] | undefined
  #offset = 0
  /**
   * Buffers that the worker has returned for reuse. Allocating one for each message would pile up
   * garbage.
   */
  readonly #spare: Answer['bytes'][] = []
  /** The resolvers of all pending jobs, the oldest first. */
  readonly #resolvers: ((isDone: boolean) => void)[] = []

  constructor(worker: Worker) {
    this.#worker = worker
    worker.on('message', ({ results, bytes }: Answer) => {
      if (bytes.length > 0) this.#spare.push(bytes)
      const resolvers = this.#resolvers.splice(0, results.length)
      for (const [index, resolve] of resolvers.entries()) resolve(results[index] === true)
    })
    this.#ended = new Promise((ended) => {
      worker.once('exit', () => {
        this.#isClosed = true
        for (const resolve of this.#resolvers.splice(0)) resolve(false)
        ended()
      })
    })
  }

  create(path: string, { content, mode, seconds }: WholeFile): Promise<boolean> {
    const { length } = content
    if (this.#isClosed || length > MESSAGE_BYTES) return Promise.resolve(false)
    if (this.#offset + length > MESSAGE_BYTES) this.#send()
    const offset = this.#offset
    this.#bytes ??= this.#spare.pop() ?? new Uint8Array(MESSAGE_BYTES)
    this.#bytes.set(content, offset)
    this.#offset += length
    return this.#run({ type: 'create', path: encodePath(path), offset, length, mode, seconds })
  }

  rename(from: string, to: string): Promise<boolean> {
    if (this.#isClosed) return Promise.resolve(false)
    return this.#run({ type: 'rename', from: encodePath(from), to: encodePath(to) })
  }

  close(): Promise<void> {
    this.#isClosed = true
    this.#send()
    this.#worker.postMessage(null)
    return this.#ended
  }

  /** The jobs of one turn of the event loop share a message. */
  #run(job: Job): Promise<boolean> {
    if (this.#jobs.push(job) === 1) setImmediate(() => this.#send())
    return new Promise((resolve) => this.#resolvers.push(resolve))
  }

  #send(): void {
    if (this.#jobs.length === 0) return
    const bytes = this.#bytes ?? new Uint8Array()
    this.#worker.postMessage({ jobs: this.#jobs, bytes }, [bytes.buffer])
    this.#jobs = []
    this.#bytes = undefined
    this.#offset = 0
  }
}
