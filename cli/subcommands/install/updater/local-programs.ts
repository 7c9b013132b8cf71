// Reads and restarts the programs of an installation through systemd.

import { Services } from '../machine/service-monitor.ts'
import { unitOf } from '../machine/systemd-units.ts'
import type { InstalledApp } from './installed-app.ts'
import { readJournal } from './journal.ts'
import type { LocalPrograms } from './program-server.ts'

export function localProgramsOf(
  { machine, app, settings }: InstalledApp,
  updates: { readonly isOnTrial: boolean },
): LocalPrograms {
  const bootId = machine.read('/proc/sys/kernel/random/boot_id')?.replaceAll(/\W/g, '') ?? 'unknown'
  return {
    app,
    names: settings.programs.map(({ name }) => name),
    isOnTrial: () => updates.isOnTrial,
    read: (name, range, signal) =>
      readJournal({ ...range, unit: unitOf(app, { name }), bootId }, signal),
    async restart(name) {
      const units = [unitOf(app, { name })]
      const services = new Services(machine, { app, units, settings, isExempt: false })
      await services.restart()
      await services.settle()
      await services.check()
    },
  }
}
