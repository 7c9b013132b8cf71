// Describes `--restart-blocked` and `--memory-max`. The value `off` is stored as 0.

import { formatSize } from '../../base/sizes.ts'
import type { Settings } from '../../project/installed-settings.ts'

/** The lines with which `lyre install` announces the limits. */
export function describeLimits({ restartBlockedMs, memoryBytesMax }: Settings): string[] {
  return [
    ...(restartBlockedMs ? [`has a node and is blocked for ${restartBlockedMs / 1_000} s`] : []),
    ...(memoryBytesMax ? [describeMemory(memoryBytesMax)] : []),
  ].map((condition) => `restart a program that ${condition}`)
}

function describeMemory(bytesMax: number | 'auto'): string {
  return bytesMax === 'auto'
    ? "is about to use up the machine's memory"
    : `uses more than ${formatSize(bytesMax)}`
}
