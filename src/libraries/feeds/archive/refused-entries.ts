// Notes in the folder of an archive which entries the logger has refused. Spec: storage.md.

import {
  type RefusedRun,
  readRunLine,
  withRun,
} from '../../../../protocol/feeds/archive-refusals.ts'
import { type Disk, type Lyre, saveFile } from '../../kit.ts'
import type { RefusedEntry } from '../bulk-handler.ts'
import { type ArchiveIds, savedNameOf } from './archive-ids.ts'
import { addressingIn, linesOfNote, unlessMissing } from './folder.ts'

const REFUSED_FILE = '.refused'

export async function refusedRunsIn(disk: Disk, folder: string): Promise<RefusedRun[]> {
  const lines = await linesOfNote(disk, disk.path.join(folder, REFUSED_FILE))
  return lines.flatMap((line) => readRunLine(line) ?? [])
}

export class RefusedEntries {
  readonly #lyre: Lyre
  readonly #folder: string
  readonly #ids: ArchiveIds
  #runs: readonly RefusedRun[] = []

  constructor(lyre: Lyre, folder: string, ids: ArchiveIds) {
    this.#lyre = lyre
    this.#folder = folder
    this.#ids = ids
  }

  async load(): Promise<void> {
    this.#runs = await refusedRunsIn(this.#lyre.disk, this.#folder)
  }

  /**
   * Call it after each write of entries.
   * @param epochs those of the entries that were written.
   */
  async update(
    refused: readonly RefusedEntry[],
    epochs: ReadonlySet<string>,
    savedAt: number,
  ): Promise<void> {
    // A logger that reads its feed again with a stricter schema refuses entries that it has.
    const lacking = refused.filter((entry) => !this.#ids.has(entry))
    let runs = this.#runs
    for (const { writer: name, epoch, parent, number, writtenAt, ageMs } of lacking) {
      const writer = savedNameOf(this.#lyre, name)
      const at = ageMs === undefined ? writtenAt : savedAt - ageMs
      const run = { writer, epoch, first: number, last: number, firstAt: at, lastAt: at }
      runs = withRun(runs, run, parent)
    }

    const { disk } = this.#lyre
    if (runs.some(({ epoch }) => epochs.has(epoch))) {
      const addressing = await addressingIn(disk, this.#folder)
      runs = runs.filter((run) => !epochs.has(run.epoch) || this.#isNeeded(run, addressing))
    }
    if (lacking.length === 0 && runs.length === this.#runs.length) return
    this.#runs = runs
    const text = runs.map((run) => `${JSON.stringify(run)}\n`).join('')
    await unlessMissing(saveFile(disk, disk.path.join(this.#folder, REFUSED_FILE), text))
  }

  /**
   * False if the run was saved after all, or if the entries around it show the gap.
   * @param addressing the writers whose missing numbers show no gap.
   */
  #isNeeded({ writer, epoch, first, last }: RefusedRun, addressing: readonly string[]): boolean {
    const has = (number: number): boolean => this.#ids.has({ writer, epoch, number })
    const isShown = has(first - 1) && has(last + 1) && !addressing.includes(writer)
    return !has(last) && !isShown
  }
}
