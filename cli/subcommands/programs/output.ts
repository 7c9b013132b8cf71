// `lyre output`: shows what installed programs print.

import { sanitize } from '../../../src/base/wording.ts'
import { LINE_COUNT_MAX } from '../../../src/fleet/common/program-messages.ts'
import { integer } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { Follower } from './follower.ts'
import { printLines } from './output-lines.ts'
import { findPrograms } from './program-search.ts'
import {
  type ProgramSettings,
  type ProgramVisit,
  visitPrograms,
  withMachineSearch,
} from './program-visit.ts'
import { type RemoteProgram, shortLabelOf } from './targets.ts'

const LINE_COUNT = 50

/** The flags of `lyre output`. */
interface OutputSettings extends ProgramSettings {
  readonly follow?: true
  readonly lines?: number
}

/** Declares the flags and the action of `lyre output`. */
export function declare(subcommand: Subcommand): void {
  subcommand
    .argument('[machine...]', 'MACHINE or MACHINE/PROGRAM (default: all)')
    .option('--follow', 'also show new lines, until Ctrl-C')
    .option(
      '--lines <n>',
      `how many of the last lines of each program (default ${LINE_COUNT})`,
      integer(1, LINE_COUNT_MAX),
    )
  withMachineSearch(subcommand).addHelpText(
    'after',
    `
It asks the updaters of lyre install, and needs the same key and right as a
deploy. The lines go back to the last boot, also across crashes of a program.
With lyre.jsonc, it shows that project, and also takes a PROGRAM alone.

Examples:
  lyre output
  lyre output pi-1 pi-2 --follow
  lyre output pi-1/door --lines 500

Exit codes: 0: done; 1: a machine refused or is missing; 2: wrong usage.`,
  )
  subcommand.setAction(run)
}

function run(settings: OutputSettings, io: ProcessIo, targets: readonly string[]): Promise<number> {
  const { follow, lines: count = LINE_COUNT } = settings
  return visitPrograms({ ...settings, targets }, io, async (visit) => {
    const programs = await findPrograms(visit)
    if (follow) await new Follower(visit, count).run(programs)
    // The lines are not merged by time, because the clocks of machines differ and jump.
    else for (const program of programs) await showLast(visit, program, count)
  })
}

async function showLast(visit: ProgramVisit, program: RemoteProgram, count: number): Promise<void> {
  const label = sanitize(shortLabelOf(program, visit.projectName))
  try {
    let isEmpty = true
    for await (const { lines } of visit.client.read(program, { count, follow: false })) {
      isEmpty = false
      await printLines(visit, program, lines)
    }
    if (isEmpty) visit.warn(`${label} has no lines in the journal of this boot`)
  } catch (error) {
    visit.signal.throwIfAborted()
    visit.fail(`${label}: ${(error as Error).message}`, program.peer.name)
  }
}
