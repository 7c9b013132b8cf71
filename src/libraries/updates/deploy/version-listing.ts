// Lists the entries of a version, for programs that copy it to a machine themselves, such as
// `lyre install`.

import { leavingLinks } from '../../../../protocol/files/symlink-safety.ts'
import { FACTS_FILE } from '../../../../protocol/updates/facts.ts'
import type { FileStore } from '../../files/file-store.ts'
import { SourceReader } from '../../files/source-reader.ts'
import { type Listing, type SourceEntry, SourceTree } from '../../files/source-tree.ts'
import { UsageError } from '../../kit.ts'
import { contentDigest } from '../content-digest.ts'
import { ignoredFiles } from './ignored-files.ts'
import type { DeployOptions } from './options.ts'
import { withPackages } from './packages.ts'
import { withRunnableScripts } from './scripts.ts'
import { refuseIncomplete, withInstalledDates } from './snapshot.ts'
import { checkFacts, withFacts, withPrivate } from './version-facts.ts'

/** A file, folder or link of a version. */
export type VersionEntry = {
  /** The entry's path within the version, separated by `/`, without the name of the top folder. */
  readonly name: string
} & (
  | {
      readonly kind: 'file'
      /** Where it is on this machine. */
      readonly path: string
      /** The content of a converted script, or of the file that `facts` adds with no `path`. */
      readonly text?: string
      readonly bytes: number
      readonly mode: number
      /** In milliseconds since 1970. */
      readonly modifiedAt: number
    }
  | { readonly kind: 'folder'; readonly mode: number; readonly modifiedAt: number }
  | { readonly kind: 'link'; readonly target: string; readonly modifiedAt: number }
)

/** Implements listVersion() on the given `store`. */
export async function listContents(
  store: FileStore,
  folder: string,
  options: Pick<DeployOptions, 'exclude' | 'facts' | 'signal'>,
): Promise<VersionEntry[]> {
  const top = store.nameOf(folder)
  const entries = [...(await listInstalled(store, folder, options)).values()]
  return entries
    .filter(({ name }) => name !== top)
    .sort((one, other) => (one.name < other.name ? -1 : 1))
    .map(({ kind, path, bytes, mode, modifiedAt, text, target = '', ...entry }) => {
      const name = entry.name.slice(top.length + 1)
      if (kind === 'file')
        return { name, kind, path, bytes, mode, modifiedAt, ...(text && { text }) }
      return kind === 'link'
        ? { name, kind, target, modifiedAt }
        : { name, kind: 'folder', mode, modifiedAt }
    })
}

/** The `content` that a machine announces after it has installed the folder. */
export async function installedContentOf(
  store: FileStore,
  folder: string,
  options: Pick<DeployOptions, 'exclude' | 'facts' | 'signal'>,
): Promise<string> {
  const reader = new SourceReader(store)
  const reading = await reader.read(await listInstalled(store, folder, options), options)
  return contentDigest(store, reader.describe(reading, true).manifest, FACTS_FILE)
}

/**
 * Lists the entries as they will be on a machine after an installation. Dates are part of the
 * version id, so only the dates that survive the transfer are kept: those of files, in whole
 * seconds.
 * @throws as listVersion()
 */
export async function listInstalled(
  store: FileStore,
  folder: string,
  { exclude, facts, signal }: Pick<DeployOptions, 'exclude' | 'facts' | 'signal'>,
): Promise<Listing> {
  checkFacts(facts)
  const tree = new SourceTree(store, [folder], exclude)
  const own = await tree.list(signal)
  if (own.get(store.nameOf(folder))?.kind === 'file') {
    throw new UsageError(`${folder} is a file: name the folder that it is in`)
  }

  const packed = await withPackages(store, own, {
    folder,
    exclude: tree.portablePatterns(),
    facts,
    signal,
  })
  const runnable = await withRunnableScripts(store, packed)
  const stated = facts && {
    ignored: await ignoredFiles(store, folder, own),
    ...withPrivate(store, own, facts),
  }
  const entries = [...withFacts(runnable, store.nameOf(folder), stated).values()]

  const all = (kind: SourceEntry['kind']): SourceEntry[] =>
    entries.filter((entry) => entry.kind === kind)
  const links = all('link').map((link) => ({ target: '', ...link }))
  const unread = all('other').map((entry) => ({ reason: '', ...entry }))
  const leftOut = [...unread, ...leavingLinks({ folders: all('folder'), links })]
  refuseIncomplete(folder, { files: all('file'), leftOut })

  return withInstalledDates(entries)
}
