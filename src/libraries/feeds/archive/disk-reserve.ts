// Watches the free space below an archive that has no chosen limit, and reports what it deletes.
// Spec: storage.md.

import type { FileSummary } from '../../../../protocol/feeds/archive-summary.ts'
import { formatSize, reserveOf, type Scope, TimeFormat } from '../../kit.ts'

const DAY_MS = 86_400_000

export class DiskReserve {
  readonly #scope: Scope
  readonly #folder: string
  #goneSince = Number.POSITIVE_INFINITY
  #goneUntil = Number.NEGATIVE_INFINITY

  constructor(scope: Scope, folder: string) {
    this.#scope = scope
    this.#folder = folder
  }

  /**
   * Measures the room above the reserve, and raises or clears the problem.
   * @returns undefined on a disk in memory, or if the free space is unknown.
   */
  async measure(): Promise<number | undefined> {
    const { disk } = this.#scope.lyre
    const subject = this.#folder
    const space = await disk.spaceOf?.(subject).catch(() => undefined)
    if (space === undefined || (await disk.whyVolatile?.(subject))) return undefined

    const reserve = reserveOf(space.totalBytes)
    const roomBytes = space.freeBytes - reserve
    const text = `the disk of ${subject} has ${formatSize(space.freeBytes)} free. Below ${formatSize(reserve)}, saveFeed() deletes its oldest entries for new ones: free the disk, move old files away, or choose bytesMax`
    if (roomBytes >= reserve) this.#scope.settle('archive-filling')
    else
      this.#scope.raise('archive-filling', text, {
        subject,
        topic: subject,
        severity: 'warning',
        quietMs: DAY_MS,
      })
    return roomBytes
  }

  /** @param bytesMax the default limit, or Infinity if the reserve is the cause. */
  reportDeleted({ stretches }: FileSummary, bytesMax: number): void {
    if (stretches.length === 0) return
    const times = stretches.flatMap(({ firstAt, lastAt }) => [firstAt, lastAt])
    this.#goneSince = Math.min(this.#goneSince, ...times)
    this.#goneUntil = Math.max(this.#goneUntil, ...times)

    const subject = this.#folder
    const utc = new TimeFormat('UTC')
    const why = Number.isFinite(bytesMax)
      ? `it keeps only ${formatSize(bytesMax)} on a disk in memory or of unknown size: choose bytesMax`
      : 'its disk is nearly full: free the disk, move old files away, or choose bytesMax'
    const text = `saveFeed() has deleted entries from ${utc.format(this.#goneSince)} to ${utc.format(this.#goneUntil)} in ${subject}, because ${why}`
    this.#scope.emitWarning('archive-deleted', text, { topic: subject })
    this.#scope.lose('archive-deleted', 1, () => text, { subject })
  }
}
