// Checks that the code of a machine fits its settings.

import { formatSize } from '../../base/sizes.ts'
import { pluralize } from '../../base/wording.ts'
import type { VersionEntry } from '../../libraries/files/index.ts'
import type { NativePlan } from '../../libraries/updates/deploy/native-plan.ts'
import type { Settings } from '../../project/installed-settings.ts'
import {
  commandOf,
  filesOf,
  ownVariablesOf,
  programFactsOf,
} from '../../project/installed-settings.ts'
import { APPS } from '../../project/machine-paths.ts'
import { describeUnrunnable } from '../../project/typescript-needs.ts'
import { mainWarnings } from './project-check.ts'
import type { SeenMachine, SeenSource, SeenVersion } from './seen.ts'
import type { Wanted } from './wanted.ts'

/** The version that a machine gets. */
export interface CodePlan extends Pick<SeenVersion, 'native' | 'facts' | 'entries'> {
  /** The lines that announce the build of native packages, and the upload. */
  readonly building: readonly string[]
  readonly copying: string
  readonly warnings: readonly string[]
  /** How many of its programs are known to start a node. */
  readonly nodeCount: number
  /** What may hide these nodes from all other machines. The text of a program cannot prove it. */
  readonly doubts: readonly string[]
}

/**
 * @returns undefined if the machine keeps its code.
 * @throws Error if a program could not run.
 */
export function planCode(
  { app, folder }: Wanted,
  source: SeenSource,
  one: SeenMachine,
  settings: Settings,
): CodePlan | undefined {
  const { version } = one
  if (version instanceof Error) throw version
  if (version === undefined) return void checkActiveVersion(app, one, settings)

  const { native, facts, entries, texts } = version
  const files = [...new Set(filesOf(settings))]
  checkPrograms(folder, entries, settings)
  checkTypeScript(one, version, settings)

  // The variable replaces the option of a program.
  const hasInterface = settings.variables.some(([name]) => name === 'LYRE_INTERFACE')
  const doubts = files
    .filter((file) => !hasInterface && texts.get(file)?.isOnLoopback)
    .map(
      (file) =>
        `${file} has interface: '127.0.0.1', so no other machine will see it: remove that option, or set LYRE_INTERFACE ("env" in a project file, otherwise --env LYRE_INTERFACE=wlan0)`,
    )
  const warnings = [
    ...version.warnings,
    ...mainWarnings(folder, source.main, programFactsOf(settings)),
    ...checkLyreTravels(version.filesWithoutLyre, files),
    ...doubts,
  ]

  const sizes = entries.flatMap((entry) => (entry.kind === 'file' ? entry.bytes : []))
  const size = `${pluralize(sizes.length, 'file')}, ${formatSize(sizes.reduce((sum, bytes) => sum + bytes, 0))}`
  const copying = `copy ${app} and its packages to ${APPS}/${app}: ${size}`
  const nodeCount = files.filter((file) => texts.get(file)?.startsNode).length
  return {
    native,
    facts,
    entries,
    building: describeBuilds(native),
    copying,
    warnings,
    nodeCount,
    doubts,
  }
}

/** @throws Error if the settings do not fit the version that the machine has. */
function checkActiveVersion(
  app: string,
  { findings, missingFiles }: SeenMachine,
  settings: Settings,
): void {
  const refuse = (why: string): never => {
    throw new Error(`${why}: leave out --settings-only`)
  }
  if (!findings.units.some(({ author }) => author === 'install'))
    refuse(`${app} is not installed there`)
  if (settings.group !== findings.settings.group) refuse('a version belongs to its --group')

  const missing = settings.programs
    .filter(({ kind }) => kind !== 'lyre')
    .map((program) => commandOf(program, settings)[0] ?? 'main.js')
    .find((file) => missingFiles.includes(file))
  if (missing !== undefined)
    refuse(`these settings need new code, because there is no ${APPS}/${app}/${missing}`)
}

/**
 * @param importers the files that import a Lyre which stays behind.
 * @returns a warning for a file that no program runs, because that may be a test.
 * @throws Error for the file of a program.
 */
export function checkLyreTravels(
  importers: readonly string[],
  programs: readonly string[],
): string[] {
  const program = importers.find((name) => programs.includes(name))
  const text = `${program ?? importers[0]} imports lyre, which stays behind because package.json has it only in devDependencies: move it to dependencies`
  if (program !== undefined) throw new Error(text)
  return importers.length > 0 ? [text] : []
}

/** @throws Error if a program's main file is not among the `entries` to upload. */
function checkPrograms(folder: string, entries: readonly VersionEntry[], settings: Settings): void {
  for (const program of settings.programs) {
    if (program.kind === 'lyre') continue
    const [file] = commandOf(program, settings)
    if (file !== undefined && entries.some(({ name }) => name === file)) continue
    if (program.kind === 'run')
      throw new Error(`${program.name} runs ${file}, which does not travel: check "exclude"`)
    const flag = program.command === undefined ? '--main' : '--program'
    throw new Error(
      `${folder} has no ${file ?? 'main.mjs, main.js or index.js'}: name the file to run with ${flag}`,
    )
  }
}

/** @throws Error if a program loads TypeScript that the machine's Node.js cannot run. */
function checkTypeScript(
  { findings }: SeenMachine,
  { texts }: SeenVersion,
  settings: Settings,
): void {
  for (const program of settings.programs.filter(({ kind }) => kind !== 'lyre')) {
    const [file = ''] = commandOf(program, settings)
    const variables = [...settings.variables, ...ownVariablesOf(program, settings)]
    const why = describeUnrunnable(texts.get(file)?.typeScript, findings.native.platform, variables)
    if (why !== undefined) throw new Error(why)
  }
}

/** The line that announces the step, if npm has to run. */
function describeBuilds({ missing }: NativePlan): string[] {
  if (missing.length === 0) return []
  const ids = missing.map(({ name, version }) => `${name}@${version}`).join(', ')
  return [
    `build the native addons of ${ids} with the machine's npm, which runs their install scripts as root. This can take many minutes`,
  ]
}
