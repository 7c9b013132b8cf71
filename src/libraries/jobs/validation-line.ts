// Keeps the jobs that a node adds in their order while an asynchronous validator runs. It validates
// only some at a time, because a running validation takes several kilobytes.

import { copyData } from '../../../protocol/base/data-copies.ts'
import { Queue } from '../../../protocol/base/queue.ts'
import { isPromise, SerialQueue } from '../kit.ts'
import { inTurn } from './client-service.ts'
import { type QueueDefinition, toValidPayload } from './definition.ts'

const RUNNING_MAX = 512

export class ValidationLine {
  readonly #turns = new SerialQueue()
  /** Each function begins a validation. */
  readonly #waiting = new Queue<() => void>()
  #runningCount = 0

  /**
   * @returns the text of the job, or a promise that settles after those of all earlier jobs.
   * @throws as toValidPayload() does.
   */
  validate(queue: QueueDefinition, job: unknown): string | Promise<string> {
    if (this.#runningCount >= RUNNING_MAX) return this.#validateLater(queue, copyData(job))
    const text = toValidPayload(queue, 'job', job)
    return isPromise(text) || this.#runningCount > 0 ? this.#inOrder(text) : text
  }

  /** @param job a copy, because the program may change its data meanwhile. */
  #validateLater(queue: QueueDefinition, job: unknown): Promise<string> {
    return new Promise((resolve) => {
      this.#waiting.push(() => resolve(this.#inOrder(textOf(queue, job))))
    })
  }

  async #inOrder(text: string | PromiseLike<string>): Promise<string> {
    this.#runningCount++
    try {
      return await inTurn(this.#turns, text, String)
    } finally {
      this.#runningCount--
      this.#waiting.shift()?.()
    }
  }
}

/** It rejects instead of throwing. */
async function textOf(queue: QueueDefinition, job: unknown): Promise<string> {
  return await toValidPayload(queue, 'job', job)
}
