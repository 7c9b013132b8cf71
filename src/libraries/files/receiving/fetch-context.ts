// The context that all steps of one fetch share.

import type { FileStore, StoreEntry } from '../file-store.ts'
import type { AttributeWriter } from './attribute-writer.ts'
import type { Failures } from './entry-failures.ts'
import type { FolderInspector } from './folder-inspector.ts'
import type { EntryState } from './write-record.ts'

/** The target folder of a fetch, with its helpers and options. */
export interface FetchContext {
  readonly store: FileStore
  readonly inspector: FolderInspector
  /** The folder of an earlier version, whose content and user-set modes are reused. */
  readonly like: FolderInspector | undefined
  readonly attributes: AttributeWriter
  readonly failures: Failures
  readonly overwrite: boolean
}

/**
 * The mode that the user has set for an entry, in this folder or the earlier version.
 * @param entry what is now at its path.
 */
export async function userModeOf(
  { inspector, like, attributes }: FetchContext,
  { name, kind }: Pick<EntryState, 'name' | 'kind'>,
  entry: StoreEntry | undefined,
): Promise<number | undefined> {
  const here =
    entry?.kind === kind ? await inspector.userModeOf(name, entry, attributes) : undefined
  if (here !== undefined || like === undefined) return here
  const earlier = await like.stat(name).catch(() => undefined)
  return earlier?.kind === kind ? like.userModeOf(name, earlier, attributes) : undefined
}
