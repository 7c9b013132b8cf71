// Deletes the entries that earlier versions had and the new version lacks.

import type { Manifest } from '../../../../protocol/files/files.ts'
import { codeOf, forEachAtOnce } from '../../kit.ts'
import type { FetchContext } from './fetch-context.ts'
import { foldedName, isWithin } from './name-checks.ts'

/**
 * Deletes the entries that are no longer offered. Entries that the user has changed stay, and so do
 * their parent folders.
 * @param deletes if false, nothing is deleted. Entries that are already gone are still found, so
 *   that the record can drop them.
 * @returns the names that are gone.
 */
export async function removeFormer(
  { store, inspector, attributes, failures }: FetchContext,
  { leftOut }: Manifest,
  offered: ReadonlySet<string>,
  deletes: boolean,
): Promise<string[]> {
  const { record } = inspector
  const spared = new Set(leftOut.map(({ name }) => name))
  const former = record.names().filter((name) => !offered.has(name) && !isWithin(name, spared))
  const folded = new Set(former.length > 0 ? [...offered].map(foldedName) : [])

  const folders: string[] = []
  const gone: string[] = []
  if (!deletes) {
    await forEachAtOnce(former, async (name) => {
      if ((await inspector.stat(name).catch(() => true)) === undefined) gone.push(name)
    })
    return gone
  }

  await forEachAtOnce(former, (name) =>
    failures.attempt(name, async () => {
      const entry = await inspector.stat(name)
      const isRenamed = folded.has(foldedName(name)) && (await attributes.traits()).ignoresCase
      if (entry === undefined || isRenamed) return void gone.push(name)
      if (!(await inspector.isOurs(name))) return
      if (entry.kind === 'folder') return void folders.push(name)
      await store.remove(inspector.pathOf(name))
      gone.push(name)
    }),
  )

  for (const name of folders.sort().reverse()) {
    await failures.attempt(name, async () => {
      try {
        await store.disk.rmdir(inspector.pathOf(name))
        gone.push(name)
      } catch (error) {
        if (codeOf(error) !== 'ENOTEMPTY' && codeOf(error) !== 'EEXIST') throw error
      }
    })
  }

  return gone
}
