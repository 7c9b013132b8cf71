// Removes what earlier versions had and this one lacks.

import { isFileName } from '../../../../protocol/files/file-names.ts'
import type { Manifest } from '../../../../protocol/files/files.ts'
import { codeOf, forEachAtOnce } from '../../../base/files.ts'
import { foldedName, isWithin } from './names.ts'
import type { Site } from './site.ts'

/** Entries that the user has changed stay, and so do the folders around them. @returns the names that are gone. */
export async function removeFormer(
  { store, survey, attributes, failures }: Site,
  { leftOut, isPlain }: Manifest,
  offered: ReadonlySet<string>,
): Promise<string[]> {
  const { record } = survey
  const spared = new Set(leftOut.map(({ name }) => name))
  const former = record.names().filter((name) => !offered.has(name) && !isWithin(name, spared))
  const folded = new Set(former.length > 0 ? [...offered].map(foldedName) : [])
  const folders: string[] = []
  const gone: string[] = []
  await forEachAtOnce(former, (name) =>
    failures.attempt(name, async () => {
      const entry = await survey.look(name)
      const isRenamed = folded.has(foldedName(name)) && (await attributes.traits()).ignoresCase
      if (entry === undefined || isRenamed) return void gone.push(name)
      // A plain manifest may be a part of the version.
      if (isPlain && (entry.kind !== 'file' || !isFileName(name))) return
      if (!(await survey.isOurs(name))) return
      if (entry.kind === 'folder') return void folders.push(name)
      await store.remove(survey.pathOf(name))
      gone.push(name)
    }),
  )
  for (const name of folders.sort().reverse()) {
    await failures.attempt(name, async () => {
      try {
        await store.disk.rmdir(survey.pathOf(name))
        gone.push(name)
      } catch (error) {
        if (codeOf(error) !== 'ENOTEMPTY' && codeOf(error) !== 'EEXIST') throw error
      }
    })
  }
  return gone
}
