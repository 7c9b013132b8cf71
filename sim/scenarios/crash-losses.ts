// Records what was lost in each crash of a run: unfinished calls, and data that was not synced to disk.

import { LOCK } from '../../src/host/disk/folder-lock.ts'
import type { FaultRecord, HistoryObserver, PowerCutRecord } from '../world/history.ts'
import { copyNameOf } from './copy-names.ts'
import { OpenWork } from './pending-calls.ts'
import type { ProgramCrash } from './plan-and-result-types.ts'

/** How many of the latest crashes are kept. The cause of a failure is nearly always among them. */
const CRASHES_MAX = 100

/** Observes a simulation. */
export class CrashLosses implements HistoryObserver {
  readonly #work = new Map<string, OpenWork>()
  #crashes: ProgramCrash[] = []

  /** The unfinished calls of a copy's current process. */
  workOf(name: string): OpenWork {
    const work = this.#work.get(name) ?? new OpenWork()
    this.#work.set(name, work)
    return work
  }

  /** The latest crashes that lost data or interrupted a call, oldest first. */
  get harmful(): ProgramCrash[] {
    return this.#crashes.filter(({ files, unfinished }) => files.length + unfinished.length > 0)
  }

  fault({ at, fault }: FaultRecord): void {
    if (fault.type !== 'crash') return
    const name = copyNameOf(fault.node)
    const unfinished = this.#work.get(name)?.unfinished() ?? []
    this.#work.delete(name)
    this.#add({ at, name, by: 'kill', files: [], unfinished })
  }

  /** Records a power cut, and merges it with the crashes of the machine's processes. */
  powerCut({ at, machine: name, losses }: PowerCutRecord): void {
    // Ignore lock files: a lock ends with its process, so Lyre does not sync it.
    const files = losses.filter(({ path }) => !path.includes(`/${LOCK}`))
    const isCaused = (crash: ProgramCrash): boolean =>
      crash.at === at && crash.by === 'kill' && `${crash.name}/`.startsWith(`${name}/`)
    const unfinished = this.#crashes.filter(isCaused).flatMap((crash) => crash.unfinished)
    this.#crashes = this.#crashes.filter((crash) => !isCaused(crash))
    this.#add({ at, name, by: 'power', files, unfinished })
  }

  #add(crash: ProgramCrash): void {
    this.#crashes = [...this.harmful.slice(1 - CRASHES_MAX), crash]
  }
}
