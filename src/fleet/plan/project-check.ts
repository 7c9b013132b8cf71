// Compares the project on this computer with what a machine has, before anything changes there.

import type { InstallationFacts } from '../../libraries/files/index.ts'
import type { Changes } from '../../project/installed-settings.ts'
import type { Described } from '../../project/project-settings.ts'
import type { Findings } from './findings.ts'
import type { Order } from './wanted.ts'

/** The project that is being installed. */
interface Application {
  readonly app: string
  readonly folder: string
  readonly packageName: string | undefined
  readonly order: Order
  readonly described?: Described | undefined
  warn(line: string): void
}

/**
 * The saved settings on which this project builds, with its package name.
 * @throws Error if they belong to another package, unless the user wants to replace that.
 */
export function inheritSettings(
  { app, packageName, order, described, warn }: Application,
  { settings, packageNames }: Pick<Findings, 'settings' | 'packageNames'>,
): Changes {
  const [other] = packageNames
  if (packageName === undefined) return settings
  if (other === undefined || packageNames.includes(packageName)) return { ...settings, packageName }

  if (!order.replace || order.settingsOnly) {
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

/** Warns before a package is installed under a second name, as from a clone in another folder. */
export function secondCopyWarnings(
  { app, folder, packageName }: Pick<Application, 'app' | 'folder' | 'packageName'>,
  packagesByApp: Findings['packagesByApp'],
): string[] {
  const copy = findOtherCopy({ app, packageName }, packagesByApp)
  if (copy === undefined) return []
  const { name, other } = copy
  return [
    `it already has the package ${name} as ${other}, and ${app} will run beside that, with its own settings and state. To update ${other} instead, undo this with lyre install HOST --app ${folder} --remove, and rename the folder to ${other}`,
  ]
}

/** @throws Error if the machine has the project under another name, so that it would run twice. */
export function refuseSecondCopy(
  { app, packageName }: Pick<Application, 'app' | 'packageName'>,
  packagesByApp: Findings['packagesByApp'],
): void {
  const copy = findOtherCopy({ app, packageName }, packagesByApp)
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
  { app, packageName: name }: Pick<Application, 'app' | 'packageName'>,
  packagesByApp: Findings['packagesByApp'],
): { readonly name: string; readonly other: string } | undefined {
  if (name === undefined || Object.hasOwn(packagesByApp, app)) return undefined
  const other = Object.keys(packagesByApp).find((one) => packagesByApp[one]?.includes(name))
  return other === undefined ? undefined : { name, other }
}

/** Warns if the project has got another main file, because a machine keeps running its own. */
export function mainWarnings(
  folder: string,
  [main]: readonly string[],
  { programs = [], defaultMain }: Pick<InstallationFacts, 'programs' | 'defaultMain'>,
): string[] {
  if (main === undefined || defaultMain === undefined) return []
  if (main === defaultMain || programs.includes(main)) return []
  return [
    `the project's main file is ${main}, but the machine keeps running ${programs.join(', ')}: to switch, run lyre install HOST --app ${folder} --main ${main}`,
  ]
}
