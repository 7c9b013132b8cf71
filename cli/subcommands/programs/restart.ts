// `lyre restart`: restarts one installed program.

import { sanitize } from '../../../src/base/wording.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { findPrograms } from './program-search.ts'
import {
  type ProgramSettings,
  type ProgramVisit,
  visitPrograms,
  withMachineSearch,
} from './program-visit.ts'
import { jsonOf, labelOf, type RemoteProgram, shortLabelOf } from './targets.ts'

/** Declares the flags and the action of `lyre restart`. */
export function declare(subcommand: Subcommand): void {
  subcommand.argument('<machine>', 'MACHINE, or MACHINE/PROGRAM if it has several')
  withMachineSearch(subcommand).addHelpText(
    'after',
    `
It asks the updater of lyre install, and needs the same key and right as a
deploy. It waits until the program has loaded. With lyre.jsonc, the name of a
program is enough if only one machine runs it.

Examples:
  lyre restart pi-1
  lyre restart pi-1/door

Exit codes: 0: it runs again; 1: it crashed, or the machine refused or is
missing; 2: wrong usage.`,
  )
  subcommand.setAction(restartProgram)
}

/** @returns the exit code. */
export function restartProgram(
  settings: ProgramSettings,
  io: ProcessIo,
  target: string,
): Promise<number> {
  return visitPrograms({ ...settings, targets: [target] }, io, async (visit) => {
    const found = await findPrograms(visit)
    const exact = found.filter((program) => labelOf(program) === target)
    const [program, ...others] = exact.length > 0 ? exact : found
    if (program === undefined || visit.hasFailed()) return
    if (others.length === 0) return restart(visit, program)

    const labels = new Set([program, ...others].map(labelOf))
    const why =
      labels.size > 1
        ? `${target} means several programs. Name one: ${[...labels].join(', ')}`
        : `several machines are called ${program.peer.name}: rename one with lyre install --as`
    visit.fail(`nothing was restarted, because ${why}`, program.peer.name)
  })
}

async function restart(visit: ProgramVisit, program: RemoteProgram): Promise<void> {
  const label = sanitize(shortLabelOf(program, visit.projectName))
  visit.print(`asking for a restart of ${label}`)
  try {
    await visit.client.restart(program)
    visit.print(`${label} runs again`)
    visit.printJson({ reply: 'restart', ...jsonOf(program) })
  } catch (error) {
    visit.signal.throwIfAborted()
    visit.fail(`${label}: ${(error as Error).message}`, program.peer.name)
  }
}
