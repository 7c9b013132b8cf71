// Plays runs in the main thread, because debuggers such as `node inspect` do not attach to workers.

import { EventEmitter } from 'node:events'
import type { Setup, Task } from './thread-messages.ts'

/** Stands in for a `Worker`. Messages pass at once, so that output is complete at a breakpoint. */
export class LocalWorker extends EventEmitter {
  readonly #tasks = new EventEmitter()

  constructor(setup: Setup) {
    super()
    const port = Object.assign(this.#tasks, {
      postMessage: (message: unknown) => void this.emit('message', message),
    })
    import('./worker-tasks.ts')
      .then(({ playTasksHere }) => playTasksHere(port, setup))
      .catch((error) => this.emit('error', error))
  }

  postMessage(task: Task): void {
    setImmediate(() => this.#tasks.emit('message', task))
  }

  /** Takes no further task. A run that has begun cannot be stopped. */
  terminate(): void {
    this.#tasks.removeAllListeners()
  }
}
