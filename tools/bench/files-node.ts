/**
 * One node of `npm run bench -- files`: `files-node.js share|fetch|look PATH`. It reports to its
 * parent.
 */

import { createLyre } from 'lyre'
import { offers, publish } from 'lyre/files'
import { ageProcess } from './aging.ts'

/**
 * What a node says when it is ready, after each MiB, when it has everything, when it sees a
 * version, and when it is asked.
 */
export interface FilesReport {
  readonly event: 'ready' | 'checked' | 'piece' | 'done' | 'asked' | 'changed'
  /** How much of the file it has. */
  readonly heldBytes: number
  /** The most memory that it has needed beyond that of the idle node. */
  readonly memoryBytes: number
  /** How long the fetch took. */
  readonly ms: number
  /** The processor time that it has used so far. */
  readonly cpuMs: number
  /** The times from a whisper to its answer, before and during the fetch. */
  readonly idleTripsMs: readonly number[]
  readonly busyTripsMs: readonly number[]
}

const REPORT_BYTES = 1_048_576

const [role, path = '', whispers] = process.argv.slice(2)
await ageProcess(createLyre)
const lyre = createLyre({ name: role, interface: 'eth0' })
await lyre.start()
const idleBytes = process.memoryUsage.rss()
const trips = { idleTripsMs: [] as number[], busyTripsMs: [] as number[] }
let heldBytes = 0
let begunAt = 0

function report(event: FilesReport['event']): void {
  const memoryBytes = process.resourceUsage().maxRSS * 1_024 - idleBytes
  const ms = performance.now() - begunAt
  const { user, system } = process.cpuUsage()
  const cpuMs = (user + system) / 1_000
  process.send?.({ event, heldBytes, memoryBytes, ms, cpuMs, ...(event === 'done' && trips) })
}

async function whisper(times: number[], isOver: () => boolean): Promise<void> {
  const find = () => lyre.peers().find(({ name }) => name === 'share')
  while (find() === undefined) await new Promise((resolve) => lyre.once('enter', resolve))
  const peer = find()
  while (!isOver()) {
    const sentAt = performance.now()
    lyre.whisper(peer!, 'ping')
    await new Promise((resolve) => lyre.once('whisper', resolve))
    times.push(performance.now() - sentAt)
    await new Promise((resolve) => setTimeout(resolve, 50 * Math.random()))
  }
}

process.on('message', () => report('asked')).once('disconnect', () => process.exit())
if (role === 'share') {
  lyre.on('whisper', ({ peer, content }) => lyre.whisper(peer, content))
  await publish(lyre, 'BENCH', [path])
  report('ready')
} else if (role === 'look') {
  offers(lyre, 'BENCH', () => report('changed'))
} else {
  if (whispers) await whisper(trips.idleTripsMs, () => trips.idleTripsMs.length === 20)
  offers(lyre, 'BENCH', async (offer) => {
    begunAt = performance.now()
    if (whispers) void whisper(trips.busyTripsMs, () => heldBytes === offer.bytes)
    let isChecked = false
    await offer.fetch({
      to: path,
      onProgress({ bytes, isChecking }) {
        if (isChecking) return
        // A report for each small file would slow the fetch down.
        if (isChecked && bytes - heldBytes < REPORT_BYTES && bytes < offer.bytes) return
        heldBytes = bytes
        report(isChecked ? 'piece' : 'checked')
        isChecked = true
      },
    })
    report('done')
  })
}
