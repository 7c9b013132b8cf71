// The ways to count. Each runs in a process of its own, because they would disturb each other.

import { readFileSync } from 'node:fs'
import { Session } from 'node:inspector/promises'
import os from 'node:os'
import { pathToFileURL } from 'node:url'
import v8 from 'node:v8'
import type { Figures } from '../sheet.ts'

/**
 * Does the work.
 * @returns its counts by their kind.
 */
type Meter = (work: () => Promise<unknown>) => Promise<Figures>

export type MeterName = keyof typeof METERS

export const METERS = {
  /** Calls of the functions of Lyre and its packages. */
  async calls(build: string): Promise<Meter> {
    const session = new Session()
    session.connect()
    await session.post('Profiler.enable')
    await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true })
    const folder = `${pathToFileURL(build)}/`
    const takeCount = async () => {
      const { result } = await session.post('Profiler.takePreciseCoverage')
      return result
        .filter(({ url }) => url.startsWith(folder))
        .flatMap(({ functions }) => functions)
        .reduce((sum, { ranges }) => sum + ranges[0]!.count, 0)
    }
    return async (work) => {
      await takeCount()
      await work()
      return { calls: await takeCount() }
    }
  },

  /** Bytes that are allocated on the heap, and system calls that read or write. */
  async heap(): Promise<Meter> {
    return async (work) => {
      const profiler = new v8.GCProfiler()
      profiler.start()
      const first = countIo()
      const second = countIo()
      const usedBytes = v8.getHeapStatistics().used_heap_size
      await work()
      let bytes = v8.getHeapStatistics().used_heap_size - usedBytes
      for (const { beforeGC, afterGC } of profiler.stop().statistics) {
        bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize
      }
      // Reading the count takes system calls too.
      return { bytes, syscalls: countIo() - second - (second - first) }
    }
  },

  /** Marks the beginning and the end for callgrind, which counts from outside. */
  async marks(): Promise<Meter> {
    return async (work) => {
      os.getPriority()
      await work()
      os.getPriority()
      return { share: 1 }
    }
  },
}

function countIo(): number {
  const counts = readFileSync('/proc/self/io', 'utf8').matchAll(/sysc[rw]: (\d+)/g)
  return [...counts].reduce((sum, [, count]) => sum + Number(count), 0)
}
