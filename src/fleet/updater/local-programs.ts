// Reads and restarts the programs of an installation through systemd.

import { hideValues } from '../../base/secret-redaction.ts'
import { unitOf } from '../../project/machine-paths.ts'
import { secretsOf } from '../systemd/hidden-values.ts'
import { readJournal } from '../systemd/journal.ts'
import { Services } from '../systemd/service-monitor.ts'
import type { InstalledApp } from './installed-app.ts'
import type { LocalPrograms } from './program-server.ts'

export function localProgramsOf(
  { machine, app, settings }: InstalledApp,
  updates: { readonly isOnTrial: boolean },
): LocalPrograms {
  const bootId = machine.read('/proc/sys/kernel/random/boot_id')?.replaceAll(/\W/g, '') ?? 'unknown'
  const unitNamed = (name: string): string =>
    unitOf(app, settings.programs.find((one) => one.name === name) ?? { name })
  const secrets = secretsOf(settings)

  return {
    app,
    names: settings.programs.map(({ name }) => name),
    isOnTrial: () => updates.isOnTrial,
    async *read(name, range, signal) {
      for await (const batch of readJournal({ ...range, unit: unitNamed(name), bootId }, signal)) {
        const lines = batch.lines.map((line) => ({ ...line, text: hideValues(line.text, secrets) }))
        yield { ...batch, lines }
      }
    },
    async restart(name) {
      const units = [unitNamed(name)]
      const services = new Services(machine, { app, units, settings, isExempt: false })
      await services.restart()
      await services.settle()
      await services.check()
    },
  }
}
