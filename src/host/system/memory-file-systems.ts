// Finds out whether Linux keeps the files of a folder only in memory. Syncs succeed there, and the
// next boot loses everything.

import fs from 'node:fs'
import { totalmem } from 'node:os'
import { dirname } from 'node:path'
import { encodePath } from './file-names.ts'

/** A line of /proc/self/mountinfo. */
interface Mount {
  /** As `major:minor`. */
  readonly device: string
  readonly point: string
  readonly type: string
  readonly source: string
}

/** The types that statfs() reports. */
const MEMORY_TYPES: ReadonlyMap<number, string> = new Map([
  [0x01021994, 'tmpfs'],
  [0x858458f6, 'ramfs'],
])
const MEMORY_DEVICE = /^\/dev\/z?ram\d/
/** Each entry of a tmpfs folder adds this many bytes to the folder's size. */
const TMPFS_ENTRY_BYTES = 20

/**
 * What keeps a folder in memory, or would once it is created. Undefined if it is on a disk, or the
 * system does not tell.
 */
export function memoryOf(path: string): string | undefined {
  if (process.platform !== 'linux') return undefined
  try {
    const folder = encodePath(nearestFolder(path))
    // Mask the type, because a 32-bit kernel sign-extends it.
    const type = MEMORY_TYPES.get(
      Number(fs.statfsSync(folder, { bigint: true }).type & 0xffffffffn),
    )
    if (type !== undefined) return `a ${type}`
    const mounts = readMounts()
    const device = deviceOf(fs.statSync(folder, { bigint: true }).dev)
    const mount = mounts.find((one) => one.device === device)
    if (mount === undefined) return undefined
    if (MEMORY_DEVICE.test(mount.source)) return `the RAM disk ${mount.source}`
    const isVolatile = mount.type === 'overlay' && writesToMemory(mount, mounts)
    return isVolatile ? `the upper layer of the overlay at ${mount.point}` : undefined
  } catch {
    // Ignore the error, because the code that stores files in the folder reports it if it is
    // unusable.
    return undefined
  }
}

function nearestFolder(path: string): string {
  const status = fs.statSync(encodePath(path), { throwIfNoEntry: false })
  if (status === undefined) return dirname(path) === path ? path : nearestFolder(dirname(path))
  return status.isDirectory() ? path : dirname(fs.realpathSync(encodePath(path)))
}

/**
 * Whether an overlay's upper layer is in memory, judging by statfs(), which describes that layer.
 * The mount option `upperdir` is useless, because its path may be wrong or missing in a container,
 * or after an initramfs has mounted the root.
 */
function writesToMemory(overlay: Mount, mounts: readonly Mount[]): boolean {
  const upper = fs.statfsSync(overlay.point)
  const isUpper = ({ point }: Mount): boolean => {
    const other = fs.existsSync(point) ? fs.statfsSync(point) : undefined
    return other?.blocks === upper.blocks && other.files === upper.files
  }
  const isMemory = ({ type, source }: Mount): boolean =>
    type === 'tmpfs' || type === 'ramfs' || MEMORY_DEVICE.test(source)
  return looksLikeTmpfs(upper, fs.statSync(overlay.point)) || mounts.filter(isMemory).some(isUpper)
}

/**
 * A tmpfs reserves no blocks, has fewer inodes than the memory has pages, and gives folders no
 * blocks.
 */
function looksLikeTmpfs({ bfree, bavail, bsize, files }: fs.StatsFs, root: fs.Stats): boolean {
  const hasSizeOfMemory = bfree === bavail && files > 0 && files * bsize <= totalmem()
  return hasSizeOfMemory && root.blocks === 0 && root.size % TMPFS_ENTRY_BYTES === 0
}

function readMounts(): Mount[] {
  const lines = fs.readFileSync('/proc/self/mountinfo', 'utf8').trimEnd().split('\n')
  return lines.map((line) => {
    const fields = line.split(' ')
    const [, , device = '', , point = ''] = fields
    const [type = '', source = ''] = fields.slice(fields.indexOf('-') + 1)
    const unescaped = point.replace(/\\([0-7]{3})/g, (_, octal: string) =>
      String.fromCharCode(Number.parseInt(octal, 8)),
    )
    return { device, point: unescaped, type, source }
  })
}

/**
 * Linux has 12 bits for the major number, between the lower 8 and the upper 12 bits of the minor
 * one.
 */
function deviceOf(number: bigint): string {
  return `${(number >> 8n) & 0xfffn}:${(number & 0xffn) | ((number >> 12n) & 0xfff00n)}`
}
