// Counts the traffic of files for the metrics of a node.

import type { Lyre, MetricSample } from '../kit.ts'
import type { Holding } from './served-version.ts'

/** The file transfer metrics of one node. */
export class FileMetrics {
  /** The bytes of pieces and manifests that were received and sent. */
  readonly bytes = { in: 0, out: 0 }
  damagedCount = 0

  /** @param holdings returns all versions that the node serves. */
  constructor(lyre: Lyre, holdings: () => Iterable<Holding>) {
    lyre.addMetrics(() => {
      const roles = { publisher: 0, holder: 0 }
      for (const { value } of holdings()) roles[value.source ? 'publisher' : 'holder']++
      return {
        lyre_file_offers: samplesOf('role', roles),
        lyre_file_bytes_total: samplesOf('direction', this.bytes),
        lyre_file_damaged_pieces_total: [{ labels: {}, value: this.damagedCount }],
      }
    })
  }
}

/**
 * Converts counts to metric samples, with each key as the value of `label`.
 * @param more labels to add to all samples.
 */
export function samplesOf(
  label: string,
  counts: Readonly<Record<string, number>>,
  more: Readonly<Record<string, string>> = {},
): MetricSample[] {
  return Object.entries(counts).map(([key, value]) => ({
    labels: { ...more, [label]: key },
    value,
  }))
}
