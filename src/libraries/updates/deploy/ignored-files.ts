// Finds the files of a version that a clone of the project lacks, and that no build brings back.
// Spec: facts.md.

import ignore, { type Ignore } from 'ignore'
import { fromUtf8 } from '../../../../protocol/base/bytes.ts'
import { parentOf } from '../../../../protocol/files/file-names.ts'
import { innerName, isEnvFile, isInPackages } from '../../../../protocol/updates/project-files.ts'
import type { FileStore } from '../../files/file-store.ts'
import type { Listing } from '../../files/source-tree.ts'

const CODE = /\.(?:[cm]?[jt]sx?|map|node|wasm|so|py[co]?|sh|css|html)$/
const TOOL_OUTPUT =
  /(?:\.(?:log|tsbuildinfo|eslintcache|DS_Store)|\/Thumbs\.db|[.-]lock(?:\.\w+)?)$/
/** Only a pattern for a whole folder matches this name, such as `dist/` or `dist/*`. */
const ANY_NAME = '\0'

/** A .gitignore, as seen from a folder in which it applies. */
interface Gitignore {
  readonly rules: Ignore
  /** The way from the .gitignore to that folder. It is empty, or ends with a slash. */
  readonly prefix: string
}

/**
 * The fact `ignored` of a version.
 * @param own the entries of `folder`.
 */
export async function ignoredFiles(
  store: FileStore,
  folder: string,
  own: Listing,
): Promise<string[]> {
  const top = await store.resolve(folder)
  const cache = new Map<string, Gitignore[]>()
  const names: string[] = []
  for (const { name, kind } of own.values()) {
    if (kind !== 'file' || isInPackages(name) || isEnvFile(name)) continue
    if (CODE.test(name) || TOOL_OUTPUT.test(name)) continue

    const parent = store.disk.path.join(top, innerName(parentOf(name)))
    const gitignores = await gitignoresFor(store, parent, cache)
    const file = name.slice(name.lastIndexOf('/') + 1)
    if (isIgnored(gitignores, file) && !isIgnored(gitignores, ANY_NAME)) names.push(innerName(name))
  }
  return names.sort()
}

/** Each .gitignore from the top of the repository down to a folder. */
async function gitignoresFor(
  store: FileStore,
  folder: string,
  cache: Map<string, Gitignore[]>,
): Promise<Gitignore[]> {
  const cached = cache.get(folder)
  if (cached !== undefined) return cached

  const parent = store.disk.path.dirname(folder)
  const git = await store.stat(store.join(folder, '.git')).catch(() => undefined)
  const outer = git || parent === folder ? [] : await gitignoresFor(store, parent, cache)
  const all = outer.map((one) => ({
    ...one,
    prefix: `${one.prefix}${store.disk.path.basename(folder)}/`,
  }))

  // Like git, go on without a file that cannot be read.
  const text = await store.disk.readFile(store.join(folder, '.gitignore')).then(fromUtf8, () => '')
  if (text !== '') {
    const rules = ignore({ ignoreCase: false, allowRelativePaths: true }).add(text)
    all.push({ rules, prefix: '' })
  }
  cache.set(folder, all)
  return all
}

/** The innermost .gitignore that matches decides. */
function isIgnored(gitignores: readonly Gitignore[], file: string): boolean {
  const results = gitignores.map(({ rules, prefix }) => rules.test(prefix + file))
  return results.findLast(({ ignored, unignored }) => ignored || unignored)?.ignored ?? false
}
