// The names of installed programs, and which of them a MACHINE[/PROGRAM] argument means.

import type { Peer } from '../../../src/index.ts'
import type { Project } from '../../../src/project/model.ts'

/** A program on some machine. */
export interface RemoteProgram {
  /** Its updater, which has the name of the machine. */
  readonly peer: Peer
  readonly app: string
  /** Empty if the application has a single, unnamed program. */
  readonly name: string
}

/** The programs that the user has asked for. */
export interface Selection {
  /** Empty for all. */
  readonly targets: readonly string[]
  readonly group: string | undefined
}

/** In a project, no target means all its machines, and a program needs no machine. */
export function targetsIn({ name: app, machines }: Project, words: readonly string[]): string[] {
  if (words.length === 0)
    return machines.flatMap(({ name, programs }) => (programs.length > 0 ? `${name}/${app}` : []))

  return words.flatMap((word) => {
    const hosts = machines.filter(({ programs }) => programs.some(({ name }) => name === word))
    const isProgram = hosts.length > 0 && !machines.some(({ name }) => name === word)
    return isProgram ? hosts.map(({ name }) => `${name}/${app}@${word}`) : word
  })
}

/** The full name, which tells two applications on one machine apart: `pi-1/shop@door`. */
export function labelOf({ peer, app, name }: RemoteProgram): string {
  return name === '' ? `${peer.name}/${app}` : `${peer.name}/${app}@${name}`
}

/** A program of the project has the name of its node, `pi-1/door`, and others their full name. */
export function shortLabelOf(program: RemoteProgram, projectName: string | undefined): string {
  const { peer, app, name } = program
  return app === projectName && name !== '' ? `${peer.name}/${name}` : labelOf(program)
}

/** The fields that name a program in a line of JSON. */
export function jsonOf({ peer, app, name }: RemoteProgram): Record<string, string> {
  return { machine: peer.name, app, program: name || app }
}

export function isOnMachine(target: string, machine: string): boolean {
  return target === machine || target.startsWith(`${machine}/`)
}

export function matchesProgram(target: string, program: RemoteProgram): boolean {
  const { peer, app, name } = program
  return [peer.name, `${peer.name}/${app}`, `${peer.name}/${name}`, labelOf(program)].includes(
    target,
  )
}

export function selectsMachine({ targets, group }: Selection, peer: Peer): boolean {
  if (group !== undefined && !peer.groups.includes(group)) return false
  return targets.length === 0 || targets.some((target) => isOnMachine(target, peer.name))
}

export function selectsProgram({ targets }: Selection, program: RemoteProgram): boolean {
  return targets.length === 0 || targets.some((target) => matchesProgram(target, program))
}

export function machineOf(name: string): string {
  return name.replace(/\/.*/s, '')
}
