// Fair queueing for received messages, and round-robin for sent ones. Spec: sockets.md 3.1 and 3.2.

import { Queue } from '../base/queue.ts'
import type { Frames, Pipe } from './pipe.ts'

/** Reads one message from each pipe in turn, also from pipes whose peer is gone. */
export class FairQueue {
  readonly #pipes = new Queue<Pipe>()

  put(pipe: Pipe, frames: Frames): void {
    pipe.put(frames)
    if (pipe.isInFairQueue) return
    pipe.isInFairQueue = true
    this.#pipes.push(pipe)
  }

  /** The pipe that has the next message. */
  get next(): Pipe | undefined {
    for (;;) {
      const pipe = this.#pipes.first
      if (pipe === undefined || pipe.first !== undefined) return pipe
      pipe.isInFairQueue = false
      this.#pipes.shift()
    }
  }

  take(): Frames | undefined {
    const pipe = this.next
    if (pipe === undefined) return undefined
    const frames = pipe.take()
    this.#pipes.shift()
    if (pipe.first === undefined) pipe.isInFairQueue = false
    else this.#pipes.push(pipe)
    pipe.wake()
    return frames
  }
}

/** Chooses pipes in turn, and skips full and withdrawn ones. */
export class RoundRobin {
  readonly #pipes: Pipe[] = []
  #index = 0

  get size(): number {
    return this.#pipes.length
  }

  get hasRoom(): boolean {
    return this.#pipes.some(isEligible)
  }

  add(pipe: Pipe): void {
    this.#pipes.push(pipe)
  }

  remove(pipe: Pipe): void {
    const index = this.#pipes.indexOf(pipe)
    this.#pipes.splice(index, 1)
    if (index < this.#index) this.#index--
  }

  choose(): Pipe | undefined {
    const pipes = this.#pipes
    for (let count = pipes.length; count > 0; count--) {
      if (this.#index >= pipes.length) this.#index = 0
      const pipe = pipes[this.#index++] as Pipe
      if (isEligible(pipe)) return pipe
    }
    return undefined
  }
}

function isEligible(pipe: Pipe): boolean {
  return pipe.canWrite && !pipe.isWithdrawn
}
