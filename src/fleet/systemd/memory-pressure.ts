// The automatic memory limit. It measures what the machine has left, because a fixed share would
// restart a large program on a machine that still has room.

import type { Machine } from './machine.ts'

/** With less than this available, the kernel evicts code, and the machine crawls. */
const RESERVE_SHARE = 0.1
const RESERVE_BYTES_MAX = 200_000_000
/** A smaller program is not the cause, so restarting it would not help. */
const CULPRIT_SHARE = 0.25

/** Whether the largest program, which uses `memoryBytes`, is about to use up the memory. */
export function exhaustsMemory(machine: Machine, memoryBytes: number): boolean {
  const text = machine.read('/proc/meminfo') ?? ''
  const bytesOf = (key: string): number =>
    Number(RegExp(`${key}:\\s*(\\d+)`).exec(text)?.[1]) * 1_024
  const totalBytes = bytesOf('MemTotal')
  const reserveBytes = Math.min(totalBytes * RESERVE_SHARE, RESERVE_BYTES_MAX)
  return bytesOf('MemAvailable') < reserveBytes && memoryBytes > totalBytes * CULPRIT_SHARE
}
