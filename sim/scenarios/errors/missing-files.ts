// Tells a file that a program has yet to write, as at its very first start, from one that is lost
// or misspelt.

import { posix } from 'node:path'
import type { DiskRecord, HistoryObserver } from '../../world/history.ts'

/** Matches the draft that saveFile() renames. */
const DRAFT = /(^|\/)\.lyre-/

interface MachineFiles {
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

  disk({ machine, call, paths, file }: DiskRecord): void {
    const { written, saving, awaited } = this.#filesOf(machine)
    if (call === 'fsync' && file !== undefined) {
      for (const path of saving) {
        if (isAt(posix.dirname(path), file) && saving.delete(path)) written.add(path)
      }
    }

    const path = call === 'rename' ? paths.split(' ').at(-1) : call === 'write' && file
    if (!path) return
    if (DRAFT.test(paths)) saving.add(path)
    else written.add(path)
    for (const [proof, missing] of awaited) if (isAt(path, missing)) this.proofs.add(proof)
  }

  powerCut({ machine }: { readonly machine: string }): void {
    this.#filesOf(machine).saving.clear()
  }

  /**
   * A line has missed a file or a folder.
   * @returns the proof that a later write gives, or undefined if the run has had that file.
   */
  watch(machine: string, site: string, missing: string): string | undefined {
    const { written, awaited } = this.#filesOf(machine)
    if ([...written].some((path) => isAt(path, missing))) return undefined
    // A name may have the date of its run, or the number of its copy.
    const proof = `${site} ${missing.replaceAll(/\d+/g, '')}`
    awaited.set(proof, missing)
    return proof
  }

  #filesOf(machine: string): MachineFiles {
    const known = this.#machines.get(machine)
    if (known !== undefined) return known
    const files: MachineFiles = { written: new Set(), saving: new Set(), awaited: new Map() }
    this.#machines.set(machine, files)
    return files
  }
}

/** Whether a path is `place`, or inside it. An error has the place as given, so maybe relative. */
function isAt(path: string, place: string): boolean {
  return posix.join('/', path, '/').includes(posix.join('/', place, '/'))
}
