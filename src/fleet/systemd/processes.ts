// Measures processes with /proc, which needs no controller of cgroups. Instants count from the
// boot, because the wall clock of a Pi jumps.

import { type ProcessStat, parseProcessStat } from '../../base/process-stat.ts'
import type { Machine } from './machine.ts'

const TICK_MS = 10

export function uptimeMsOf(machine: Machine): number {
  return (Number.parseFloat(read(machine, '/proc/uptime')) || 0) * 1_000
}

/**
 * When a process or thread has started.
 * @returns undefined if it has ended.
 */
export function startOf(machine: Machine, pid: number): number | undefined {
  const stat = statOf(machine, pid)
  return stat === undefined || ['Z', 'X'].includes(stat.state)
    ? undefined
    : stat.startTicks * TICK_MS
}

/** Whether a process computes or waits for the disk at this moment. */
export function isWorking(machine: Machine, pid: number): boolean {
  return ['R', 'D'].includes(statOf(machine, pid)?.state ?? '')
}

/** How long the processes have run, or have waited for a processor. */
export function busyMsOf(machine: Machine, pids: readonly number[]): number {
  const timesNs = pids.flatMap((pid) => numbersIn(machine, `/proc/${pid}/schedstat`).slice(0, 2))
  return sumOf(timesNs) / 1e6
}

/** The memory that the kernel cannot reclaim. Swap counts, because a leak would hide there. */
export function memoryBytesOf(machine: Machine, pids: readonly number[]): number {
  const text = pids.map((pid) => read(machine, `/proc/${pid}/status`)).join('\n')
  const sizes = text.matchAll(/^(?:RssAnon|RssShmem|VmSwap):\s*(\d+)/gm)
  return sumOf(Array.from(sizes, ([, kibibytes]) => Number(kibibytes) * 1_024))
}

/** All processes of a unit. Without the unified hierarchy, the descendants stand for its cgroup. */
export function processesOf(machine: Machine, mainPid: number, cgroup: string): number[] {
  const treeOf = (pid: number): number[] => [
    pid,
    ...numbersIn(machine, `/proc/${pid}/task/${pid}/children`).flatMap(treeOf),
  ]
  const members = cgroup === '' ? [] : numbersIn(machine, `/sys/fs/cgroup${cgroup}/cgroup.procs`)
  return members.length > 0 ? members : treeOf(mainPid)
}

function statOf(machine: Machine, pid: number): ProcessStat | undefined {
  return parseProcessStat(read(machine, `/proc/${pid}/stat`))
}

function numbersIn(machine: Machine, path: string): number[] {
  return read(machine, path).match(/\d+/g)?.map(Number) ?? []
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, one) => sum + one, 0)
}

/** A read fails in several ways if its process ends meanwhile. */
function read(machine: Machine, path: string): string {
  try {
    return machine.read(path) ?? ''
  } catch {
    return ''
  }
}
