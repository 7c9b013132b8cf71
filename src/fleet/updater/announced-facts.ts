// Keeps the facts of an installation up to date while its updater runs.

import { statSync } from 'node:fs'
import type { RunFacts } from '../../../protocol/updates/facts.ts'
import type { InstallationFacts, Updates } from '../../libraries/files/index.ts'
import { announceInstallation } from '../../libraries/updates/machine/updates.ts'
import { readSettings, settingsFileOf } from '../installer/runtime-folder.ts'
import { type InstalledApp, installationFactsOf } from './installed-app.ts'

export class AnnouncedFacts {
  /** For the option `installation` of updates(). */
  readonly facts: InstallationFacts
  readonly #installed: InstalledApp
  /** Changes whenever the facts do. */
  #state = ''

  constructor(installed: InstalledApp) {
    this.#installed = installed
    this.facts = Object.assign(installationFactsOf(installed), {
      runs: [],
      secretIds: installed.settings.secretIds,
    })
  }

  /** Tells the peers if something has changed. A laptop may change the ids of secrets over ssh. */
  renew(updates: Updates, runs: readonly RunFacts[]): void {
    const { machine, app } = this.#installed
    const file = statSync(machine.at(settingsFileOf(app)), { throwIfNoEntry: false })
    const state = JSON.stringify([runs, file?.ino, file?.mtimeMs])
    if (state === this.#state) return

    this.#state = state
    Object.assign(this.facts, { runs, secretIds: this.#readSecretIds() })
    announceInstallation(updates)
  }

  #readSecretIds(): InstallationFacts['secretIds'] {
    try {
      return readSettings(this.#installed.machine, this.#installed.app)?.secretIds
    } catch {
      // Laptops then say that the secrets are not compared, and an install names the damage.
      return undefined
    }
  }
}
