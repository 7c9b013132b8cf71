// Puts aside what a copied SD card has of another machine's application. The card keeps that
// machine's key until afterwards, so the next run finishes what a power cut has interrupted.

import { lstatSync } from 'node:fs'
import { chmod } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { Settings } from '../../project/installed-settings.ts'
import {
  APPS,
  asideFolderOf,
  INSTALLATIONS,
  STATES,
  UNITS,
  updatesUnitOf,
} from '../../project/machine-paths.ts'
import { findUnits } from '../systemd/existing-units.ts'
import type { Machine } from '../systemd/machine.ts'
import { removeUnits, type UnitSite } from '../systemd/unit-switch.ts'
import { readSettings, saveSettings, settingsFileOf } from './runtime-folder.ts'

/**
 * Ends the services, and moves their settings, state, code and data into a new folder, where each
 * has its former path. The folders of `writable` stay.
 * @param original the name of the other machine.
 * @param settings those that the card is about to get.
 */
export async function putCopyAside(
  site: UnitSite,
  original: string,
  settings: Settings,
): Promise<void> {
  const { machine, app, isBooted } = site
  const folder = await chooseFolder(site, original)
  const saved = readSettings(machine, app)
  const units = findUnits(machine, app)
  for (const path of [settingsFileOf(app), ...units.map(({ name }) => `${UNITS}/${name}`)]) {
    const text = machine.read(path)
    if (text !== undefined) await machine.write(folder + path, text, 0o600)
  }

  // The updater would report the end of the programs, or start them again.
  if (isBooted) await machine.attempt('systemctl', 'stop', updatesUnitOf(app))
  await removeUnits(site, units)
  const staying = [...(saved?.writable ?? []), ...(settings.writable ?? [])]
  for (const path of await findOwnPaths(site)) await moveInto(machine, folder, path, staying)

  // If the installation fails from here on, the next run still finds the secrets that it keeps.
  if (saved) await saveSettings(machine, app, { ...settings, programs: [] })
}

/** The card may be the copy of a copy, so each run gets its own number. */
async function chooseFolder({ machine, app }: UnitSite, original: string): Promise<string> {
  const parent = asideFolderOf(app)
  await machine.makeFolder(parent)
  // The new programs have the same user, and must not read the data of the other machine.
  await chmod(machine.at(parent), 0o700)

  let number = 1
  while (machine.list(parent).includes(`${original}-${number}`)) number++
  return `${parent}/${original}-${number}`
}

async function findOwnPaths({ machine, app }: UnitSite): Promise<string[]> {
  const link = `${APPS}/${app}`
  const [root] = (await machine.targetOf(link))?.split('/') ?? []
  return [
    // The top folder of the state stays, because it may be a mount point.
    ...pathsIn(machine, `${STATES}/${app}`),
    ...pathsIn(machine, `${STATES}/private/${app}`),
    // The records of the updater, such as crashes.
    ...pathsIn(machine, `${INSTALLATIONS}/${app}`).filter((path) => path.endsWith('.json')),
    // The link goes last, because only it shows which folder has the versions and their data.
    ...(root?.startsWith('.lyre-') ? [`${APPS}/${root}`] : []),
    link,
  ]
}

async function moveInto(
  machine: Machine,
  folder: string,
  path: string,
  staying: readonly string[],
): Promise<void> {
  const status = lstatSync(machine.at(path), { throwIfNoEntry: false })
  if (status === undefined || staying.includes(path)) return
  if (status.isDirectory() && staying.some((one) => one.startsWith(`${path}/`))) {
    for (const inner of pathsIn(machine, path)) await moveInto(machine, folder, inner, staying)
    return
  }

  const to = folder + path
  await machine.makeFolder(dirname(to))
  try {
    await machine.move(path, to)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error
    // Unlike mv, this has the copy on its disk before the original goes.
    await machine.run('cp', '--archive', machine.at(path), machine.at(to))
    await machine.run('sync', '--file-system', machine.at(folder))
    await machine.remove(path)
  }
}

function pathsIn(machine: Machine, folder: string): string[] {
  return machine.list(folder).map((name) => `${folder}/${name}`)
}
