// What a project wants in the list of devices. `lyre dev`, `lyre sim` and `lyre install` share it.

import { DEFAULT_RIGHTS, EVERYONE, type Right } from '../../protocol/devices/rights.ts'
import type { Grants, Project, ProjectMachine, ProjectProgram } from './model.ts'

/** One rule of a role, as `lyre allow ROLE RIGHT PATTERN` adds it. */
export interface RoleRule {
  readonly role: string
  readonly right: Right
  readonly pattern: string
}

/** What the list of devices says about a machine. */
export interface DeviceDescription {
  readonly roles: readonly string[]
  /** The plain names that its nodes may have. */
  readonly nodes: readonly string[]
}

/** The commands that act for a built-in role. Their machine needs that role's rights too. */
const ROLES_OF_COMMANDS: ReadonlyMap<string, string> = new Map([
  ['web', 'tab'],
  ['mqtt', 'bridge'],
])

/** All rules that the project wants, each once. */
export function rulesOf(project: Project): RoleRule[] {
  const rules = [
    ...project.programs.flatMap((program) => rulesOfProgram(project, program)),
    ...[...project.roles].flatMap(([role, grants]) => rulesOfGrants(role, grants)),
  ]
  return [...new Map(rules.map((rule) => [formatRule(rule), rule])).values()]
}

/** The rights to take from `everyone` in a new list, for `*`, before rulesOf() are added. */
export function withdrawnRightsOf(project: Project): readonly Right[] {
  return project.roles.has(EVERYONE) ? DEFAULT_RIGHTS : []
}

/** The roles and reserved names of a machine. */
export function deviceOf({ programs, roles }: ProjectMachine): DeviceDescription {
  return {
    roles: [...new Set([...programs.map(({ role }) => role), ...roles])],
    nodes: [...new Set(programs.flatMap(({ nodes }) => nodes))],
  }
}

/** For example `tab may call pump.water`. */
export function formatRule({ role, right, pattern }: RoleRule): string {
  return right === 'join' ? `${role} may join` : `${role} may ${right} ${pattern}`
}

function rulesOfProgram(project: Project, program: ProjectProgram): RoleRule[] {
  const { role, kind, command, may } = program
  const rules = rulesOfGrants(role, may)
  const served = kind === 'lyre' ? ROLES_OF_COMMANDS.get(command[0] ?? '') : undefined
  if (served === undefined) return rules

  rules.push(...rulesOfGrants(role, project.roles.get(served) ?? new Map()))
  if (served === 'bridge') rules.push({ role, right: 'lead', pattern: `mqtt/${siteOf(command)}` })
  return rules
}

function rulesOfGrants(role: string, grants: Grants): RoleRule[] {
  return [...grants].flatMap(([right, patterns]) =>
    (right === 'join' ? ['*'] : patterns).map((pattern) => ({ role, right, pattern })),
  )
}

/** The site of a bridge, or `*` if its command does not name it. */
function siteOf(command: readonly string[]): string {
  const words = command.flatMap((word) => word.split(/(?<=^--site)=/))
  const index = words.lastIndexOf('--site')
  return index < 0 ? '*' : (words[index + 1] ?? '*')
}
