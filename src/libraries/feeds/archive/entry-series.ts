// One series of files with entries, with its index and the ids that it has. Spec: storage.md.

import type { Lyre } from '../../kit.ts'
import { ArchiveIds } from './archive-ids.ts'
import { ArchiveIndex, type IndexedFile } from './archive-index.ts'
import { unlessMissing } from './folder.ts'
import { LineFiles } from './rotating-line-files.ts'

const ENTRY_LINE = /^\{"id":"[\da-f]{16}-\d+[@"]/

export class EntrySeries {
  readonly files: LineFiles
  readonly ids: ArchiveIds
  readonly index: ArchiveIndex

  constructor(lyre: Lyre, folder: string, prefix: string) {
    this.files = new LineFiles(lyre, folder, prefix, ENTRY_LINE)
    this.ids = new ArchiveIds(lyre)
    this.index = new ArchiveIndex(lyre.disk, folder, prefix)
  }

  /**
   * @param isRewound ignores the index, so that the entry of a damaged line is saved again.
   * @returns the latest `writtenAt`.
   */
  async load(isRewound: boolean): Promise<number> {
    const { index } = this
    let writtenUntil = Number.NEGATIVE_INFINITY
    let unsaved: IndexedFile | undefined
    const add = async (file: IndexedFile): Promise<number> => {
      // Only the next file shows that one is finished.
      if (unsaved) await index.save(unsaved)
      unsaved = undefined
      for (const range of file.ids) this.ids.addRange(range, file.number)
      writtenUntil = Math.max(writtenUntil, file.writtenUntil)
      return file.bytes
    }

    await this.files.load({
      async recall(number) {
        const file = isRewound ? undefined : await index.recall(number)
        return file && (await add(file))
      },
      async take(number) {
        const file = await unlessMissing(index.summarize(number))
        if (file) await add(file)
        unsaved = file
      },
    })
    return writtenUntil
  }
}
