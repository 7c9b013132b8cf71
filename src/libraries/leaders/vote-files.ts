// The two files in which a voter keeps its last vote. They are overwritten one after the other, so
// one of them is always whole.
// Spec: leaders.md.

import {
  decodeVote,
  encodeVote,
  type Vote,
  voteFilesOf,
} from '../../../protocol/leaders/vote-format.ts'
import { closeAfter, type Disk, isMissing, type Lyre, saveFile } from '../kit.ts'

/** The files of one role. */
export class VoteFiles {
  readonly #disk: Disk
  readonly #folder: string
  /** The paths of the two copies, in the order in which they are written. */
  readonly #paths: readonly string[]
  /** Whether neither file existed. */
  readonly #isNew: boolean

  private constructor(disk: Disk, folder: string, paths: readonly string[], isNew: boolean) {
    this.#isNew = isNew
    this.#folder = folder
    this.#disk = disk
    this.#paths = paths
  }

  /**
   * Reads the last vote. Call repair() before save().
   * @param folderName where the files are in the state folder.
   * @returns `isLost`: a copy exists, but none is whole.
   * @throws the errors of the disk.
   */
  static async read(
    lyre: Lyre,
    role: string,
    leaseMs: number,
    folderName = 'leaders',
  ): Promise<{ readonly files: VoteFiles; readonly vote: Vote; readonly isLost: boolean }> {
    const { disk } = lyre
    const folder = await lyre.stateFolder(folderName)
    const paths = voteFilesOf(role).map((name) => disk.path.join(folder, name))
    const copies = await Promise.all(paths.map((path) => readCopy(disk, path)))
    const [first, second] = copies.map((copy) => (typeof copy === 'object' ? copy : undefined))
    const isFirstBest = (first?.claim.term ?? -1) > (second?.claim.term ?? -1)
    const best = isFirstBest ? first : second
    const isNew = copies.every((copy) => copy === 'missing')
    const files = new VoteFiles(disk, folder, isFirstBest ? paths.reverse() : paths, isNew)
    const vote = {
      claim: best?.claim ?? { id: 0, term: 0 },
      leaseMs: Math.max(leaseMs, first?.leaseMs ?? 0, second?.leaseMs ?? 0),
    }
    return { files, vote, isLost: best === undefined && !isNew }
  }

  /**
   * Writes the vote that was read again, which repairs a damaged copy and shows whether the disk
   * works.
   */
  async repair(vote: Vote): Promise<void> {
    const bytes = encodeVote(vote)
    for (const [index, path] of this.#paths.entries()) {
      // Create the first file atomically, so that a power cut or a full disk cannot leave a partial
      // file that looks like a lost vote.
      if (this.#isNew && index === 0) await saveFile(this.#disk, path, bytes)
      else await this.#overwrite(path, bytes)
    }
    await this.#disk.sync(this.#folder)
  }

  /**
   * Resolves when both copies are on the disk.
   * @throws the errors of the disk; read the files again then.
   */
  async save(vote: Vote): Promise<void> {
    const bytes = encodeVote(vote)
    for (const path of this.#paths) await this.#overwrite(path, bytes)
  }

  #overwrite(path: string, bytes: Uint8Array): Promise<void> {
    return closeAfter(this.#disk.open(path, 'c'), (file) => file.writeFile(bytes, { flush: true }))
  }
}

async function readCopy(disk: Disk, path: string): Promise<Vote | 'damaged' | 'missing'> {
  try {
    const copy = decodeVote(await disk.readFile(path))
    if (copy === 'later') throw new Error(`a later version of Lyre has written ${path}`)
    return copy
  } catch (error) {
    if (isMissing(error)) return 'missing'
    throw error
  }
}
