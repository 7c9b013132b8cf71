// Sizes in bytes, as people read and type them.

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
