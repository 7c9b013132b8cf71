// Tells a file that a program has yet to write, as at its very first start, from one that is lost
// or misspelt.

import { posix } from 'node:path'
import { volumeOf } from '../../world/disk/file-system.ts'
import type { DiskRecord, FaultRecord, HistoryObserver } from '../../world/history.ts'
import type { Process } from '../../world/network.ts'
import type { SimulatedNodeRecord } from '../../world/simulated-node.ts'
import { isWithin } from '../files/project-paths.ts'
import { targetOfRename, wholePathOf } from './whole-paths.ts'

/** Matches the draft that saveFile() renames. */
const DRAFT = /(^|\/)\.lyre-/

/** All paths are whole. */
interface MachineFiles {
  /** Any process of the machine, which leads to its disk. */
  readonly process: Process
  readonly written: Set<string>
  /** A power cut may rightly take these, because saveFile() has not synced their folder yet. */
  readonly saving: Set<string>
  /** The path that has to be written for each proof. */
  readonly awaited: Map<string, string>
}

/** The files of one run. */
export class MissingFiles implements HistoryObserver {
  readonly proofs = new Set<string>()
  readonly #machines = new Map<string, MachineFiles>()

  fault({ fault }: FaultRecord): void {
    if (fault.type !== 'create') return
    const { process } = fault.node as SimulatedNodeRecord
    const { name } = process.machine
    if (!this.#machines.has(name))
      this.#machines.set(name, {
        process,
        written: new Set(),
        saving: new Set(),
        awaited: new Map(),
      })
  }

  disk({ machine, call, paths, file }: DiskRecord): void {
    const files = this.#machines.get(machine)
    if (files === undefined) return
    const { process, written, saving, awaited } = files
    const volume = volumeOf(process.machine, process.network)
    if (call === 'fsync' && file !== undefined) {
      const folder = wholePathOf(volume, file)
      for (const path of saving) {
        if (posix.dirname(path) === folder && saving.delete(path)) written.add(path)
      }
    }

    const given = call === 'rename' ? targetOfRename(volume, paths) : call === 'write' && file
    if (!given) return
    const path = wholePathOf(volume, given)
    if (DRAFT.test(paths)) saving.add(path)
    else written.add(path)
    for (const [proof, missing] of awaited) if (isWithin(missing, path)) this.proofs.add(proof)
  }

  powerCut({ machine }: { readonly machine: string }): void {
    this.#machines.get(machine)?.saving.clear()
  }

  /**
   * A line has missed a file or a folder.
   * @returns the proof that a later write gives, or undefined if the run has had that file.
   */
  watch(machine: string, site: string, missing: string): string | undefined {
    const { process, written, awaited } = this.#machines.get(machine) as MachineFiles
    const whole = wholePathOf(volumeOf(process.machine, process.network), missing)
    if ([...written].some((path) => isWithin(whole, path))) return undefined
    // A name may have the date of its run, or the number of its copy.
    const proof = `${site} ${missing.replaceAll(/\d+/g, '')}`
    awaited.set(proof, whole)
    return proof
  }
}
