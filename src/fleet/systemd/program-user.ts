// The system user of an application's programs, and what its units allow it.

import { STATES } from '../../project/machine-paths.ts'
import type { ProgramDescription } from '../../project/program-description.ts'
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
  const hardware = HARDWARE_GROUPS.filter((group) => groups.includes(group))
  return [
    `User=${isRoot ? 'root' : userOf(app)}`,
    `Group=${userOf(app)}`,
    `SupplementaryGroups=${[KEY_GROUP, ...hardware].join(' ')}`,
    `AmbientCapabilities=${capabilities.join(' ')}`,
    'ProtectSystem=strict',
    'ProtectHome=read-only',
    'PrivateTmp=yes',
    `ReadWritePaths=${writable.join(' ')}`,
  ]
}
