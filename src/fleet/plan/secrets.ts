// Decides which value a machine gets for each secret that the project file names.

import { join } from 'node:path'
import type { EnvValue } from '../../project/env-file.ts'
import type { Changes, Variable } from '../../project/installed-settings.ts'
import type { Described } from '../../project/project-settings.ts'
import type { MachineSecret } from './wanted.ts'

/** What this computer and the other machines contribute. */
export interface SecretSources {
  readonly local: ReadonlyMap<string, FoundSecret>
  /** The secrets whose values on the machine are to be replaced. */
  readonly replaced: readonly string[]
  /** The settings that other machines had before this run, by name. */
  readonly fleet?: ReadonlyMap<string, Changes> | undefined
  /** The copies whose values are unknown, so that those of this computer may be stale. */
  readonly unread?: readonly RunningCopy[] | undefined
  /** The machines that have, or were left with, another value than this computer. */
  readonly stale?: readonly MachineSecret[] | undefined
  /** Whether the machine has a new SD card, so that its former values are gone. */
  readonly isReplaced?: boolean | undefined
}

/** A program that runs with a secret on a machine outside this run. */
export interface RunningCopy {
  readonly machine: string
  readonly program: string
  readonly secret: string
  /** The id of its value, if its machine announces one. */
  readonly id: string | undefined
}

interface SecretPlan {
  readonly secrets: Variable[]
  readonly steps: string[]
  readonly warnings: string[]
}

export interface FoundSecret extends EnvValue {
  readonly source: string
  /** Another source on this computer, whose different value does not count. */
  readonly overrides?: string | undefined
}

/** @throws Error if a secret has no value, or only one that may be stale. */
export function planSecrets(
  { project, machine }: Described,
  saved: Changes,
  { local, replaced, fleet = new Map(), unread = [], stale = [], isReplaced }: SecretSources,
): SecretPlan {
  const known = new Set(project.programs.flatMap(({ secrets }) => secrets))
  // The message does not quote the word, which may be a value.
  if (!replaced.every((name) => known.has(name)))
    throw new Error(
      `--replace-secret takes the name of a secret: ${[...known].join(', ') || 'the project has none'}`,
    )

  const envFile = join(project.root, '.env')
  const installed = valuesOf(saved)
  const needed = new Set(machine.programs.flatMap(({ secrets }) => secrets))

  const plan: SecretPlan = { secrets: [], steps: [], warnings: [] }
  const missing: string[] = []
  for (const name of needed) {
    const kept = replaced.includes(name)
      ? undefined
      : findInstalled(name, { project, machine }, saved, fleet)
    const own = local.get(name)
    if (kept !== undefined) {
      const advice = `, which differs from that in ${own?.source}: --replace-secret ${name} replaces it`
      const step =
        kept.source === machine.name
          ? `keep its secret ${name}`
          : `send the secret ${name} from ${kept.source}`
      plan.secrets.push([name, kept.value])
      plan.steps.push(`${step}${own && own.value !== kept.value ? advice : ''}`)
    } else if (own !== undefined) {
      if (!replaced.includes(name)) refuseStale(name, machine, { unread, stale })
      if (own.refusal) throw new Error(own.refusal)
      if (isReplaced && !replaced.includes(name) && isOnlyHolder(name, { project, machine }))
        plan.warnings.push(
          `only the former SD card had the secret ${name}, so nothing shows whether the value in ${own.source} is the newest: if a colleague has changed it, they have to send it again with --replace-secret ${name}`,
        )
      if (own.overrides) plan.warnings.push(describeOverride(name, own.overrides))
      if (own.warning) plan.warnings.push(own.warning)
      plan.secrets.push([name, own.value])
      plan.steps.push(`send the secret ${name} from ${own.source}`)
    } else missing.push(name)
  }

  if (missing.length > 0) {
    throw new Error(
      `nothing is installed, because there is no value for the secret ${missing.join(', ')}: set it in the environment, or in ${envFile}\nIf its program runs on another machine, you can also install both in one command.`,
    )
  }

  const former = new Map(saved.secrets)
  for (const [name, value] of installed) {
    if (needed.has(name) || !(known.has(name) || former.has(name))) continue
    if (local.get(name)?.value === value || machine.env.has(name)) {
      plan.steps.push(`remove the secret ${name}, which none of its programs names`)
      continue
    }

    plan.secrets.push([name, value])
    plan.warnings.push(
      `none of its programs gets the secret ${name}. The value stays there for root, because this computer has no copy: to delete it, give the machine "env": { "${name}": "" }`,
    )
  }

  return plan
}

export function describeOverride(name: string, source: string): string {
  return `${name} of your environment overrides another value in ${source}: to use that, unset the variable`
}

function isOnlyHolder(secret: string, { project, machine }: Described): boolean {
  return !project.machines.some(
    ({ name, programs }) =>
      name !== machine.name && programs.some(({ secrets }) => secrets.includes(secret)),
  )
}

function refuseStale(
  name: string,
  { programs }: Described['machine'],
  { unread = [], stale = [] }: Pick<SecretSources, 'unread' | 'stale'>,
): void {
  const copy = unread.find(
    ({ secret, program }) => secret === name && programs.some((one) => one.name === program),
  )
  const holder = stale.find((one) => one.name === name)
  const why = copy
    ? `ssh cannot read the secret ${name} that ${copy.program} has on ${copy.machine}`
    : holder && `${holder.machine} has another value for the secret ${name}`
  if (why === undefined) return
  throw new Error(
    `nothing is installed, because ${why}, and the value of this computer may be stale: if it is right, add --replace-secret ${name}`,
  )
}

function valuesOf({ secrets = [], variables = [] }: Changes): Map<string, string> {
  return new Map([...secrets, ...variables])
}

/**
 * The value that the machine's programs have so far, here or on the machine that they leave.
 * Programs without one take that of the machine, or else the one that their other copies share.
 * @throws Error if they have different values, because a machine has only one.
 */
function findInstalled(
  secret: string,
  { project, machine }: Described,
  saved: Changes,
  fleet: ReadonlyMap<string, Changes>,
): FoundSecret | undefined {
  const valueAt = (source: string, settings: Changes): FoundSecret[] => {
    const value = valuesOf(settings).get(secret)
    return value === undefined ? [] : [{ value, source }]
  }
  const agree = (all: readonly FoundSecret[]): boolean =>
    all.every(({ value }) => value === all[0]?.value)

  const own = valueAt(machine.name, saved)
  const used: FoundSecret[] = []
  const ofCopies: FoundSecret[] = []
  for (const { name } of machine.programs.filter(({ secrets }) => secrets.includes(secret))) {
    const isProgram = (one: { readonly name: string }): boolean => one.name === name
    if (saved.programs?.some(isProgram) && own.length > 0) {
      used.push(...own)
      continue
    }
    for (const [source, settings] of fleet) {
      if (!settings.programs?.some(isProgram)) continue
      const stays = project.machines.find((one) => one.name === source)?.programs.some(isProgram)
      if (stays) ofCopies.push(...valueAt(source, settings))
      else used.push(...valueAt(source, settings))
    }
  }

  if (!agree(used)) {
    const sources = [...new Set(used.map(({ source }) => source))].join(' and ')
    throw new Error(
      `nothing is installed, because its programs have different values for the secret ${secret} on ${sources}, and a machine has only one: choose it with --replace-secret ${secret}`,
    )
  }
  return used[0] ?? own[0] ?? (agree(ofCopies) ? ofCopies[0] : undefined)
}
