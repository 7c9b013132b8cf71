/**
 * The world of test/support/world.ts without promises and without records, so that it can run a
 * million steps.
 */

import { World } from '../../test/support/world.ts'
import { expect } from './trial.ts'

/** A promise that has not settled after this number of turns never does. */
const TURNS_MAX = 10_000

export class QuickWorld extends World {
  /** Advances time, timer by timer. */
  pass(ms: number): void {
    const endAt = this.now + ms
    do this.run()
    while (this.ring(endAt))
  }

  /** Clears the records that a world keeps for other tests. */
  forget(): void {
    this.datagrams.length = 0
    let kept = 0
    for (const stream of this.streams) {
      if (stream.owner !== undefined) this.streams[kept++] = stream
    }
    this.streams.length = kept
  }

  /** Starts `act`, and advances time until its promise resolves. */
  async finish(act: Promise<void>): Promise<void> {
    let done = false
    const ended = act.finally(() => {
      done = true
    })
    for (let turns = 0; !done; turns++) {
      expect(turns < TURNS_MAX, 'it ends')
      this.run()
      for (let count = 0; count < 8 && !done; count++) await Promise.resolve()
      if (!done && turns > 8) this.pass(10)
    }
    await ended
  }
}
