// Formats the lines that `lyre dev` and its programs print.

import { createHash } from 'node:crypto'
import { stripVTControlCharacters } from 'node:util'
import { nodeNameOf, type Project } from '../../../src/project/model.ts'
import type { Colours } from '../../terminal/colours.ts'

const OWN_NAME = 'lyre dev'

/** @param name the program that has printed the line. */
export function formatLine(
  project: Project,
  colours: Colours,
  line: string,
  name: string = OWN_NAME,
): string {
  const widths = project.machines.flatMap((machine) =>
    machine.programs.map((program) => nodeNameOf(machine, program).length),
  )
  const id = createHash('sha256').update(name).digest('hex')
  const prefix = colours.paint(id, `${name.padEnd(Math.max(OWN_NAME.length, ...widths))} |`)

  const text = stripVTControlCharacters(line)
  // The warnings of a node begin with its name.
  return `${prefix} ${text.startsWith(`${name}: `) ? text.slice(name.length + 2) : text}\n`
}
