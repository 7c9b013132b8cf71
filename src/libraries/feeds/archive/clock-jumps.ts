// Notices when the clock of a logger jumps, and records that beside its archive. Spec: storage.md.

import { type ClockJump, readJumpLine } from '../../../../protocol/feeds/archive-clock.ts'
import { TOLERANCE_MS } from '../../../../protocol/feeds/archive-lines.ts'
import type { Disk, Lyre } from '../../kit.ts'
import { appendLine, linesOfNote } from './folder.ts'

const JUMPS_FILE = '.clock-jumps'

export class ClockWatch {
  readonly #clock: Lyre['clock']
  /** The time of the machine's boot, by its clock at the last poll. */
  #bootAt: number

  constructor(clock: Lyre['clock']) {
    this.#clock = clock
    this.#bootAt = Math.round(clock.wall() - clock.uptime())
  }

  /** @returns the jump since the last poll, if there was one. */
  poll(): Omit<ClockJump, 'file'> | undefined {
    const since = this.#bootAt
    const uptimeMs = Math.round(this.#clock.uptime())
    this.#bootAt = this.#clock.wall() - uptimeMs
    const byMs = this.#bootAt - since
    return Math.abs(byMs) > TOLERANCE_MS ? { since, until: since + uptimeMs, byMs } : undefined
  }
}

export function addJump(disk: Disk, folder: string, jump: ClockJump): Promise<void> {
  return appendLine(disk, disk.path.join(folder, JUMPS_FILE), { version: 1, ...jump })
}

export async function jumpsIn(disk: Disk, folder: string): Promise<ClockJump[]> {
  const lines = await linesOfNote(disk, disk.path.join(folder, JUMPS_FILE))
  return lines.flatMap((line) => readJumpLine(line) ?? [])
}
