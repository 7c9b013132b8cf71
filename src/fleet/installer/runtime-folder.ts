// A generation is a folder with everything that an installation needs besides the application:
// Lyre, Node.js, the settings and the scripts. The symlink `current` always points to a complete,
// synced generation.

import { statSync } from 'node:fs'
import { chmod, copyFile, mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { SECRETS_VARIABLE } from '../../base/secret-redaction.ts'
import { TEXT_OPTIONS } from '../../node/options/flag-options.ts'
import type { Settings, Variable } from '../../project/installed-settings.ts'
import {
  APPS,
  currentOf,
  DEVICE_KEY,
  INSTALLATIONS,
  NETWORK_KEY,
  unitOf,
  updatesUnitOf,
} from '../../project/machine-paths.ts'
import { readPackageJson } from '../../project/package-json.ts'
import { describeProgram } from '../../project/program-description.ts'
import { type AppNodes, appNodesOf } from '../plan/other-apps.ts'
import { defaultsOf } from '../systemd/existing-units.ts'
import type { Machine } from '../systemd/machine.ts'
import {
  commandScript,
  dataScript,
  joinScript,
  type UnitInputs,
  variablesFile,
} from '../systemd/systemd-units.ts'
import { publicKeysOf } from './keys.ts'
import { ownFiles } from './lyre-package-files.ts'
import { selectBuildsScript } from './package-builds.ts'

/** Folders that are hidden from a sandboxed service, or whose content is temporary. */
const UNUSABLE = ['/home/', '/root/', '/tmp/', '/var/tmp/', '/run/', `${INSTALLATIONS}/`]
/**
 * The variables that `lyre` in a shell needs to find the services. Others, such as a listening
 * port, must not be shared.
 */
const SHARED_VARIABLES: readonly string[] = (
  ['interface', 'port', 'connect', 'gossipConnect', 'mdns', 'scan', 'ipv6'] as const
).map((key) => TEXT_OPTIONS[key].variable)

export function settingsFileOf(app: string): string {
  return `${currentOf(app)}/settings.json`
}

/**
 * @returns undefined if the application is not installed.
 * @throws Error if the file is damaged.
 */
export function readSettings(machine: Machine, app: string): Settings | undefined {
  const path = settingsFileOf(app)
  const text = machine.read(path)
  try {
    return text === undefined ? undefined : JSON.parse(text)
  } catch {
    throw new Error(`${path} is damaged: delete it, and run lyre install with all its flags`)
  }
}

/** Changes only the ids of secrets, so no program has to restart. */
export async function saveSecretIds(
  machine: Machine,
  app: string,
  secretIds: Settings['secretIds'],
): Promise<void> {
  const settings = readSettings(machine, app)
  if (settings) await saveSettings(machine, app, { ...settings, secretIds })
}

/** Replaces the saved settings of the current generation, but not its units and variables. */
export function saveSettings(machine: Machine, app: string, settings: Settings): Promise<void> {
  return machine.write(settingsFileOf(app), textOf(settings), 0o600)
}

function textOf(settings: Settings): string {
  return `${JSON.stringify(settings, undefined, 2)}\n`
}

/** The variables that the user has given the services. Later ones win. */
export function variablesOf(machine: Machine, app: string, settings: Settings): Variable[] {
  return [...new Map([...defaultsOf(machine, app), ...settings.variables])]
}

/**
 * Whether Node.js has to be copied because the services cannot use it in place, as when nvm
 * installed it in a home folder.
 */
export function needsCopyOfNode({ options: { node } }: Machine): boolean {
  const isOpen = (path: string): boolean =>
    (statSync(path).mode & 0o001) !== 0 && (dirname(path) === path || isOpen(dirname(path)))
  return UNUSABLE.some((folder) => node.startsWith(folder)) || !isOpen(node)
}

/** Writes a generation into a new folder, and resolves when it is on the disk. */
export async function writeGeneration(
  machine: Machine,
  path: string,
  installation: UnitInputs,
): Promise<void> {
  const { app, settings, isInvited } = installation
  const { node, lyre } = machine.options
  const folder = machine.at(path)
  const put = async (name: string, content: string | Uint8Array, mode = 0o644): Promise<void> => {
    await mkdir(dirname(`${folder}/${name}`), { recursive: true })
    await writeFile(`${folder}/${name}`, content, { mode })
  }

  const isDevice = isInvited || publicKeysOf(machine).device !== undefined
  const variables: Variable[] = [
    ['LYRE_AWAIT_INTERFACE', '1'],
    ['LYRE_KEY_FILE', NETWORK_KEY],
    // With this variable set, a device refuses to start without its key, so it never runs without
    // access rules.
    ...(isDevice ? [['LYRE_DEVICE_KEY', DEVICE_KEY] as const] : []),
    ...settings.variables,
  ]
  const shared = variablesOf(machine, app, settings).filter(([name]) =>
    SHARED_VARIABLES.includes(name),
  )

  for (const [name, from] of ownFiles(lyre)) await put(`lyre/${name}`, await readFile(from))
  await put(`units/${updatesUnitOf(app)}`, '')
  // Only root may read the files with variables, because those may contain passwords.
  for (const program of settings.programs) {
    const { own } = describeProgram(app, settings, program).variables
    const secrets = own.map(([name]) => name).filter((name) => new Map(settings.secrets).has(name))
    const text = variablesFile(
      secrets.length > 0 ? [...own, [SECRETS_VARIABLE, secrets.join()]] : own,
    )
    await put(`units/${unitOf(app, program)}`, text, 0o600)
  }

  await put('settings.json', textOf(settings), 0o600)
  await put('variables', variablesFile(variables), 0o600)
  await put('data.sh', selectBuildsScript(app) + dataScript(app))
  await put('lyre.sh', commandScript(app, shared), 0o755)
  // Always write this script, because the unit of an invited machine refers to it until a later
  // installation replaces that unit.
  await put('join.sh', joinScript(app))

  if (needsCopyOfNode(machine)) {
    await copyFile(node, `${folder}/node`)
    await chmod(`${folder}/node`, 0o755)
  } else await symlink(node, `${folder}/node`)
  await machine.run('sync', '--file-system', folder)
}

/** The name of the application's package in the active version, and the `saved` one. */
export function packageNamesOf(machine: Machine, app: string, saved: string | undefined): string[] {
  const active = readPackageJson(machine.at(`${APPS}/${app}`))
  return [active?.name, saved].filter((name) => name !== undefined)
}

/** The package names of each installed application. */
export function packagesByAppOf(machine: Machine): Record<string, string[]> {
  return byApp(machine, (app, { packageName }) => packageNamesOf(machine, app, packageName))
}

/** The nodes of each installed application. */
export function nodesByAppOf(machine: Machine): Record<string, AppNodes> {
  return byApp(machine, (_, settings) => appNodesOf(settings))
}

function byApp<Fact>(
  machine: Machine,
  factOf: (app: string, settings: Settings) => Fact,
): Record<string, Fact> {
  const facts: Record<string, Fact> = {}
  for (const app of machine.list(INSTALLATIONS)) {
    try {
      const settings = readSettings(machine, app)
      if (settings) facts[app] = factOf(app, settings)
    } catch {
      // A damaged application must not prevent the installation of another.
    }
  }
  return facts
}
