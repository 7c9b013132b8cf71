// Which names of files can be written on every system, and never outside the folder of the receiver.
// Spec: files.md.

import { utf8 } from '../base/bytes.ts'

/** File systems allow 255 bytes, and a file is called `NAME.SERIES.part` until it is complete. */
const SEGMENT_BYTES_MAX = 255 - '.12345678.part'.length
const DEPTH_MAX = 51
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it looks for.
const FORBIDDEN = /[\u0000-\u001f\u007f-\u009f<>:"\\|?*\ufffd]/
/** Windows takes these for devices, in any folder and with any extension. */
const DEVICE = /^(con|prn|aux|nul|conin\$|conout\$|(com|lpt)[0-9¹²³]) *(\.|$)/i

/** Whether a name is relative, has no `..`, and is allowed on Windows (files.md 2.3). */
export function isFileName(name: string): boolean {
  const segments = name.split('/')
  if (segments.length > DEPTH_MAX) return false
  return segments.every((segment) => {
    if (segment === '' || /[. ]$/.test(segment) || FORBIDDEN.test(segment)) return false
    return !DEVICE.test(segment) && utf8(segment).length <= SEGMENT_BYTES_MAX
  })
}

/**
 * Finds a file that cannot be in one folder with the others, also if its disk ignores case (files.md 2.4).
 * @returns its name, or undefined if there is none.
 */
export function conflictIn(names: readonly string[]): string | undefined {
  const places = new Map<string, string>()
  for (const name of names) {
    const place = placeOf(name)
    if (places.has(place)) return name
    places.set(place, name)
  }
  const folders = new Set<string>()
  for (const [place, name] of places) {
    // Once a folder is known, so are those around it.
    for (let end = place.lastIndexOf('/'); end > 0; end = place.lastIndexOf('/', end - 1)) {
      const folder = place.slice(0, end)
      if (folders.has(folder)) break
      folders.add(folder)
      // A file cannot be in the place of a folder.
      if (places.has(folder)) return name
    }
  }
  return undefined
}

function placeOf(name: string): string {
  return name.normalize('NFC').toLowerCase()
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
