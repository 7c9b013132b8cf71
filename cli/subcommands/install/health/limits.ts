// The settings `--restart-blocked` and `--memory-max`. The value `off` is stored as 0.

import { InvalidArgumentError } from 'commander'
import { parseTimeoutMs } from '../../../shared/flags.ts'
import { formatSize } from '../../../terminal/transfer-progress.ts'
import { parseSize } from '../../log/settings.ts'
import type { Settings } from '../settings.ts'

/** Lower limits would restart each healthy program, again and again. */
const BLOCKED_MS_MIN = 5_000
const MEMORY_BYTES_MIN = 16_000_000

export function parseRestartBlocked(text: string): number {
  if (text === 'off') return 0
  const ms = parseTimeoutMs(text)
  if (ms >= BLOCKED_MS_MIN) return ms
  throw new InvalidArgumentError('It has to be at least 5s, or off.')
}

export function parseMemoryMax(text: string): number {
  if (text === 'off') return 0
  const bytes = /^\d+[kMG]$/.test(text) ? parseSize(text) : Number(text)
  if (Number.isSafeInteger(bytes) && bytes >= MEMORY_BYTES_MIN) return bytes
  throw new InvalidArgumentError('It has to be a size of at least 16M, such as 200M or 1G, or off.')
}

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
