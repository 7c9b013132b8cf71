// Notices that a version crashes on a machine where it has passed its probation.
// Spec: facts.md.

import { crashesIn } from '../../../../protocol/updates/facts.ts'
import type { Installation } from './installations.ts'

/** The crashes of one version since the start of its rollout. */
export class RolloutCrashes {
  readonly #id: string
  /** The counts of an earlier deploy of the same version, by machine and program. */
  readonly #before: ReadonlyMap<string, number>

  constructor(id: string, installations: readonly Installation[]) {
    this.#id = id
    // If all machines run the version already, its crashes cannot spread any further.
    const isEverywhere = installations.every(({ versions }) => versions?.[0]?.id === id)
    const counts = installations.flatMap((machine) =>
      this.#list([machine]).map(({ key, count }): [string, number] => [
        key,
        isEverywhere ? Number.POSITIVE_INFINITY : count,
      ]),
    )
    this.#before = new Map(counts)
  }

  /** @returns why the rollout has to stop, if it has to. */
  find(installations: readonly Installation[]): string | undefined {
    return this.#list(installations).find(({ key, count }) => count > (this.#before.get(key) ?? 0))
      ?.text
  }

  #list(installations: readonly Installation[]): { key: string; count: number; text: string }[] {
    return installations.flatMap((machine) =>
      crashesIn(machine, this.#id).map(({ program, count, location }) => ({
        key: JSON.stringify([machine.peer.name, program]),
        count,
        text: describeCrash({ machine: machine.peer.name, program, location }),
      })),
    )
  }
}

export function describeCrash(crash: {
  readonly machine: string
  readonly program: string
  readonly location?: string | undefined
}): string {
  const { machine, program, location } = crash
  return `${program || 'the program'} has crashed on ${machine}${location ? `, at ${location}` : ''}`
}
