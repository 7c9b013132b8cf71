// Records what was lost in each crash of a run: unfinished calls, and data that was not synced to
// disk.

import { posix } from 'node:path'
import { LOCK } from '../../src/host/disk/folder-lock.ts'
import type { FaultRecord, HistoryObserver, PowerCutRecord } from '../world/history.ts'
import type { SimulatedNodeRecord } from '../world/simulated-node.ts'
import { copyNameOf } from './copy-names.ts'
import { PendingCalls } from './pending-calls.ts'
import type { ProgramCrash } from './plan-and-result-types.ts'

/** How many of the latest crashes are kept. The cause of a failure is nearly always among them. */
const CRASHES_MAX = 100
/** Matches Lyre's keys, and its drafts and records beside the files of a program. */
const OWN_FILE = /^\/etc\/lyre\/|\/\.lyre-/
/** Matches what a node and its libraries keep in a state folder, which the program may share. */
const OWN_STATE = /^(lyre-|(feeds|jobs|maps|leaders|fences)\/)/

/** Observes a simulation. */
export class CrashLosses implements HistoryObserver {
  readonly #pendingCalls = new Map<string, PendingCalls>()
  /** The state folders of the nodes, by machine. */
  readonly #stateFolders = new Map<string, Set<string>>()
  #crashes: ProgramCrash[] = []

  /** The unfinished calls of a copy's current process. */
  pendingCallsOf(name: string): PendingCalls {
    const pendingCalls = this.#pendingCalls.get(name) ?? new PendingCalls()
    this.#pendingCalls.set(name, pendingCalls)
    return pendingCalls
  }

  /** The latest crashes that lost data or interrupted a call, oldest first. */
  get harmful(): ProgramCrash[] {
    return this.#crashes.filter(({ files, unfinished }) => files.length + unfinished.length > 0)
  }

  fault({ at, fault }: FaultRecord): void {
    if (fault.type === 'create') this.#noteStateFolder(fault.node as SimulatedNodeRecord)
    if (fault.type !== 'crash') return
    const name = copyNameOf(fault.node)
    const unfinished = this.#pendingCalls.get(name)?.unfinished() ?? []
    this.#pendingCalls.delete(name)
    this.#add({ at, name, by: 'kill', files: [], unfinished })
  }

  /** Records a power cut, and merges it with the crashes of the machine's processes. */
  powerCut({ at, machine: name, losses }: PowerCutRecord): void {
    const files = losses.filter(({ path }) => !this.isOfLyre(name, path))
    const isCaused = (crash: ProgramCrash): boolean =>
      crash.at === at && crash.by === 'kill' && `${crash.name}/`.startsWith(`${name}/`)
    const unfinished = this.#crashes.filter(isCaused).flatMap((crash) => crash.unfinished)
    this.#crashes = this.#crashes.filter((crash) => !isCaused(crash))
    this.#add({ at, name, by: 'power', files, unfinished })
  }

  #noteStateFolder({ machine, options: { state } }: SimulatedNodeRecord): void {
    if (typeof state !== 'string') return
    const folders = this.#stateFolders.get(machine) ?? new Set<string>()
    this.#stateFolders.set(machine, folders.add(posix.resolve('/', state)))
  }

  /** Lyre syncs what it has confirmed, and recovers from other losses, so they explain nothing. */
  isOfLyre(machine: string, path: string): boolean {
    if (path.includes(`/${LOCK}`) || OWN_FILE.test(path)) return true
    const folders = [...(this.#stateFolders.get(machine) ?? [])]
    return folders.some((folder) => OWN_STATE.test(posix.relative(folder, path)))
  }

  #add(crash: ProgramCrash): void {
    this.#crashes = [...this.harmful.slice(1 - CRASHES_MAX), crash]
  }
}
