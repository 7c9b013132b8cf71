// What a machine announces of its settings, and how they differ from the project file.
// Spec: protocol/updates/facts.md.

import { createHash } from 'node:crypto'
import {
  compareSettings,
  type Difference,
  difference,
  doubt,
  isComparable,
  type ServiceFacts,
  WITHHELD,
} from '../../../protocol/updates/settings-differences.ts'
import type { InstallationFacts, SettingsFacts } from '../../libraries/files/index.ts'
import {
  isPublic,
  type Program,
  type Settings,
  type Variable,
} from '../../project/installed-settings.ts'
import { announceSettings } from '../../project/machine-settings.ts'
import type { Project, ProjectMachine } from '../../project/model.ts'
import { settingsOf } from '../../project/project-settings.ts'

export function settingsFactsOf(settings: Settings): SettingsFacts {
  return {
    services: settings.programs.map((program) => serviceOf(program, settings)),
    settings: announceSettings(settings),
  }
}

function serviceOf(program: Program, settings: Settings): ServiceFacts {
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

/** What a version of the project needs on a machine. */
export function needsOf(project: Project, machine: ProjectMachine): SettingsFacts {
  return {
    programs: machine.programs.map(({ kind, command: [file = ''] }) =>
      kind === 'run' ? file : '',
    ),
    ...settingsFactsOf(settingsOf(project, machine)),
  }
}

/** @param facts what the machine announces. A plain fetcher announces less, or nothing. */
export function differencesOf(
  project: Project,
  machine: ProjectMachine,
  facts: InstallationFacts,
): Difference[] {
  // A setting that a machine does not announce is unset there.
  const settings = { ...announceSettings({}), ...facts.settings }
  const differences = compareSettings(needsOf(project, machine), { ...facts, settings })
  if (facts.services === undefined) return differences

  // A version brings its own patterns, so only further ones of the machine make a difference.
  const patterns = (facts.exclude ?? [])
    .filter((saved) => !project.exclude.some((stated) => isSamePattern(stated, saved)))
    .map((pattern) => `still excludes ${pattern}`)
  return [...differences, ...patterns.map(isComparable(facts) ? difference : doubt)]
}

/** A machine saves `./cache` and `dist/cache` as `/cache`. */
function isSamePattern(stated: string, saved: string): boolean {
  return stated === saved || (saved.startsWith('/') && stated.endsWith(saved))
}
