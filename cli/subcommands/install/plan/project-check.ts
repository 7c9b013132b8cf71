// Compares the project on this computer with what a machine has, before anything changes there.

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Findings } from '../../../../src/fleet/plan/findings.ts'
import type { VersionEntry } from '../../../../src/libraries/files/index.ts'
import type { Changes } from '../../../../src/project/installed-settings.ts'
import { APPS } from '../../../../src/project/machine-paths.ts'
import { findPackageJson } from '../../../../src/project/package-json.ts'
import type { Described } from '../../../../src/project/project-settings.ts'

const OWN_SCRIPT = /^(?!node_modules\/).*\.[cm]?[jt]s$(?<!\.d\.[cm]?ts)/
const IMPORTS_LYRE = /\b(?:from|import|require)\s*\(?\s*['"]lyre(?:\/[\w-]+)?['"]/

/** The project that is being installed. */
interface Project {
  readonly app: string
  readonly folder: string
  readonly flags: { readonly replace?: true; readonly settingsOnly?: true }
  readonly described?: Described | undefined
  warn(line: string): void
}

/**
 * The saved settings on which this project builds, with its package name.
 * @throws Error if they belong to another package, unless the user wants to replace that.
 */
export function inheritSettings(
  { app, folder, flags, described, warn }: Project,
  { settings, packageNames }: Pick<Findings, 'settings' | 'packageNames'>,
): Changes {
  const packageName = findPackageJson(folder)?.name
  const [other] = packageNames
  if (packageName === undefined) return settings
  if (other === undefined || packageNames.includes(packageName)) return { ...settings, packageName }

  if (!flags.replace || flags.settingsOnly) {
    const lines = [
      `nothing is installed, because its ${app} is the package ${other}, and this one is ${packageName}`,
      described
        ? 'To run both, change "name" in the project file.'
        : 'To run both, give the folder of --app another name.',
      `To replace the code and the settings of ${other}, add --replace.`,
      'If you have only renamed the package, run lyre deploy with --replace first.',
    ]
    throw new Error(lines.join('\n'))
  }

  warn(
    `${packageName} replaces ${other}, without its programs, variables and privileges. The state, the data and the machine's own files stay`,
  )
  // Lyre's own variables stay, because they say how the machine reaches its network.
  const variables = settings.variables?.filter(([name]) => name.startsWith('LYRE_'))
  const { name, group, exclude } = settings
  return { name, group, exclude, variables, packageName }
}

/**
 * Notices that Lyre stays behind as a development dependency. A bundle needs no Lyre.
 * @param programs the files that the machine runs.
 * @throws Error if one of them imports Lyre. Another file only warns, because it may be a test.
 */
export function checkLyreTravels(
  { folder, warn }: Pick<Project, 'folder' | 'warn'>,
  entries: readonly VersionEntry[],
  programs: readonly string[],
): void {
  if (!findPackageJson(folder)?.devDependencies.includes('lyre')) return
  if (entries.some(({ name }) => name === 'node_modules/lyre')) return

  const importers = entries
    .filter(({ name }) => OWN_SCRIPT.test(name))
    .filter((entry) => entry.kind === 'file' && IMPORTS_LYRE.test(readFileSync(entry.path, 'utf8')))
    .map(({ name }) => name)
  const program = importers.find((name) => programs.includes(name))
  const text = `${program ?? importers[0]} imports lyre, which stays behind because package.json has it only in devDependencies: move it to dependencies`
  if (program !== undefined) throw new Error(text)
  if (importers.length > 0) warn(text)
}

/** Warns if the project has a `.env` outside the folder, which therefore does not travel. */
export function envFileWarnings({ app, folder }: Pick<Project, 'app' | 'folder'>): string[] {
  const path = join(findPackageJson(folder)?.folder ?? folder, '.env')
  if (!existsSync(path) || existsSync(join(folder, '.env'))) return []
  return [
    `${path} stays on this computer, because it is outside ${folder}: if the programs need its variables, add --env NAME=VALUE, or write ${APPS}/${app}/.env on the machine`,
  ]
}

/** Warns before a package is installed under a second name, as from a clone in another folder. */
export function secondCopyWarnings(
  { app, folder }: Pick<Project, 'app' | 'folder'>,
  packagesByApp: Findings['packagesByApp'],
): string[] {
  const copy = findOtherCopy({ app, folder }, packagesByApp)
  if (copy === undefined) return []
  const { name, other } = copy
  return [
    `it already has the package ${name} as ${other}, and ${app} will run beside that, with its own settings and state. To update ${other} instead, undo this with lyre install HOST --app ${folder} --remove, and rename the folder to ${other}`,
  ]
}

/** @throws Error if the machine has the project under another name, so that it would run twice. */
export function refuseSecondCopy(
  { app, folder }: Pick<Project, 'app' | 'folder'>,
  packagesByApp: Findings['packagesByApp'],
): void {
  const copy = findOtherCopy({ app, folder }, packagesByApp)
  if (copy === undefined) return
  const { name, other } = copy
  const lines = [
    `nothing is installed, because it already runs the package ${name} as ${other}`,
    `To keep its state and variables, set "name": "${other}" in the project file.`,
    `To begin afresh as ${app}, first run lyre install HOST --app ${other} --remove.`,
    'To run both, give each project a package.json with its own name.',
  ]
  throw new Error(lines.join('\n'))
}

/** Before the first install of `app`: the name of its package, and the application that has it. */
function findOtherCopy(
  { app, folder }: Pick<Project, 'app' | 'folder'>,
  packagesByApp: Findings['packagesByApp'],
): { readonly name: string; readonly other: string } | undefined {
  const name = findPackageJson(folder)?.name
  if (name === undefined || Object.hasOwn(packagesByApp, app)) return undefined
  const other = Object.keys(packagesByApp).find((one) => packagesByApp[one]?.includes(name))
  return other === undefined ? undefined : { name, other }
}
