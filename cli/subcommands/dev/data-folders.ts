// Creates the folders of `data` under `lyre dev`, as a machine does before its programs start.

import { mkdirSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { isDataFolder, type Project } from '../../../src/project/model.ts'

/** A file gets only the folders above it. What exists already stays as it is. */
export function createDataFolders({ app, data }: Project): void {
  for (const path of data) {
    const own = resolve(app, path)
    try {
      mkdirSync(isDataFolder(path) ? own : dirname(own), { recursive: true })
    } catch {
      // A file may be there, or a link to an absent disk. The program may well cope with that.
    }
  }
}
