// Notices when the clock of a logger jumps, and records that beside its archive. Spec: storage.md.

import { type ClockJump, readJumpLine } from '../../../../protocol/feeds/archive-clock.ts'
import { TOLERANCE_MS } from '../../../../protocol/feeds/archive-lines.ts'
import type { Disk, Lyre } from '../../kit.ts'
import type { FeedEntry } from '../types.ts'
import { appendLine, linesOfNote } from './folder.ts'

const JUMPS_FILE = '.clock-jumps'

export class ClockWatch {
  readonly #clock: Lyre['clock']
  /** The time of the machine's boot, by its clock at the last poll. */
  #bootAt: number
  /** Counts the entries since the last jump, by the minutes that their writer's clock was ahead. */
  readonly #counts = new Map<number, number>()

  constructor(clock: Lyre['clock']) {
    this.#clock = clock
    this.#bootAt = Math.round(clock.wall() - clock.uptime())
  }

  handleSaved({ writtenAt, ageMs }: FeedEntry, savedAt: number): void {
    // Such an entry has the writer's time, whatever this clock says.
    if (ageMs === undefined) return
    const minutes = Math.round((writtenAt + ageMs - savedAt) / TOLERANCE_MS)
    this.#counts.set(minutes, (this.#counts.get(minutes) ?? 0) + 1)
  }

  /** @returns the jump since the last poll, if there was one. */
  poll(): Omit<ClockJump, 'file'> | undefined {
    const since = this.#bootAt
    const uptimeMs = Math.round(this.#clock.uptime())
    this.#bootAt = this.#clock.wall() - uptimeMs
    const byMs = this.#bootAt - since
    if (Math.abs(byMs) <= TOLERANCE_MS) return undefined

    let doubtCount = 0
    for (const [minutes, count] of this.#counts)
      if (Math.abs(minutes * TOLERANCE_MS - byMs) > TOLERANCE_MS) doubtCount += count
    this.#counts.clear()
    return { since, until: since + uptimeMs, byMs, doubtCount }
  }
}

export function addJump(disk: Disk, folder: string, jump: ClockJump): Promise<void> {
  return appendLine(disk, disk.path.join(folder, JUMPS_FILE), { version: 1, ...jump })
}

export async function jumpsIn(disk: Disk, folder: string): Promise<ClockJump[]> {
  const lines = await linesOfNote(disk, disk.path.join(folder, JUMPS_FILE))
  return lines.flatMap((line) => readJumpLine(line) ?? [])
}
