/**
 * How much a feed with one entry a second writes to an SD card: `npm run bench -- wear`. Each
 * writer has its own ext4 image, whose sectors Linux counts. The images are mounted in a private
 * namespace, which needs root.
 */

import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createLyre } from 'lyre'
import { openFeed } from 'lyre/feeds'

const SETTLE_MS = 45_000
const MEASURED_MS = 300_000
const DAY_MS = 86_400_000
const SECTOR_BYTES = 512
/** The column of /sys/block/DEVICE/stat. */
const WRITTEN_SECTORS = 6
const LOOPBACK = { interface: '127.0.0.1', beacon: false, lonelyAfterMs: 0, searchMs: 0 }
const CASES = [
  { syncMs: 0, isReading: false },
  { syncMs: 30_000, isReading: false },
  { syncMs: 30_000, isReading: true },
]

const { LYRE_NETWORK_IS_PRIVATE } = process.env
if (LYRE_NETWORK_IS_PRIVATE !== 'yes') throw new Error('run this by npm run bench -- wear')
const folder = mkdtempSync(join(tmpdir(), 'lyre-bench-'))
const shell = (line: string) => execFileSync('sh', ['-ec', line], { cwd: folder, encoding: 'utf8' })
process.once('exit', () => rmSync(folder, { recursive: true, force: true }))

/**
 * Mounts a new image.
 * @returns a function that reads how many bytes were written to it.
 */
function mountImage(name: string): () => number {
  const device = shell(`mkdir ${name}; truncate -s 1G ${name}.img
    mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 ${name}.img
    mount -o loop,noatime ${name}.img ${name}; findmnt -no SOURCE ${name}`).trim()
  process.prependOnceListener('exit', () => shell(`umount --lazy ${name}`))
  return () => {
    const counters = readFileSync(`/sys/block/${basename(device)}/stat`, 'utf8')
    return SECTOR_BYTES * Number(counters.trim().split(/\s+/)[WRITTEN_SECTORS])
  }
}

async function measure({ syncMs, isReading }: (typeof CASES)[number], index: number) {
  const writtenBytes = mountImage(`card${index}`)
  const writer = createLyre({ ...LOOPBACK, state: join(folder, `card${index}`, 'state') })
  const written = await openFeed(writer, 'farm', { syncMs })
  const state = join(folder, `reader${index}`)
  const reader = createLyre({ ...LOOPBACK, state, seeds: writer.endpoint })
  const read = await openFeed(reader, 'farm')
  await writer.waitForPeers(1, { timeoutMs: SETTLE_MS })
  const readings = (isReading ? [read, written] : [read]).map((feed) => feed.read(() => {}))
  writer.every(1_000, () => written.append({ celsius: 21.5 }))
  await sleep(SETTLE_MS)
  const before = writtenBytes()
  await sleep(MEASURED_MS)
  const megabytes = Math.round(((writtenBytes() - before) * DAY_MS) / MEASURED_MS / 1e6)
  await Promise.all([writer.stop(), reader.stop(), ...readings])
  return `syncMs ${syncMs}${isReading ? ', the writer also reads' : ''}: ${megabytes} MB a day`
}

console.log((await Promise.all(CASES.map(measure))).join('\n'))
