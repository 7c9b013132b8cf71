// Keeps the former units on the disk during the trial of an installation, so that the updater can
// restore them after a power cut. The former updater then tries the new code, as after a deploy.

import { currentOf, ENABLED, INSTALLATIONS, updatesUnitOf } from '../../project/machine-paths.ts'
import { restoreUnits, type UnitBackup, type UnitSite } from '../systemd/unit-switch.ts'

type Site = Pick<UnitSite, 'machine' | 'app'>

interface UndoRecord {
  /** The generation on trial. The record counts only while that is the current one. */
  readonly generation: string
  readonly backup: UnitBackup
}

export function saveUndoRecord({ machine, app }: Site, record: UndoRecord): Promise<void> {
  // A hand-written unit may hold a password.
  return machine.write(pathOf(app), JSON.stringify(record), 0o600)
}

export function removeUndoRecord({ machine, app }: Site): Promise<void> {
  return machine.remove(pathOf(app))
}

/** @returns whether it has restored a former installation, whose updater has to take over. */
export async function undoInterruptedTrial({ machine, app }: Site): Promise<boolean> {
  const text = machine.read(pathOf(app))
  if (text === undefined) return false
  const { generation, backup }: UndoRecord = JSON.parse(text)
  if (generation !== (await machine.targetOf(currentOf(app)))) return false

  await restoreUnits({ machine, app, isBooted: true }, backup)
  await removeUndoRecord({ machine, app })
  const programs = machine
    .list(ENABLED)
    .filter((unit) => backup.units.includes(unit) && unit !== updatesUnitOf(app))
  await machine.attempt('systemctl', 'restart', ...programs)
  return true
}

function pathOf(app: string): string {
  return `${INSTALLATIONS}/${app}/undo.json`
}
