// Links the packages that this machine has built into a release folder. Each version of a package
// has its own build, so a rollback finds the one that it had. `lyre install` writes them:
//
//   TO/.native/APP/current/NAME@VERSION/node_modules/NAME
//
// Spec: facts.md.

import { foldersOf } from '../../../../protocol/files/file-names.ts'
import type { Manifest } from '../../../../protocol/files/files.ts'
import { packageNameOf } from '../../../../protocol/updates/native-packages.ts'
import { isWithin } from '../../files/receiving/name-checks.ts'
import type { EntryState } from '../../files/receiving/write-record.ts'
import { USUAL_MODES } from './fs-helpers.ts'
import type { InstallRoot } from './install-root.ts'
import { factsIn } from './pristine-copies.ts'

/** How a version gets its native packages on this machine. Names begin with the top folder. */
export interface NativeBuilds {
  /** Maps the folder of a package to the target of the link that replaces it. */
  readonly links: ReadonlyMap<string, string>
  /** The folders of the packages whose addons may be for other machines. */
  readonly needless: ReadonlySet<string>
  /** The ids of the builds that the version needs, and that this machine lacks. */
  readonly missing: readonly string[]
}

/** @param originals holds the version's files. */
export async function findBuilds(
  { store, to }: InstallRoot,
  originals: string,
  { files }: Manifest,
): Promise<NativeBuilds> {
  const [top] = files[0]?.name.split('/') ?? []
  const { native = [], optionalAddons = [] } = await factsIn(store, originals, { files })

  const links = new Map<string, string>()
  const needless = [...optionalAddons]
  const missing: string[] = []
  for (const { id, path, replaces } of native) {
    const build = `.native/${top}/current/${id}/node_modules/${packageNameOf(id)}`
    if ((await store.stat(store.join(to, build))) !== undefined) {
      // The top folder lies two levels below TO, in the install root and the release folder.
      links.set(`${top}/${path}`, '../'.repeat(path.split('/').length + 2) + build)
      needless.push(...(replaces ?? []))
    } else if (replaces === undefined) missing.push(id)
  }
  return { links, missing, needless: new Set(needless.map((path) => `${top}/${path}`)) }
}

/** The entries of a version, with links in place of packages. The folders still come first. */
export function withBuilds(
  entries: readonly EntryState[],
  links: NativeBuilds['links'],
): readonly EntryState[] {
  if (links.size === 0) return entries
  const replaced = new Set(links.keys())
  const kept = entries.filter(({ name }) => !isWithin(name, replaced))
  const folders = kept.filter(({ kind }) => kind === 'folder')

  // A build brings the packages that are nested in it.
  const outermost = [...links].filter(([name]) => !foldersOf([name]).some((one) => links.has(one)))
  const added = foldersOf(outermost.map(([name]) => name))
    .filter((name) => !folders.some((folder) => folder.name === name))
    .sort()
  return [
    ...folders,
    ...added.map((name): EntryState => ({ name, kind: 'folder', mode: USUAL_MODES.folder })),
    ...kept.filter(({ kind }) => kind !== 'folder'),
    ...outermost.map(([name, content]): EntryState => ({ name, kind: 'link', content })),
  ]
}
