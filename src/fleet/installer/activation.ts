// Puts new code and settings into service. If that breaks programs that ran, it restores both.

import { setTimeout as sleep } from 'node:timers/promises'
import { runProbation } from '../../libraries/updates/machine/probation.ts'
import type { Settings } from '../../project/installed-settings.ts'
import { updatesUnitOf } from '../../project/machine-paths.ts'
import { findUnits } from '../systemd/existing-units.ts'
import { readKeptNodes } from '../systemd/kept-nodes.ts'
import { ProgramRun } from '../systemd/program-run.ts'
import { Services } from '../systemd/service-monitor.ts'
import { backUpUnits, restoreUnits, switchUnits, type UnitSite } from '../systemd/unit-switch.ts'
import { removeUndoRecord, saveUndoRecord } from './undo-record.ts'

const WAITING = { now: () => performance.now(), pause: sleep }

/** A generation that is on the disk, and the code that goes with it. */
export interface Activation {
  readonly generation: string
  /** The text of each unit, by name. */
  readonly units: ReadonlyMap<string, string>
  readonly settings: Settings
  /** Accepts programs that no longer keep a node. */
  readonly isWithoutNode: boolean
  /** How long the programs have to keep running after they have loaded. */
  readonly probationMs: number
  /** Switches the code, runs the trial, and switches back if that throws. */
  switchCode(trial?: () => Promise<void>): Promise<void>
}

/** The units of the programs that are installed now. */
export async function findPrograms({
  machine,
  app,
  isBooted,
}: UnitSite): Promise<{ running: string[]; down: string[] }> {
  const running: string[] = []
  const down: string[] = []
  for (const { name } of isBooted ? findUnits(machine, app) : []) {
    if (name === updatesUnitOf(app) || name.endsWith('@.service')) continue
    if ((await ProgramRun.find(machine, name)).hasEnded) down.push(name)
    else running.push(name)
  }
  return { running, down }
}

/**
 * @returns the services that it has started.
 * @throws Error if the new installation has failed its trial, or could not be written.
 */
export async function activate(site: UnitSite, activation: Activation): Promise<Services[]> {
  const { machine, app, isBooted } = site
  const { generation, units, settings, isWithoutNode } = activation
  const servicesOf = (names: readonly string[]): Services =>
    new Services(machine, { app, units: names, settings, isExempt: isWithoutNode })

  if (isBooted) await machine.attempt('systemctl', 'stop', updatesUnitOf(app))
  const started: Services[] = []
  let untried = [...units.keys()]
  try {
    const { running, down } = await findPrograms(site)
    if (running.length === 0) {
      await activation.switchCode()
      await switchUnits(site, generation, units)
    } else {
      // A program that was down already is no reason to undo anything.
      untried = untried.filter((unit) => unit === updatesUnitOf(app) || down.includes(unit))
      const programs = servicesOf([...units.keys()].filter((unit) => !untried.includes(unit)))
      await switchOnTrial(site, activation, programs, running)
      started.push(programs)
    }
  } catch (error) {
    if (isBooted) await machine.attempt('systemctl', 'start', updatesUnitOf(app))
    throw error
  }
  if (!isBooted) return []

  const others = servicesOf(untried)
  await others.restart()
  return [...started, others]
}

/** @param running the units that have to run again after a failure. */
async function switchOnTrial(
  site: UnitSite,
  { generation, units, probationMs, switchCode }: Activation,
  programs: Services,
  running: readonly string[],
): Promise<void> {
  const backup = await backUpUnits(site)
  let failure: Error | undefined

  const trial = async (): Promise<void> => {
    await saveUndoRecord(site, { generation, backup })
    try {
      await switchUnits(site, generation, units)
      await programs.restart()
      await programs.settle()
      await runProbation(probationMs, WAITING, () => programs.check().then(() => undefined))
    } catch (error) {
      await restoreUnits(site, backup)
      failure = error as Error
    }

    await removeUndoRecord(site)
    if (failure !== undefined) throw failure
  }

  try {
    await switchCode(trial)
  } catch (error) {
    if (failure === undefined || error !== failure) throw error
    throw new Error(`${failure.message}\n${await startAgain(site, running)}`)
  }
}

/** @returns the outcome, for the user. */
async function startAgain({ machine, app }: UnitSite, units: readonly string[]): Promise<string> {
  const restored = 'The previous code and settings are restored'
  const programs = new Services(machine, { app, units, settings: {}, isExempt: false })
  // The failed version still runs, and says nothing about the nodes of the restored one.
  await programs.restart(readKeptNodes(machine, app))
  return await programs.settle().then(
    () => `${restored}, and the programs run again.`,
    ({ message }: Error) => `${restored}, but ${message}`,
  )
}
