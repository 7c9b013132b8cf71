// What the updater of `lyre install` knows about its own installation
// (`lyre fetch --installation`).

import { hostname } from 'node:os'
import { basename, dirname, resolve } from 'node:path'
import { UsageError } from '../../index.ts'
import type { InstallationFacts } from '../../libraries/files/index.ts'
import { merge, programFactsOf, type Settings } from '../../project/installed-settings.ts'
import { currentOf } from '../../project/machine-paths.ts'
import { nativeTargetOf } from '../installer/package-builds.ts'
import { packageNamesOf, readSettings } from '../installer/runtime-folder.ts'
import { settingsFactsOf } from '../plan/settings-facts.ts'
import { Machine, runCommand } from '../systemd/machine.ts'

/** An application on this machine. `unitOf(app, program)` names the unit of each program. */
export interface InstalledApp {
  readonly machine: Machine
  readonly app: string
  readonly settings: Settings
}

/**
 * The installation whose trial a command of `--then` runs. A unit of Lyre 0.5 has that in place of
 * `--installation`, and a power cut in an upgrade can leave it with a later generation.
 */
export function installationIn(command: string | undefined): string | undefined {
  return /^sh (\/opt\/lyre\/\.install\/[^/]+\/current)\/trial\.sh$/.exec(command ?? '')?.[1]
}

/**
 * @param folder the link to the active generation.
 * @throws UsageError if it has no settings.
 */
export function openInstalledApp(folder: string): InstalledApp {
  const path = resolve(folder)
  const app = basename(dirname(path))
  const machine = new Machine({
    root: path.slice(0, -currentOf(app).length),
    node: process.execPath,
    lyre: `${path}/lyre`,
    user: undefined,
    hostName: hostname(),
    run: runCommand,
  })

  const saved = path.endsWith(currentOf(app)) ? readSettings(machine, app) : undefined
  if (saved !== undefined) return { machine, app, settings: merge(saved) }
  throw new UsageError(
    `--installation needs a folder that lyre install has written, such as ${currentOf('app')}`,
  )
}

/** What the updater tells each deploy. */
export function installationFactsOf({ machine, app, settings }: InstalledApp): InstallationFacts {
  return {
    name: app,
    exclude: settings.exclude,
    ...nativeTargetOf(machine, app),
    ...programFactsOf(settings),
    ...settingsFactsOf(settings),
    // A deploy can rename the package while the updater runs.
    get packageNames(): string[] {
      return packageNamesOf(machine, app, settings.packageName)
    },
  }
}
