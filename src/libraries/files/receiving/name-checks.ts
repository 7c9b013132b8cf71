// Checks which names of an offer are valid on this machine, and names their temporary files. Names
// that only a particular file system forbids are not checked here, because writing them fails
// anyway.

import { utf8 } from '../../../../protocol/base/bytes.ts'
import { parentOf } from '../../../../protocol/files/file-names.ts'
import { bytesToId, type LeftOutEntry, type SeriesId } from '../../../../protocol/files/files.ts'
import type { FileStore } from '../file-store.ts'
import { type EntryState, seriesPrefixOf } from './write-record.ts'

const NAME_BYTES_MAX = 255
/** Matches the names that Lyre reserves for its write records, piece lists and install roots. */
const RESERVED = /^\.lyre-[\da-f]{8}|^lyre-[\da-f]+~\d/i
/**
 * Names that Windows forbids. Checked up front, because it would accept some as aliases, alternate
 * data streams or devices.
 */
const NOT_ON_WINDOWS =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it looks for.
  /[\u0000-\u001f<>:"\\|?*]|[. ]$|^(con|prn|aux|nul|conin\$|conout\$|(com|lpt)[0-9¹²³]) *(\.|$)/i

/** Why this system cannot store an entry, or undefined if it can. */
export function whyUnwritable(
  store: FileStore,
  { name, kind, content }: EntryState,
): string | undefined {
  if (RESERVED.test(name)) return 'Lyre needs this name for its own files'
  if (store.disk.path.sep === '/') return undefined
  if (name.split('/').some((part) => NOT_ON_WINDOWS.test(part))) return 'Windows forbids this name'
  const isForeign = kind === 'link' && /[\\:]/.test(content ?? '')
  return isForeign ? 'the link would lead somewhere else on Windows' : undefined
}

/** Case-folds a name, as a case-insensitive disk does when it compares names. */
export function foldedName(name: string): string {
  return name.normalize('NFC').toUpperCase().toLowerCase()
}

/** The entries whose names collide with an earlier one on a case-insensitive disk. */
export function caseCollisionsAmong(entries: readonly EntryState[]): LeftOutEntry[] {
  const firsts = new Map<string, string>()
  return entries.flatMap(({ name }) => {
    const folded = foldedName(name)
    const first = firsts.get(folded)
    if (first !== undefined) return [{ name, reason: `this disk cannot tell it from ${first}` }]
    firsts.set(folded, name)
    return []
  })
}

/** Whether a name is that of a temporary file. */
export function isTempName(name: string, series: SeriesId): boolean {
  return name.endsWith(`.${seriesPrefixOf(series)}.part`)
}

/**
 * A file's temporary name, `NAME.SERIES.part`. NAME becomes a hash if the result is too long, or is
 * itself an offered name.
 */
export function tempNameOf(
  store: FileStore,
  name: string,
  series: SeriesId,
  offered: ReadonlySet<string>,
): string {
  const end = `.${seriesPrefixOf(series)}.part`
  const folder = name.slice(0, name.lastIndexOf('/') + 1)
  const own = name.slice(folder.length) + end
  const fits = 3 * own.length <= NAME_BYTES_MAX || utf8(own).length <= NAME_BYTES_MAX
  if (fits && !offered.has(name + end)) return name + end
  // JSON escapes lone surrogates, so names that are not valid UTF-8 keep distinct hashes.
  return folder + bytesToId(store.hash(utf8(JSON.stringify(own)))).slice(0, 32) + end
}

/** Whether `names` contains this name or one of its parent folders. */
export function isWithin(name: string, names: Pick<ReadonlySet<string>, 'has'>): boolean {
  for (let up = name; up !== ''; up = parentOf(up)) if (names.has(up)) return true
  return false
}
