// Compares the settings that a machine has with those that it should have.
// Spec: facts.md.

import type { SettingsFacts, VersionFacts } from './facts.ts'

export type ServiceFacts = NonNullable<SettingsFacts['services']>[number]

/** One way in which a machine is not what it should be. */
export interface Difference {
  /** The words that follow the name of the machine, such as "lacks the program pump". */
  readonly text: string
  /** Whether even `lyre deploy --code-only` is refused. */
  readonly stopsDeploy: boolean
  /** Set if the machine may still be as its user wants it. Then nothing fails. */
  readonly isDoubt?: true
}

/** Stands for the digest of anything that is not in the project file, and may be a secret. */
export const WITHHELD = ''
/** `lyre install` sets these for its own flags, also if the project file lacks them. */
const PASSED_ON = /^LYRE_(PORT|MDNS|SCAN|IPV6|ALLOW_VOLATILE)$/

export const difference = (text: string): Difference => ({ text, stopsDeploy: false })
export const doubt = (text: string): Difference => ({ ...difference(text), isDoubt: true })

/** Why a machine must not switch to a version (facts.md 4.1). */
export function missedSettings(
  { needs = {} }: VersionFacts,
  machine: string,
  actual: SettingsFacts,
): string[] {
  const wanted = new Map(Object.entries(needs)).get(machine)
  const all = wanted ? compareSettings(wanted, actual) : []
  return all.flatMap(({ text, isDoubt }) => (isDoubt ? [] : text))
}

/** Whether a project file has stated these settings, so that their digests are known. */
export function isComparable({ services }: SettingsFacts): boolean {
  return services?.every(({ command }) => command !== WITHHELD) ?? false
}

/** @param wanted its `programs` have the file of each service, or an empty string. */
export function compareSettings(wanted: SettingsFacts, actual: SettingsFacts): Difference[] {
  if (actual.services === undefined)
    return [doubt('has unknown settings, because it announces none')]

  const surplus = new Set(actual.services)
  const missing: string[] = []
  const others: Difference[] = []
  for (const [index, program] of (wanted.services ?? []).entries()) {
    const runsFile = actual.programs?.includes(wanted.programs?.[index] ?? '')
    const service = [...surplus].find(({ name }) => name === program.name || (!name && runsFile))
    if (service === undefined) {
      missing.push(`lacks the program ${program.name}`)
      continue
    }
    surplus.delete(service)
    for (const [name, digest] of Object.entries(program.variables)) {
      if (digest === WITHHELD && !Object.hasOwn(service.variables, name))
        missing.push(`lacks the secret ${name} for ${program.name}`)
    }
    others.push(...compareServices(program, service))
  }

  for (const { name } of surplus)
    others.push(difference(`still runs ${name || 'a program without a name'}`))
  for (const [key, value] of Object.entries(wanted.settings ?? {})) {
    if ((actual.settings?.[key] ?? value) !== value)
      others.push(difference(`has another value for "${key}"`))
  }

  const distinct = [...new Map(others.map((one) => [one.text, one])).values()]
  return [
    ...missing.map((text) => ({ text, stopsDeploy: true })),
    ...(isComparable(actual) ? distinct : distinct.map(({ text }) => doubt(text))),
  ]
}

function compareServices(wanted: ServiceFacts, actual: ServiceFacts): Difference[] {
  if (actual.command === WITHHELD) return [doubt('was installed with flags')]

  const texts = wanted.command === actual.command ? [] : [`has another command for ${wanted.name}`]
  const present = new Map(Object.entries(actual.variables))
  for (const [name, digest] of Object.entries(wanted.variables)) {
    if (present.has(name) && present.get(name) !== digest)
      texts.push(`has another value for ${name}`)
    if (!present.has(name) && digest !== WITHHELD) texts.push(`lacks the variable ${name}`)
    present.delete(name)
  }
  const surplus = Array.from(present.keys(), (name) =>
    (PASSED_ON.test(name) ? doubt : difference)(`still sets ${name}`),
  )
  return [...texts.map(difference), ...surplus]
}
