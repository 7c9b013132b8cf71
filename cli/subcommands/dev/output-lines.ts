// Formats the lines that `lyre dev` and its programs print.

import { createHash } from 'node:crypto'
import { basename } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { nodeNameOf, type Project } from '../../../project/model.ts'
import type { Colours } from '../../terminal/colours.ts'

const OWN_NAME = 'lyre dev'
/** A node gives this advice for a missing rule. Typed as it is, it would change the real list. */
const ALLOW_ADVICE = /An owner adds it with: lyre allow (\S+) (\w+) ("[^"]*"|'[^']*'|\S+)/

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

  const text = stripVTControlCharacters(line).replace(ALLOW_ADVICE, (_, role, right, pattern) => {
    const isProgram = project.programs.some((program) => role.includes(program.role))
    const place = isProgram ? `the program's "may"` : `the role ${role}`
    return `Add "${right}": ["${pattern.replaceAll(/^['"]|['"]$/g, '')}"] to ${place} in ${basename(project.file)}`
  })
  // The warnings of a node begin with its name.
  return `${prefix} ${text.startsWith(`${name}: `) ? text.slice(name.length + 2) : text}\n`
}
