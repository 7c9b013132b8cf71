// The programs of a project that are commands of Lyre. They do not run in a simulation, which can
// explain why others fail.

import { matches } from '../../../protocol/base/glob-patterns.ts'
import type { Problem } from '../../../protocol/status/status.ts'
import type { Project, ProjectProgram } from '../../../src/project/model.ts'
import type { Lacked } from '../work/work-context.ts'

/** Its methods return the name of a program. */
export class LeftOutPrograms {
  readonly #programs: readonly (ProjectProgram & { readonly machine: string })[]

  constructor({ machines }: Project) {
    this.#programs = machines.flatMap(({ name: machine, programs }) =>
      programs.filter(({ kind }) => kind === 'lyre').map((program) => ({ ...program, machine })),
    )
  }

  findGiver(lacked: Lacked): string | undefined {
    return this.#programs.find(({ may, machine }) => {
      if (lacked === undefined) return [...may.keys()].some((right) => right !== 'call')
      if ('machine' in lacked) return machine === lacked.machine
      return may.get(lacked.right)?.some((pattern) => matches(pattern, lacked.name))
    })?.name
  }

  /** @param unserved the service that had no server, if the problem quotes the error of a call. */
  findCause({ code, subject, text }: Problem, unserved: string | undefined): string | undefined {
    // A stuck loop does not say what it waits for.
    if (code === 'round-stuck') return this.findGiver(undefined)
    if (code === 'no-majority') return this.findGiver({ right: 'lead', name: subject })
    if (unserved !== undefined) return this.findGiver({ right: 'serve', name: unserved })

    const words = text.split(/[\s,;:]+/)
    return this.#programs.find(({ name, nodes }) =>
      words.some((word) => nodes.includes(word) || word.endsWith(`/${name}`)),
    )?.name
  }
}
