// Finds the programs that the project file has moved from one machine to another.

import type { Project, ProjectMachine, ProjectProgram } from '../../../../project/model.ts'
import { UsageError } from '../../../../src/index.ts'
import { listNames } from '../../../shared/event-formatter.ts'
import { commandFor, removalCommand } from './comparison.ts'

export interface Move {
  readonly program: ProjectProgram
  /** The machine that has the old copy. */
  readonly from: string
  readonly to: string
}

/** @param installed the programs of each machine that has answered, by its name. */
export function findMoves(
  project: Project,
  chosen: readonly ProjectMachine[],
  installed: ReadonlyMap<string, readonly string[]>,
): Move[] {
  const keeps = (machine: string, program: string): boolean =>
    project.machines.some(
      ({ name, programs }) => name === machine && programs.some((one) => one.name === program),
    )
  const sourcesOf = ({ name }: ProjectProgram): string[] =>
    [...installed].flatMap(([from, names]) =>
      names.includes(name) && !keeps(from, name) ? from : [],
    )

  return chosen.flatMap(({ name: to, programs }) =>
    programs
      .filter(({ name }) => !installed.get(to)?.includes(name))
      .flatMap((program) => sourcesOf(program).map((from) => ({ program, from, to }))),
  )
}

/** Warns if a machine that has not answered may have the old copy of a program. */
export function unseenMoveWarnings(
  project: Project,
  chosen: readonly ProjectMachine[],
  installed: ReadonlyMap<string, readonly string[]>,
): string[] {
  const unseen = project.machines.map(({ name }) => name).filter((name) => !installed.has(name))
  const known = [...installed.values()].flat()
  if (unseen.length === 0 || known.length === 0) return []
  return chosen.flatMap(({ name: to, programs }) =>
    programs
      .filter(({ name }) => !known.includes(name))
      .map(
        ({ name }) =>
          `${name} is new on ${to}. If it comes from ${listNames(unseen)}, its state stays there, and so does its old copy until you install that machine`,
      ),
  )
}

/**
 * @param connected the machines that this run can change.
 * @returns what the user has to know before the move.
 * @throws UsageError if two nodes would have one reserved name.
 */
export function reviewMove(project: Project, move: Move, connected: readonly string[]): string {
  const { program, from, to } = move
  const notice = `${program.name} moves from ${from} to ${to} without its state, which stays in /var/lib/${project.name} on ${from}`
  if (connected.includes(from)) return notice

  const command = project.machines.some(({ name }) => name === from)
    ? commandFor(project, 'install', from, to)
    : removalCommand(project, from)
  if (program.nodes.length === 0) return `${notice}. It also runs there until you run: ${command}`
  throw new UsageError(
    `nothing is installed, because ${from} still runs ${program.name}, and only one node can be called ${program.nodes[0]}. Run: ${command}`,
  )
}
