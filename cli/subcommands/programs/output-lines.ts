// Prints the lines of programs, as text or as JSON.

import { sanitize } from '../../../src/base/wording.ts'
import type { Line } from '../../../src/fleet/common/program-messages.ts'
import { formatTime } from '../../shared/event-formatter.ts'
import { unlessAborted } from '../../shared/subcommand-runner.ts'
import { STYLE } from '../../terminal/control-characters.ts'
import type { ProgramVisit } from './program-visit.ts'
import { jsonOf, type RemoteProgram, shortLabelOf } from './targets.ts'

/** Resolves when the output has room for more. */
export async function printLines(
  visit: ProgramVisit,
  program: RemoteProgram,
  lines: readonly Line[],
): Promise<void> {
  const label = sanitize(shortLabelOf(program, visit.projectName))
  for (const { time, source, text } of lines) {
    visit.printJson({ event: 'output', time, ...jsonOf(program), source, text })

    const seconds = String(new Date(time).getSeconds()).padStart(2, '0')
    const author = source === 'systemd' ? `${label} (systemd)` : label
    const prefix = `${formatTime({ at: time, now: Date.now() })}:${seconds} ${author}:`
    // Colours are dropped here, and the stream spells out all other control characters.
    for (const row of text.replaceAll(STYLE, '').split('\n')) visit.print(`${prefix} ${row}`)
  }
  await unlessAborted(Promise.resolve(visit.output.ready()), visit.signal)
}
