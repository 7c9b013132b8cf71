// Reads which entries a logger of release 0.11 has refused. Spec: storage.md.

import { type RefusedRun, readRunLine } from '../../../../protocol/feeds/archive-refusals.ts'
import type { Disk } from '../../kit.ts'
import { linesOfNote } from './folder.ts'

export async function refusedRunsIn(disk: Disk, folder: string): Promise<RefusedRun[]> {
  const lines = await linesOfNote(disk, disk.path.join(folder, '.refused'))
  return lines.flatMap((line) => readRunLine(line) ?? [])
}
