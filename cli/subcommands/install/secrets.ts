// Decides which value a machine gets for each secret that the project file names.

import { readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { parseEnv } from 'node:util'
import type { Environment } from '../../../src/node/flag-options.ts'
import type { Described } from './project-settings.ts'
import type { Changes, Variable } from './settings.ts'

/** What this computer contributes. */
export interface SecretSources {
  readonly variables: Environment
  /** The secrets whose values on the machine are to be replaced. */
  readonly replaced: readonly string[]
}

interface SecretPlan {
  readonly secrets: Variable[]
  readonly steps: string[]
  readonly warnings: string[]
}

interface LocalSecret {
  readonly value: string
  readonly source: string
}

/** @throws Error if a secret has no value. */
export function planSecrets(
  { project, machine }: Described,
  saved: Changes,
  { variables, replaced }: SecretSources,
): SecretPlan {
  const known = new Set(project.programs.flatMap(({ secrets }) => secrets))
  // The message does not quote the word, which may be a value.
  if (!replaced.every((name) => known.has(name)))
    throw new Error(
      `--replace-secret takes the name of a secret: ${[...known].join(', ') || 'the project has none'}`,
    )

  const envFile = join(project.root, '.env')
  const local = readLocalSecrets(envFile, variables)
  const installed = new Map([...(saved.secrets ?? []), ...(saved.variables ?? [])])
  const needed = new Set(machine.programs.flatMap(({ secrets }) => secrets))
  const plan: SecretPlan = { secrets: [], steps: [], warnings: [] }
  const missing: string[] = []
  for (const name of needed) {
    const kept = replaced.includes(name) ? undefined : installed.get(name)
    const own = local.get(name)
    if (kept !== undefined) {
      const advice = `, which differs from that in ${own?.source}: --replace-secret ${name} replaces it`
      plan.secrets.push([name, kept])
      plan.steps.push(`keep its secret ${name}${own && own.value !== kept ? advice : ''}`)
    } else if (own !== undefined) {
      plan.secrets.push([name, own.value])
      plan.steps.push(`send the secret ${name} from ${own.source}`)
    } else missing.push(name)
  }
  if (missing.length > 0) {
    throw new Error(
      `nothing is installed, because there is no value for the secret ${missing.join(', ')}: set it in the environment, or in ${envFile}`,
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

/** The environment overrides the file. An empty value is none, as in a copy of `.env.example`. */
function readLocalSecrets(envFile: string, variables: Environment): Map<string, LocalSecret> {
  // A virtual environment of Python is a folder with this name.
  const isFile = statSync(envFile, { throwIfNoEntry: false })?.isFile()
  const text = isFile ? readFileSync(envFile, 'utf8').replace(/^\uFEFF/, '') : ''
  const entriesOf = (values: Environment, source: string): [string, LocalSecret][] =>
    Object.entries(values).flatMap(([name, value]) => (value ? [[name, { value, source }]] : []))
  return new Map([
    ...entriesOf(parseEnv(text), envFile),
    ...entriesOf(variables, 'the environment'),
  ])
}
