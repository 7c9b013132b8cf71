// Stops the old copies of moved programs, and starts them again if the move fails.

import type { Move } from '../plan/moves.ts'
import type { Setup } from './machine-setup.ts'
import type { Target } from './ssh.ts'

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

  /** After a failure, removes the new copies and starts the old ones, so a retry is a move too. */
  async undo(): Promise<void> {
    const { target, warn } = this.#receiver
    for (const { program, from, source } of this.#stopped) {
      try {
        await target.control('remove', program.name).catch(async () => {
          await target.control('stop', program.name)
          warn(stillInstalled(program.name))
        })
        await source.control('start', program.name)
        warn(`${program.name} runs on ${from} again`)
      } catch {
        warn(`${program.name} is stopped on ${from}, and may not run here: run this command again`)
      }
    }
  }
}

/** Removes a stopped copy whose receivers have passed, although its own machine has not. */
export async function removeOldCopy(
  { program, to, source }: OldCopy,
  warn: (line: string) => void,
): Promise<void> {
  await source.control('remove', program.name).then(
    () => warn(`it no longer has ${program.name}, which runs on ${to}`),
    () => warn(stillInstalled(program.name)),
  )
}

function stillInstalled(program: string): string {
  return `${program} is stopped here, but the next boot or deploy starts it: run this command again`
}
