// Combines the settings of the project file with what only the machine has: its secrets, the
// tokens of its dashboards, and the folders of an installation that was made with flags.

import { randomBytes } from 'node:crypto'
import { basename } from 'node:path'
import {
  type Changes,
  commandOf,
  isDashboard,
  isPublic,
  merge,
  ownVariablesOf,
  type Program,
  type Settings,
  TOKEN_VARIABLE,
  type Variable,
} from '../../project/installed-settings.ts'
import { stateFolderOf, stateNameOf } from '../../project/machine-paths.ts'
import { type Described, settingsOf } from '../../project/project-settings.ts'
import { withStateFolders } from './renames.ts'
import { planSecrets, type SecretSources } from './secrets.ts'

/** The new settings of a machine, and what the user has to know about them. */
export interface SettingsPlan {
  readonly settings: Settings
  readonly steps: readonly string[]
  readonly warnings: readonly string[]
}

interface Sources extends SecretSources {
  /** The variables that stand for flags of this command, such as --allow-volatile. */
  readonly passedOn: readonly Variable[]
}

/** @throws Error if a secret has no value, or the only copy of a variable would be lost. */
export function planSettings(described: Described, saved: Changes, sources: Sources): SettingsPlan {
  const { project, machine } = described
  const stated = settingsOf(project, machine)
  const variables = [...sources.passedOn, ...(stated.publicVariables ?? [])]
  refuseLostVariables(described, saved, variables)
  const { secrets, steps, warnings } = planSecrets(described, saved, sources)
  const { packageName } = saved
  const wanted = merge(stated, { variables, publicVariables: variables, secrets, packageName })

  const isInstalled = (saved.programs ?? saved.main) !== undefined
  const former = merge(isInstalled ? {} : { programs: [] }, saved)
  const heir = heirOfUnnamed(former, wanted)
  const programs = withStateFolders(wanted.programs, former.programs).map((program) => ({
    ...withToken(program, wanted, former),
    ...(program.name === heir?.name && { wasUnnamed: true }),
  }))
  const settings = { ...wanted, programs }
  return {
    settings,
    steps: [
      ...steps,
      ...programs
        .filter(({ state, wasUnnamed }) => state ?? wasUnnamed)
        .map((one) => `keep the state of ${one.name} in ${stateFolderOf(project.name, one)}`),
    ],
    warnings: [...warnings, ...lossWarnings(described, former, settings)],
  }
}

function refuseLostVariables(
  { project, machine }: Described,
  saved: Changes,
  variables: readonly Variable[],
): void {
  const named = new Set([
    ...variables.map(([name]) => name),
    ...machine.programs.flatMap(({ env }) => [...env.keys()]),
    ...project.programs.flatMap(({ secrets }) => secrets),
  ])
  const lost = (saved.variables ?? [])
    .filter((variable) => !isPublic(variable, saved))
    .map(([name]) => name)
    .filter((name) => !named.has(name))
  if (lost.length === 0) return

  const lines = [
    `nothing is installed, because it has variables that ${basename(project.file)} lacks: ${lost.join(', ')}`,
    'To keep the value of a secret, add its name to "secrets" of the programs that need it.',
    `Add other variables to "env". An empty value removes one: "env": { "${lost[0]}": "" }`,
  ]
  throw new Error(lines.join('\n'))
}

/** The program that continues the unnamed one, which has no name to be recognized by. */
function heirOfUnnamed(former: Settings, { programs }: Settings): Program | undefined {
  const old = former.programs.find(({ name, wasUnnamed }) => name === '' || wasUnnamed)
  if (old === undefined) return undefined
  if (old.wasUnnamed) return programs.find(({ name }) => name === old.name)

  const words = commandOf(old, former)
  const files = programs.filter(({ kind }) => kind === 'run')
  const candidates = [
    files.filter(({ command }) => command?.join(' ') === words.join(' ')),
    files.filter(({ command }) => command?.[0] === words[0]),
    files,
  ]
  return candidates.find(({ length }) => length === 1)?.[0]
}

/** Each dashboard has its own token, so that the link of a read-only one opens no other. */
function withToken(program: Program, settings: Settings, former: Settings): Program {
  const variables = new Map([...settings.variables, ...ownVariablesOf(program, settings)])
  if (!isDashboard(program) || variables.has(TOKEN_VARIABLE)) return program
  const kept = former.programs.find(({ name }) => name === program.name)?.token
  return { ...program, token: kept ?? randomBytes(16).toString('base64url') }
}

function lossWarnings({ project }: Described, former: Settings, settings: Settings): string[] {
  const file = basename(project.file)
  const states = settings.programs.map((one) => stateNameOf(project.name, one))
  const warnings = former.programs
    .filter((one) => !states.includes(stateNameOf(project.name, one)))
    .map(
      (one) =>
        `it no longer runs ${one.name || commandOf(one, former)[0]}, whose state stays in ${stateFolderOf(project.name, one)}`,
    )

  const variables = new Map([
    ...settings.variables,
    ...settings.programs.flatMap((one) => ownVariablesOf(one, settings)),
  ])
  const secrets = new Map(settings.secrets)
  for (const [name, value] of former.variables) {
    if (secrets.has(name) || variables.get(name) === value) continue
    if (!variables.has(name)) warnings.push(`it no longer sets ${name}`)
    else if (!isPublic([name, value], former))
      warnings.push(`${file} replaces its value of ${name}`)
  }

  const privileges = (former.capabilities ?? []).filter(
    (one) => !settings.capabilities?.includes(one),
  )
  if (former.isRoot && !settings.isRoot) privileges.push('root')
  if (privileges.length > 0)
    warnings.push(`its programs lose privileges that ${file} lacks: ${privileges.join(', ')}`)

  const limits = [
    ['restartBlocked', 'restartBlockedMs'],
    ['memoryMax', 'memoryBytesMax'],
  ] as const
  for (const [name, key] of limits) {
    if (former[key] !== undefined && former[key] !== settings[key])
      warnings.push(`it had another value for "${name}"`)
  }
  return warnings
}
