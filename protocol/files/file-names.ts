// Validates file names: against path traversal, and for portability to all operating systems.
// Spec: files.md.

import { utf8 } from '../base/bytes.ts'

/** File systems allow 255 bytes, and a file is called `NAME.SERIES.part` until it is complete. */
const SEGMENT_BYTES_MAX = 255 - '.12345678.part'.length
const DEPTH_MAX = 51
const PLAIN_BYTES_MAX = 1_024
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it looks for.
const FORBIDDEN = /[\u0000-\u001f\u007f-\u009f<>:"\\|?*\ufffd]/
/** Windows takes these for devices, in any folder and with any extension. */
const DEVICE = /^(con|prn|aux|nul|conin\$|conout\$|(com|lpt)[0-9¹²³]) *(\.|$)/i
const UNSAFE = /(^|\/)\.{0,2}(\/|$)|\0/

/**
 * Whether a name is relative, and has no NUL and no segment that is empty, `.` or `..`
 * (files.md 2.3).
 */
export function isSafeName(name: string): boolean {
  return !UNSAFE.test(name)
}

/**
 * Whether a plain manifest can have a name: it is safe and short, and Windows allows it
 * (files.md 2.3).
 */
export function isFileName(name: string): boolean {
  const segments = name.split('/')
  if (segments.length > DEPTH_MAX || !fits(name, PLAIN_BYTES_MAX)) return false
  return segments.every((segment) => {
    if (segment === '' || /[. ]$/.test(segment) || FORBIDDEN.test(segment)) return false
    return !DEVICE.test(segment) && fits(segment, SEGMENT_BYTES_MAX)
  })
}

/** Whether a string has at most `bytesMax` bytes in UTF-8. */
export function fits(text: string, bytesMax: number): boolean {
  return text.length * 3 <= bytesMax || utf8(text).length <= bytesMax
}

/**
 * Separates the files that a plain manifest can have from the others. If two paths collide on a
 * case-insensitive disk, it takes the first (files.md 2.4).
 */
export function sortOutPlain<File extends { readonly name: string }>(
  files: readonly File[],
): { readonly plain: File[]; readonly others: File[] } {
  const plain: File[] = []
  const others: File[] = []
  const places = new Set<string>()
  const folders = new Set([''])
  for (const file of files) {
    const place = file.name.normalize('NFC').toLowerCase()
    const needed: string[] = []
    for (let up = parentOf(place); !folders.has(up); up = parentOf(up)) needed.push(up)
    const isTaken = folders.has(place) || [place, ...needed].some((one) => places.has(one))
    if (isTaken || !isFileName(file.name)) others.push(file)
    else {
      plain.push(file)
      places.add(place)
      for (const folder of needed) folders.add(folder)
    }
  }
  return { plain, others }
}

/** The folder that an entry is in. It is empty at the top of an offer. */
export function parentOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf('/')))
}

/** All folders that these entries are in, each after its parent. */
export function foldersOf(names: readonly string[]): string[] {
  const folders = new Set<string>()
  for (const name of names) {
    for (let up = parentOf(name); up !== '' && !folders.has(up); up = parentOf(up)) folders.add(up)
  }
  return [...folders].sort()
}
