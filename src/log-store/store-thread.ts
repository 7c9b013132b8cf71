// The collector's end of the thread in which its stores run. The collector blocks only when its
// queue is full, and when it stops.

import { MessageChannel, receiveMessageOnPort, Worker } from 'node:worker_threads'
import { type LogLine, UsageError } from '../index.ts'
import { heapBytesOf } from '../json-lines/saved-json.ts'
import type { StoreNews, StoreTask, StoreWorkerData } from './store-worker.ts'
import { type Keeper, type StoreContext, type StoreSettings, Stores } from './stores.ts'

const QUEUE_BYTES_MAX = 32 * 2 ** 20

/** Stores that may do their work later, in the order of the calls. */
export interface QueuedStores {
  /** Whether a write or a sync has failed. */
  readonly isIncomplete: boolean
  /** @param written called when the stores have had the lines. */
  add(lines: readonly LogLine[], written: () => void): void
  /** Fsyncs all lines so far. Undefined if that is done already. */
  keep(isBlocking: boolean): Promise<void> | undefined
  /** Blocks until all calls so far are done. */
  drain(): void
  close(): void
}

/**
 * @param file the program that calls serveStores() in a thread. Without it, the stores run in this
 *   thread, as the virtual time of a simulation needs.
 * @throws UsageError if a store cannot be opened.
 */
export async function openStores(
  settings: StoreSettings,
  collector: Keeper,
  context: StoreContext,
  file: string | undefined,
): Promise<QueuedStores> {
  if (file !== undefined) {
    const thread = new StoreThread(collector, context)
    await thread.open(settings, file)
    return thread
  }

  const stores = new Stores(settings, collector, context)
  return {
    get isIncomplete(): boolean {
      return stores.isIncomplete
    },
    add(lines, written) {
      stores.add(lines)
      written()
    },
    keep: () => void stores.keep(),
    drain() {},
    close: () => stores.close(),
  }
}

class StoreThread implements QueuedStores {
  isIncomplete = false
  readonly #collector: Keeper
  readonly #context: StoreContext
  readonly #channel = new MessageChannel()
  readonly #doneCount = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  /** The tasks that the thread has not finished, oldest first. */
  readonly #queue: { readonly bytes: number; readonly done: () => void }[] = []
  readonly #problems = new Map<string, (() => void) | undefined>()
  #queueBytes = 0
  #worker: Worker | undefined
  #refuse: (error: Error) => void = () => {}
  #lastSync: Promise<void> = Promise.resolve()
  /** All calls of keep() during one sync share the next one. */
  #nextSync: Promise<void> | undefined

  constructor(collector: Keeper, context: StoreContext) {
    this.#collector = collector
    this.#context = context
  }

  async open(
    { save, saveMax, rotateSize, rotateTime, sqlite }: StoreSettings,
    file: string,
  ): Promise<void> {
    const { port1, port2: port } = this.#channel
    const storeSettings = { save, saveMax, rotateSize, rotateTime, sqlite }
    const workerData: StoreWorkerData = { storeSettings, port, doneCount: this.#doneCount }
    const worker = new Worker(file, { workerData, transferList: [port] })
    this.#worker = worker
    port1.on('message', (news: StoreNews) => this.#handleNews(news))
    try {
      await new Promise<void>((done, reject) => {
        this.#queue.push({ bytes: 0, done })
        this.#refuse = reject
        worker.on('error', reject)
      })
    } catch (error) {
      this.#end()
      throw error
    }
    worker.off('error', this.#refuse)
  }

  add(lines: readonly LogLine[], written: () => void): void {
    if (lines.length === 0) return
    const bytes = lines.reduce((sum, line) => sum + heapBytesOf(line), 0)
    this.#post({ type: 'add', lines }, written, bytes)
    this.#blockUntil(() => this.#queueBytes <= QUEUE_BYTES_MAX)
  }

  keep(isBlocking: boolean): Promise<void> | undefined {
    if (isBlocking) {
      void this.#sync()
      this.drain()
      return undefined
    }
    this.#nextSync ??= this.#lastSync.then(() => {
      this.#nextSync = undefined
      this.#lastSync = this.#sync()
      return this.#lastSync
    })
    return this.#nextSync
  }

  drain(): void {
    this.#blockUntil(() => this.#queue.length === 0)
  }

  close(): void {
    this.#post({ type: 'close' }, () => {})
    this.drain()
    this.#end()
  }

  #sync(): Promise<void> {
    const present = Array.from(this.#collector.lyre?.peers() ?? [], ({ uuid }) => ({ uuid }))
    return new Promise((resolve) => this.#post({ type: 'keep', present }, resolve))
  }

  #post(task: StoreTask, done: () => void, bytes = 0): void {
    this.#queue.push({ bytes, done })
    this.#queueBytes += bytes
    this.#channel.port1.postMessage(task)
  }

  #blockUntil(isMet: () => boolean): void {
    while (!isMet()) {
      const count = Atomics.load(this.#doneCount, 0)
      const received = receiveMessageOnPort(this.#channel.port1)
      if (received === undefined) Atomics.wait(this.#doneCount, 0, count)
      else this.#handleNews(received.message)
    }
  }

  #handleNews(news: StoreNews): void {
    if (news.type === 'done') {
      const task = this.#queue.shift()
      this.isIncomplete = news.isIncomplete
      this.#queueBytes -= task?.bytes ?? 0
      task?.done()
    } else if (news.type === 'keeps') this.#collector.keeps = news.keeps
    else if (news.type === 'report') {
      const { code, text, subject } = news
      this.#problems.set(subject, this.#collector.lyre?.report(code, text, { subject }))
    } else if (news.type === 'settle') this.#problems.get(news.subject)?.()
    else if (news.type === 'refused') this.#refuse(new UsageError(news.text))
    else this.#context[news.type](news.text)
  }

  #end(): void {
    this.#channel.port1.close()
    void this.#worker?.terminate()
  }
}
