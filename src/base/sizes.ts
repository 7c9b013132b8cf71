// Sizes in bytes, as people read and type them.

import { UsageError } from '../errors.ts'

const UNITS = ['KiB', 'MiB', 'GiB', 'TiB']

/** A size for people: `12 MiB`. */
export function formatSize(bytes: number): string {
  let size = bytes
  let unit = 'bytes'
  for (const next of UNITS) {
    if (size < 1_000) break
    size /= 1_024
    unit = next
  }
  if (bytes === 1) return '1 byte'
  const digits = unit === 'bytes' || size >= 10 ? 0 : 1
  return `${size.toFixed(digits)} ${unit}`
}

/**
 * Reads a size such as `4096`, `64k`, `200M` or `1 GiB`. Each unit is 1,024 times the one before.
 * @throws UsageError
 */
export function parseSize(text: string): number {
  const [, digits, unit = ''] = /^(\d+)(?: ?([kKMG])(?:iB)?)?$/.exec(text) ?? []
  const bytes = Number(digits) * 1_024 ** ['', 'K', 'M', 'G'].indexOf(unit.toUpperCase())
  if (bytes >= 1_024 && Number.isSafeInteger(bytes)) return bytes
  throw new UsageError(
    'A size is a number of bytes with k, M or G, such as 64M. The smallest is 1k.',
  )
}
