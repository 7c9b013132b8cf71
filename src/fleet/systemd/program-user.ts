// The system user of an application's programs, and what its units allow it.

import { existsSync, realpathSync } from 'node:fs'
import { dirname, relative } from 'node:path'
import type { Settings } from '../../project/installed-settings.ts'
import { APPS, STATES } from '../../project/machine-paths.ts'
import { effectiveSettingsOf } from '../../project/machine-settings.ts'
import type { ProgramDescription } from '../../project/program-description.ts'
import { typedWord } from '../common/typed-commands.ts'
import { KEY_GROUP, type Machine } from './machine.ts'

const USER_LENGTH_MAX = 31
const HARDWARE_GROUPS = [
  'gpio',
  'i2c',
  'spi',
  'dialout',
  'video',
  'audio',
  'input',
  'render',
  'plugdev',
  'bluetooth',
]
/** Hides a running DynamicUser with the same name, which the tools would take for the user. */
const WITHOUT_DYNAMIC_USERS = 'SYSTEMD_NSS_DYNAMIC_BYPASS=1'

/** The name of the user, and of its group. Programs that run as root also have that group. */
export function userOf(app: string): string {
  return `lyre-${app.replaceAll('.', '_')}`.slice(0, USER_LENGTH_MAX)
}

/** The id of the programs' group, which may read the private files of the application. */
export function programGidOf(machine: Machine, app: string): number | undefined {
  return machine.groups().get(userOf(app))
}

/** Whether the programs can write to the files of root, such as their own code. */
export function canWriteAnyFile(settings: Settings): boolean {
  const { isRoot, capabilities } = effectiveSettingsOf(settings)
  return isRoot || capabilities.includes('CAP_DAC_OVERRIDE')
}

export function hasUser(machine: Machine, app: string): boolean {
  return `\n${machine.read('/etc/passwd')}`.includes(`\n${userOf(app)}:`)
}

/** Creates the user and its group, unless they exist. */
export async function addUser(machine: Machine, app: string): Promise<void> {
  const user = userOf(app)
  const home = `${STATES}/${app}`
  // Prefer systemd-sysusers, because useradd refuses to run if a power cut has left its lock file.
  const sysusers = ['systemd-sysusers', '--inline', `u ${user} - - ${home}`]
  await machine.attempt('env', WITHOUT_DYNAMIC_USERS, ...sysusers)
  if (hasUser(machine, app)) return

  const flags = [`--gid=${user}`, `--home-dir=${home}`, '--shell=/usr/sbin/nologin']
  await machine.run('env', WITHOUT_DYNAMIC_USERS, 'groupadd', '--system', '--force', user)
  await machine.run('env', WITHOUT_DYNAMIC_USERS, 'useradd', '--system', ...flags, user)
}

/**
 * The lines of a unit that say what a program may do. None of them implies NoNewPrivileges, which
 * would disable sudo and setcap.
 * @param groups the Unix groups of the machine.
 */
export function privilegeLines(
  app: string,
  { isRoot, capabilities, writable }: ProgramDescription,
  groups: readonly string[],
): string[] {
  return [
    `User=${isRoot ? 'root' : userOf(app)}`,
    `Group=${userOf(app)}`,
    `SupplementaryGroups=${furtherGroupsOf(groups).join(' ')}`,
    `AmbientCapabilities=${capabilities.join(' ')}`,
    'ProtectSystem=strict',
    'ProtectHome=read-only',
    'PrivateTmp=yes',
    `ReadWritePaths=${writable.map(pathWord).join(' ')}`,
  ]
}

function furtherGroupsOf(groups: readonly string[]): string[] {
  return [KEY_GROUP, ...HARDWARE_GROUPS.filter((group) => groups.includes(group))]
}

/** The dash lets a program start although a folder of the user is missing. */
function pathWord(path: string): string {
  return path === APPS || path === '/run' ? path : `"-${path.replaceAll('%', '%%')}"`
}

/** Names each folder of `writable` that the programs cannot write. It changes no owner. */
export async function unwritableWarnings(
  machine: Machine,
  app: string,
  settings: Settings,
): Promise<string[]> {
  const { writable } = effectiveSettingsOf(settings)
  const user = canWriteAnyFile(settings) ? 'root' : userOf(app)
  const ids = machine.groups()
  const groups = furtherGroupsOf([...ids.keys()]).map((name) => ids.get(name))
  const asProgram = [`--reuid=${user}`, `--regid=${userOf(app)}`, `--groups=${groups.join()}`]

  const may = async (right: '-w' | '-x', folder: string): Promise<boolean> =>
    (await machine.attempt('setpriv', ...asProgram, 'test', right, machine.at(folder))).isOk

  async function describeCause(folder: string): Promise<string> {
    if (!existsSync(machine.at(folder)))
      return 'which is missing: mount or create it, and then run lyre restart'
    for (const above of foldersAbove(machine, folder)) {
      if (await may('-x', above)) continue
      return `because the user ${user} may not enter ${above}: choose a folder outside it, or run sudo chmod o+x ${typedWord(above)} there and install again`
    }
    return `as the user ${user}: run sudo chown ${user} ${typedWord(folder)} there, or mount a FAT disk with uid=${user}. The disk must not be read-only`
  }

  const warnings: string[] = []
  for (const folder of writable) {
    if ((await may('-w', folder)) && (await may('-x', folder))) continue
    warnings.push(`its programs cannot write in ${folder}, ${await describeCause(folder)}`)
  }
  return warnings
}

/** The folders on the way to a folder, and to its target if it is a link. The outer come first. */
function foldersAbove(machine: Machine, folder: string): string[] {
  const target = `/${relative(realpathSync(machine.at('/')), realpathSync(machine.at(folder)))}`
  const above = (path: string): string[] =>
    dirname(path) === '/' ? [] : [...above(dirname(path)), dirname(path)]
  return [...above(folder), ...above(target)]
}
