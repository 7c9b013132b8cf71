// Makes the scripts of a version runnable. Windows has no permission to run a file, and Linux takes
// the carriage return at the end of the line `#!` for a part of the interpreter's name.

import { fromUtf8, utf8 } from '../../../../protocol/base/bytes.ts'
import { isInPackages } from '../../../../protocol/updates/project-files.ts'
import type { FileStore } from '../../files/file-store.ts'
import type { Listing, SourceEntry } from '../../files/source-tree.ts'
import { forEachAtOnce } from '../../kit.ts'

/** Linux reads no more of the first line. */
const HEAD_BYTES = 256
const BOM = /^\uFEFF/
const SHEBANG = /^#! *\//

/** Returns the listing in which each file with `#!` has the mode 755 and the line ends of Unix. */
export async function withRunnableScripts(store: FileStore, listing: Listing): Promise<Listing> {
  const hasModes = store.disk.path.sep === '/'
  const all = new Map(listing)
  await forEachAtOnce(listing.values(), async (entry) => {
    // Where there are modes, npm has set those of the packages.
    if (entry.kind !== 'file' || (hasModes && isInPackages(entry.name))) return
    // Ignore an error here, because the file is read again, and is then reported.
    all.set(entry.name, await runnable(store, entry).catch(() => entry))
  })
  return all
}

async function runnable(store: FileStore, entry: SourceEntry): Promise<SourceEntry> {
  const head = await store.read(entry.path, 0, Math.min(HEAD_BYTES, entry.bytes))
  const [line = ''] = fromUtf8(head).replace(BOM, '').split('\n', 1)
  if (!SHEBANG.test(line)) return entry
  const script = { ...entry, mode: 0o755, isScript: true }
  const hasBom = head[0] !== line.charCodeAt(0)
  if (!hasBom && !line.endsWith('\r')) return script

  const original = fromUtf8(await store.disk.readFile(entry.path))
  // A file that is not UTF-8 may have an archive at its end, which a conversion would damage.
  if (original.includes('\uFFFD')) return script
  const text = original.replace(BOM, '').replaceAll('\r\n', '\n')
  return { ...script, text, bytes: utf8(text).length, version: `${entry.version} converted` }
}
