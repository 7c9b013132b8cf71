// Stops the old copies of moved programs, and starts them again if the move fails.

import type { Setup } from '../machine-setup.ts'
import type { Target } from '../ssh.ts'
import type { Move } from './moves.ts'

type Receiver = Pick<Setup, 'target' | 'print' | 'warn'>

/** A move whose old copy this run can reach. */
export interface OldCopy extends Move {
  readonly source: Pick<Target, 'control'>
}

/** The moves to one machine. */
export class Handover {
  readonly #receiver: Receiver
  readonly #copies: readonly OldCopy[]
  readonly #stopped: OldCopy[] = []

  constructor(receiver: Receiver, copies: readonly OldCopy[]) {
    this.#receiver = receiver
    this.#copies = copies
  }

  async stopOldCopies(): Promise<void> {
    for (const copy of this.#copies) {
      const { program, from, source } = copy
      this.#receiver.print(`stop ${program.name} on ${from}`)
      await source.control('stop', program.name).catch(({ message }: Error) => {
        throw new Error(`cannot stop ${program.name} on ${from}: ${message}`)
      })
      this.#stopped.push(copy)
    }
  }

  /** After a failure, starts each old copy unless the receiver may have kept the new one. */
  async undo(): Promise<void> {
    const { target, warn } = this.#receiver
    for (const { program, from, source } of this.#stopped) {
      try {
        const { settings } = await target.look()
        if (settings.programs?.some(({ name }) => name === program.name)) {
          warn(`${program.name} stays stopped on ${from}, because it is installed here`)
          continue
        }
        await source.control('start', program.name)
        warn(`${program.name} runs on ${from} again`)
      } catch {
        warn(`${program.name} is stopped on ${from}, and may not run here: run this command again`)
      }
    }
  }
}
