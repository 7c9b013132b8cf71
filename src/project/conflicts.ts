// Finds settings that are valid alone, but do not fit the rest of the file.

import { posix } from 'node:path'
import { KEY_ONLY, OWNER } from '../../protocol/devices/rights.ts'
import { suggestName } from '../base/nearest-name.ts'
import type { FileSettings } from './format.ts'
import type { SettingPath } from './syntax.ts'
import { parseInnerPath } from './values.ts'

type Conflict = readonly [path: SettingPath, message: string]

const ROLE_LENGTH_MAX = 63
const JOIN_RULE = `all listed devices may join, so only the role ${KEY_ONLY} can have that right`

/** Neither name can have an @, so two applications never share a role. */
export function roleOf(application: string, program: string): string {
  return `${application}@${program}`
}

export function defaultDestinationOf(machine: string): string {
  return machine.includes('.') ? machine : `${machine}.local`
}

export function* conflictsIn(settings: FileSettings): Generator<Conflict> {
  yield* nameConflicts(settings)
  yield* programConflicts(settings)
  yield* machineConflicts(settings)
  yield* nodeConflicts(settings)
  yield* secretConflicts(settings)
  yield* roleConflicts(settings)
  yield* includeConflicts(settings)
  yield* mockConflicts(settings)
}

/** Names become folders, and macOS and Windows ignore their case. */
function* nameConflicts(settings: FileSettings): Generator<Conflict> {
  for (const section of ['programs', 'machines'] as const) {
    if (settings[section].size === 0) yield [[section], 'add at least one']
    const seen = new Map<string, string>()
    for (const name of settings[section].keys()) {
      const other = seen.get(name.toLowerCase())
      if (other) yield [[section, name], `it differs from ${other} only in case: rename one`]
      seen.set(name.toLowerCase(), name)
    }
  }
}

function* programConflicts(settings: FileSettings): Generator<Conflict> {
  for (const [name, { run, lyre, may }] of settings.programs) {
    const path = ['programs', name]
    if ((run === undefined) === (lyre === undefined)) {
      yield [path, 'a program needs either "run" with a file, or "lyre" with a command']
    }
    if (may?.has('join')) yield [[...path, 'may', 'join'], JOIN_RULE]
    const role = roleOf(settings.name, name)
    if (role.length > ROLE_LENGTH_MAX) {
      yield [path, `its role ${role} has more than ${ROLE_LENGTH_MAX} characters: shorten a name`]
    }
  }
}

function* machineConflicts({ machines, programs }: FileSettings): Generator<Conflict> {
  const destinations = new Map<string, string>()
  for (const [name, machine] of machines) {
    for (const [index, program] of machine.programs.entries()) {
      if (programs.has(program)) continue
      const advice = suggestName(program, [...programs.keys()], 'program')
      yield [['machines', name, 'programs', index], `there is no program ${program}; ${advice}`]
    }

    const { ssh = defaultDestinationOf(name) } = machine
    const other = destinations.get(ssh)
    if (other) yield [['machines', name], `${other} is also at ${ssh}: give each its own "ssh"`]
    destinations.set(ssh, name)
  }
}

function* nodeConflicts({ machines, programs }: FileSettings): Generator<Conflict> {
  const holders = new Map([...machines.keys()].map((name) => [name, name]))
  for (const [name, machine] of machines) {
    for (const [index, program] of machine.programs.entries()) {
      for (const node of programs.get(program)?.nodes ?? []) {
        const holder = holders.get(node) ?? name
        holders.set(node, holder)
        if (holder === name) continue
        yield [
          ['machines', name, 'programs', index],
          `${program} reserves the name ${node}, which the machine ${holder} has already: run it on one machine, or change its "nodes"`,
        ]
      }
    }
  }
}

function* secretConflicts({ env, machines, programs }: FileSettings): Generator<Conflict> {
  for (const [name, program] of programs) {
    for (const secret of program.secrets ?? []) {
      const message = `it is a secret of ${name}: move its value to .env`
      if (env?.has(secret)) yield [['env', secret], message]
      if (program.env?.has(secret)) yield [['programs', name, 'env', secret], message]
      for (const [host, machine] of machines) {
        const hasValue = machine.programs.includes(name) && machine.env?.has(secret)
        if (hasValue) yield [['machines', host, 'env', secret], message]
      }
    }
  }
}

function* roleConflicts({ roles }: FileSettings): Generator<Conflict> {
  for (const [role, grants] of roles ?? []) {
    if (role === OWNER) yield [['roles', role], 'owners have all rights, and no rules']
    if (role !== KEY_ONLY && grants.has('join')) yield [['roles', role, 'join'], JOIN_RULE]
  }
}

function* includeConflicts({ app = '.', include = [] }: FileSettings): Generator<Conflict> {
  const folder = posix.join(app, '/')
  for (const [index, path] of include.entries()) {
    if (!path.startsWith(folder) && !folder.startsWith(posix.join(path, '/'))) continue
    yield [['include', index], `${path} overlaps "app": name only what lies outside of ${app}`]
  }
}

/** A replacement never travels, so no machine may need it. */
function* mockConflicts({ mocks, programs }: FileSettings): Generator<Conflict> {
  for (const [original, replacement] of mocks ?? []) {
    const path = ['mocks', original]
    if (parseInnerPath(original) === replacement) yield [path, 'a file cannot replace itself']
    for (const [name, { run }] of programs) {
      if (run?.[0] !== replacement) continue
      yield [path, `${name} runs ${replacement}, but a replacement never reaches a machine`]
    }
  }
}
