// Finds the programs that the project file has moved from one machine to another.

import { listNames } from '../../base/wording.ts'
import { UsageError } from '../../index.ts'
import type { Installation } from '../../libraries/files/index.ts'
import { APPS, STATES } from '../../project/machine-paths.ts'
import type { Project, ProjectMachine, ProjectProgram } from '../../project/model.ts'
import { commandFor } from '../common/typed-commands.ts'
import { removalCommand } from './comparison.ts'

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

/**
 * Finds the machines that have to stay as they are, because the other side of a move cannot be
 * installed in this run.
 * @returns the reason for each.
 */
export function findWaiting(
  project: Project,
  connected: readonly ProjectMachine[],
  installed: ReadonlyMap<string, readonly string[]>,
): Map<ProjectMachine, string> {
  const moves = findMoves(project, project.machines, installed)
  const isSeen = (machine: string): boolean => installed.has(machine)
  // A machine that has not answered may have had its copy all along, if there are several.
  const certain = moves.filter(
    ({ program, to }) =>
      isSeen(to) ||
      !project.machines.some(
        ({ name, programs }) => isSeen(name) && programs.some((one) => one.name === program.name),
      ),
  )

  const waiting = new Map<ProjectMachine, string>()
  const hold = (name: string, reason: string): void => {
    const machine = connected.find((one) => one.name === name)
    if (machine !== undefined && !waiting.has(machine)) waiting.set(machine, reason)
  }
  for (const { program, from, to } of certain) {
    if (connected.some(({ name }) => name === to)) continue
    hold(
      from,
      `nothing is installed, so that it keeps ${program.name} until ${to} can start it. When both are on, run: ${commandFor(project, 'install', from, to)}`,
    )
  }

  // The loop also visits the machines that it adds.
  for (const { name } of waiting.keys()) {
    for (const { program, from, to } of certain) {
      const reason = `nothing is installed, because the move of ${program.name} has to wait for ${name}`
      if (from === name) hold(to, reason)
      if (to === name) hold(from, reason)
    }
  }
  return waiting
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
          `${name} is new on ${to}. If it comes from ${listNames(unseen)}, its state and its maps stay there, and so does its old copy until you install that machine`,
      ),
  )
}

/**
 * @param connected the machines that this run can change.
 * @param replaced the secrets that get the value of this computer.
 * @returns what the user has to know before the move.
 * @throws UsageError if two nodes would have one reserved name, or a secret might change.
 */
export function reviewMove(
  project: Project,
  move: Move,
  connected: readonly string[],
  replaced: readonly string[] = [],
): string {
  const { program, from, to } = move
  const data = project.data.map((path) => `${APPS}/${project.name}/${path}`).join(', ')
  const dataNotice = data && `. The data in ${data} stays there too: copy what it needs`
  const notice = `${program.name} moves from ${from} to ${to} without its state, which stays in ${STATES}/${project.name} on ${from}${dataNotice}`
  if (connected.includes(from)) return notice

  const isListed = project.machines.some(({ name }) => name === from)
  const command = isListed
    ? commandFor(project, 'install', from, to)
    : removalCommand(project, from)
  const secret = program.secrets.find((name) => !replaced.includes(name))
  if (secret !== undefined) {
    const first = isListed ? '' : `list ${from} in the file with "programs": [], and `
    throw new UsageError(
      `nothing is installed, because ${program.name} has its secret ${secret} on ${from}. To send the value of this computer, add --replace-secret ${secret}. To keep it, ${first}run: ${commandFor(project, 'install', from, to)}`,
    )
  }
  if (program.nodes.length === 0) return `${notice}. It also runs there until you run: ${command}`
  throw new UsageError(
    `nothing is installed, because ${from} still runs ${program.name}, and only one node can be called ${program.nodes[0]}. Run: ${command}`,
  )
}

/** The names of the programs on each machine that tells them. */
export function announcedProgramsOf(installations: readonly Installation[]): Map<string, string[]> {
  return new Map(
    installations.flatMap(({ peer, services }) =>
      services ? [[peer.name, services.map(({ name }) => name)]] : [],
    ),
  )
}
