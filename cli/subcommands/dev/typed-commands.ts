// What the user can type while `lyre dev` runs.

import type { Supervisor } from './supervisor.ts'

export const TYPING_HELP =
  'type "off NAME" or "on NAME" for a machine or program, "list" or "restart". Ctrl-C ends this'

/**
 * @param rebuild asks for a build and a restart.
 * @returns the lines of the answer.
 */
export async function executeLine(
  line: string,
  supervisor: Supervisor,
  rebuild: () => void,
): Promise<string[]> {
  const [command, ...words] = line.trim().split(/\s+/)
  const describe = (name: string): string => `${name} ${supervisor.stateOf(name)}`
  const { names } = supervisor
  if (command === '') return []
  if (command === 'list') return names.map(describe)
  if (command === 'restart' && words.length === 0) {
    rebuild()
    return []
  }
  if ((command !== 'on' && command !== 'off') || words.length === 0) return [TYPING_HELP]

  const unknown = words.find((word) => select(names, word).length === 0)
  if (unknown !== undefined)
    return [`no machine or program is called ${unknown}. There are: ${names.join(', ')}`]

  const chosen = words.flatMap((word) => select(names, word))
  if (command === 'on') supervisor.switchOn(chosen)
  else await supervisor.switchOff(chosen)
  return chosen.map(describe)
}

/** A machine wins over a program of the same name, which `MACHINE/PROGRAM` still reaches. */
function select(names: readonly string[], word: string): string[] {
  const ofMachine = names.filter((name) => name.startsWith(`${word}/`))
  return ofMachine.length > 0 ? ofMachine : names.filter((name) => `/${name}`.endsWith(`/${word}`))
}
