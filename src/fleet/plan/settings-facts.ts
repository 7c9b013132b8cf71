// What a machine announces of its settings, and how they differ from the project file.
// Spec: protocol/updates/facts.md.

import { createHash } from 'node:crypto'
import type { InstallationFacts } from '../../libraries/files/index.ts'
import {
  isPublic,
  type Program,
  type Settings,
  type Variable,
} from '../../project/installed-settings.ts'
import { announceSettings, differingSettings } from '../../project/machine-settings.ts'
import type { Project, ProjectMachine } from '../../project/model.ts'
import { settingsOf } from '../../project/project-settings.ts'

type Service = NonNullable<InstallationFacts['services']>[number]

interface SettingsFacts {
  readonly services: readonly Service[]
  readonly settings: Readonly<Record<string, string>>
}

/** One way in which a machine is not what the project file says. */
export interface Difference {
  /** The words that follow the name of the machine, such as "lacks the program pump". */
  readonly text: string
  readonly stopsDeploy: boolean
}

/** Stands for the digest of anything that is not in the project file, and may be a secret. */
const WITHHELD = ''

export function settingsFactsOf(settings: Settings): SettingsFacts {
  return {
    services: settings.programs.map((program) => serviceOf(program, settings)),
    settings: announceSettings(settings),
  }
}

function serviceOf(program: Program, settings: Settings): Service {
  const { name, kind, command, variables = [], secrets = [] } = program
  const digested = ([key, value]: Variable): Variable => [key, digestOf(value)]
  return {
    name,
    command: kind === undefined ? WITHHELD : digestOf([kind, command]),
    variables: Object.fromEntries([
      ...settings.variables.map((one) =>
        isPublic(one, settings) ? digested(one) : [one[0], WITHHELD],
      ),
      ...variables.map(digested),
      ...secrets.map((secret) => [secret, WITHHELD]),
    ]),
  }
}

function digestOf(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 8)
}

/** @param facts what the machine announces. An earlier Lyre announces less, or nothing. */
export function differencesOf(
  project: Project,
  machine: ProjectMachine,
  facts: InstallationFacts | undefined,
): Difference[] {
  if (facts?.services === undefined)
    return [{ text: 'has unknown settings, because its Lyre is older', stopsDeploy: false }]

  const { services, exclude = [] } = facts
  const wanted = settingsOf(project, machine)
  const surplus = new Set(services)
  const missing: string[] = []
  const others: string[] = []
  for (const program of wanted.programs) {
    const runsFile = facts.programs?.includes(program.command?.[0] ?? '')
    const service = [...surplus].find(({ name }) => name === program.name || (!name && runsFile))
    if (service === undefined) {
      missing.push(`lacks the program ${program.name}`)
      continue
    }
    surplus.delete(service)
    for (const secret of program.secrets ?? []) {
      if (!Object.hasOwn(service.variables, secret))
        missing.push(`lacks the secret ${secret} for ${program.name}`)
    }
    others.push(...compareServices(serviceOf(program, wanted), service))
  }

  for (const { name } of surplus) others.push(`still runs ${name || 'a program without a name'}`)
  for (const key of differingSettings(wanted, facts.settings))
    others.push(`has another value for "${key}"`)
  // A version brings its own patterns, so only further ones of the machine make a difference.
  for (const pattern of exclude)
    if (!wanted.exclude.some((one) => isSamePattern(one, pattern)))
      others.push(`still excludes ${pattern}`)

  return [
    ...missing.map((text) => ({ text, stopsDeploy: true })),
    ...Array.from(new Set(others), (text) => ({ text, stopsDeploy: false })),
  ]
}

/** A machine saves `./cache` and `dist/cache` as `/cache`. */
function isSamePattern(stated: string, saved: string): boolean {
  return stated === saved || (saved.startsWith('/') && stated.endsWith(saved))
}

function compareServices(wanted: Service, actual: Service): string[] {
  if (actual.command === WITHHELD) return ['was installed with flags']

  const texts = wanted.command === actual.command ? [] : [`has another command for ${wanted.name}`]
  const present = new Map(Object.entries(actual.variables))
  for (const [name, digest] of Object.entries(wanted.variables)) {
    if (present.has(name) && present.get(name) !== digest)
      texts.push(`has another value for ${name}`)
    if (!present.has(name) && digest !== WITHHELD) texts.push(`lacks the variable ${name}`)
    present.delete(name)
  }
  return [...texts, ...Array.from(present.keys(), (name) => `still sets ${name}`)]
}
