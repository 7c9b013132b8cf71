// Replaces the units of an application together with its generation, and undoes that. One rename
// switches the generation, which activates the new units and deactivates the obsolete ones.

import { currentOf, ENABLED, UNITS } from '../../project/machine-paths.ts'
import type { FoundUnit } from '../plan/findings.ts'
import { findUnits, preserve, preservedLinesOf } from './existing-units.ts'
import type { Machine } from './machine.ts'
import { hasPrivateState, movePrivateState } from './private-state.ts'

/** The services of one application on one machine. */
export interface UnitSite {
  readonly machine: Machine
  readonly app: string
  readonly isBooted: boolean
}

/** What restoreUnits() needs. */
export interface UnitBackup {
  readonly units: readonly string[]
  /** The files and links of these units. */
  readonly entries: readonly Entry[]
  readonly generation: string | undefined
}

/** A link, a file, or neither. */
interface Entry {
  readonly path: string
  readonly target: string | undefined
  readonly text: string | undefined
}

/** @param units the text of each unit of that generation, by name. */
export async function switchUnits(
  site: UnitSite,
  generation: string,
  units: ReadonlyMap<string, string>,
): Promise<void> {
  const { machine, app } = site
  const found = findUnits(machine, app)
  const write = async ([name, text]: readonly [string, string]): Promise<void> => {
    const former = found.find((unit) => unit.name === name)
    if (former?.author === 'hand') await preserve(machine, app, former, true)
    await machine.write(`${UNITS}/${name}`, text)
    await machine.link(`${ENABLED}/${name}`, `${UNITS}/${name}`)
  }
  const running = machine.list(`${currentOf(app)}/units`)
  const isInUse = ([name]: readonly [string, string]): boolean =>
    running.includes(name) || found.some((unit) => unit.name === name && unit.author === 'hand')

  for (const unit of units) if (!isInUse(unit)) await write(unit)
  if (hasPrivateState(machine, app)) {
    for (const { name } of found) await stop(site, name)
    await movePrivateState(machine, app)
  }

  await machine.link(currentOf(app), generation)
  for (const unit of units) if (isInUse(unit)) await write(unit)
  await removeUnits(
    site,
    found.filter(({ name }) => !units.has(name)),
  )
}

export async function backUpUnits({ machine, app }: UnitSite): Promise<UnitBackup> {
  const units = findUnits(machine, app).map(({ name }) => name)
  const entries: Entry[] = []
  // In reverse, a template comes before its instances.
  for (const unit of units.toReversed()) {
    for (const path of [`${UNITS}/${unit}`, `${ENABLED}/${unit}`, preservedLinesOf(unit)]) {
      entries.push({ path, target: await machine.targetOf(path), text: machine.read(path) })
    }
  }
  return { units, entries, generation: await machine.targetOf(currentOf(app)) }
}

/** Takes the steps of switchUnits() backwards, so no new unit ever meets the former generation. */
export async function restoreUnits(site: UnitSite, backup: UnitBackup): Promise<void> {
  const { machine, app } = site
  for (const { path, target, text } of backup.entries) {
    if (target !== undefined) await machine.link(path, target)
    else if (text === undefined) await machine.remove(path)
    else if (text !== machine.read(path)) await machine.write(path, text)
  }

  if (backup.generation === undefined) await machine.remove(currentOf(app))
  else await machine.link(currentOf(app), backup.generation)
  await removeUnits(
    site,
    findUnits(machine, app).filter(({ name }) => !backup.units.includes(name)),
  )
}

/** Stops and removes units, and then lets systemd read the others again. */
export async function removeUnits(site: UnitSite, units: readonly FoundUnit[]): Promise<void> {
  const { machine, app, isBooted } = site
  for (const unit of units) {
    if (unit.author === 'hand') await preserve(machine, app, unit, false)
    await machine.remove(`${ENABLED}/${unit.name}`)
    await stop(site, unit.name)
    await machine.remove(`${UNITS}/${unit.name}`)
  }
  if (isBooted) await machine.run('systemctl', 'daemon-reload')
}

async function stop({ machine, isBooted }: UnitSite, unit: string): Promise<void> {
  if (isBooted && !unit.endsWith('@.service')) await machine.attempt('systemctl', 'stop', unit)
}
