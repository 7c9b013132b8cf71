/**
 * A full map on loopback and a real disk, with and without signatures: how long it takes to write,
 * to fetch and to open again, and its heap. Both nodes share this process. `npm run bench -- maps`
 * runs it.
 */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { createLyre } from 'lyre'
import { initDevices } from 'lyre/devices'
import { openMap } from 'lyre/maps'
import { ageProcess, collect } from './aging.ts'

const KEYS = 50_000
/** Together they have almost 8 MiB. */
const VALUE_LENGTH = 165
const LOOPBACK = { interface: '127.0.0.1', beacon: false, lonelyAfterMs: 0, searchMs: 0 }

await ageProcess(createLyre)
for (const isSigned of [false, true]) {
  const folder = mkdtempSync(join(tmpdir(), 'lyre-bench-'))
  try {
    console.log(`${KEYS} keys ${isSigned ? 'with' : 'without'} signatures`)
    await measure(folder, isSigned ? join(folder, 'key') : undefined)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

async function measure(folder: string, networkKey: string | undefined): Promise<void> {
  if (networkKey !== undefined) await initDevices({ networkKey, name: 'bench' })
  const nodeOf = (name: string) =>
    createLyre({ ...LOOPBACK, networkKey, state: join(folder, name) })
  const writer = nodeOf('writer')
  const newcomer = nodeOf('newcomer')
  try {
    const written = await openMap(writer, 'doors', { findMs: 0 })
    await time('write', async () => {
      const set = (at: number) => written.set(`card/${at}`, `${at}`.padEnd(VALUE_LENGTH, '.'))
      await Promise.all(Array.from({ length: KEYS }, (_, at) => set(at)))
    })
    await newcomer.start()
    newcomer.requirePeer({ uuid: writer.uuid, endpoint: writer.endpoint as string })
    const before = heapMiB()
    const fetched = await time('fetch', () => openMap(newcomer, 'doors', { findMs: 60_000 }))
    console.log(`  heap: ${(heapMiB() - before).toFixed(1)} MiB for ${fetched.status().keys} keys`)
    await Promise.all([written.close(), fetched.close()])
    await time('open from the disk', () => openMap(newcomer, 'doors', { findMs: 0 }))
  } finally {
    await Promise.all([writer.stop(), newcomer.stop()])
  }
}

async function time<Result>(name: string, act: () => Promise<Result>): Promise<Result> {
  const delay = monitorEventLoopDelay()
  const startedAt = performance.now()
  const before = process.cpuUsage()
  delay.enable()
  const result = await act()
  delay.disable()
  const { user, system } = process.cpuUsage(before)
  const [ms, cpuMs] = [performance.now() - startedAt, (user + system) / 1_000].map(Math.round)
  const pauseMs = Math.round(delay.max / 1e6)
  console.log(`  ${name}: ${ms} ms, ${cpuMs} ms of processor time, longest pause ${pauseMs} ms`)
  return result
}

function heapMiB(): number {
  collect()
  return process.memoryUsage().heapUsed / 2 ** 20
}
