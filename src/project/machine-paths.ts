// The paths and unit names on an installed machine.

/** What the names of a program depend on. */
interface Program {
  readonly name: string
  readonly wasUnnamed?: boolean
  readonly state?: string
}

export const APPS = '/opt/lyre'
export const INSTALLATIONS = `${APPS}/.install`
export const STATES = '/var/lib'
export const KEYS = '/etc/lyre'
export const NETWORK_KEY = `${KEYS}/network.key`
export const DEVICE_KEY = `${NETWORK_KEY}.device`
export const INVITATION = `${KEYS}/invitation`
export const UNITS = '/etc/systemd/system'
export const ENABLED = `${UNITS}/multi-user.target.wants`
export const COMMAND = '/usr/local/bin/lyre'

/**
 * The path of the symlink to the active generation: the folder with Lyre, Node.js, the settings and
 * the scripts.
 */
export function currentOf(app: string): string {
  return `${INSTALLATIONS}/${app}/current`
}

/** The folder for what a copied SD card has brought from another machine. */
export function asideFolderOf(app: string): string {
  return `${INSTALLATIONS}/${app}/aside`
}

export function crashLogOf(app: string): string {
  return `${INSTALLATIONS}/${app}/crashes.json`
}

export function unitOf(app: string, { name, wasUnnamed }: Program): string {
  return name === '' || wasUnnamed ? `${app}.service` : `${app}@${name}.service`
}

export function updatesUnitOf(app: string): string {
  return `${app}-updates.service`
}

/** The state folder of a program, relative to /var/lib. */
export function stateNameOf(app: string, { name, wasUnnamed, state = name }: Program): string {
  return name === '' || wasUnnamed ? app : `${app}/${state}`
}

export function stateFolderOf(app: string, program: Program): string {
  return `${STATES}/${stateNameOf(app, program)}`
}

export function identityFileOf(app: string, program: Program): string {
  return `${stateFolderOf(app, program)}/lyre-identity.json`
}
