// Finds what the user should know before a version leaves this computer.

import ignore from 'ignore'
import {
  innerName,
  isEnvFile,
  isEnvTemplate,
  isInPackages,
} from '../../../../protocol/updates/project-files.ts'
import { missWarning } from '../../files/exclude-patterns.ts'
import type { FileStore } from '../../files/file-store.ts'
import { type Listing, SourceTree } from '../../files/source-tree.ts'
import { UsageError } from '../../kit.ts'
import { ExcludedPaths } from '../excluded-paths.ts'
import type { DeployOptions } from './options.ts'
import { isAboutPackages, withPackages } from './packages.ts'

/** The options of reviewFolder(). */
export interface ReviewOptions extends Pick<DeployOptions, 'exclude' | 'signal'> {
  /** The `.env` and git-ignored files of the machine's active version, relative to the folder. */
  readonly keptFiles?: readonly string[] | undefined
  /** The patterns that `exclude` replaces. */
  readonly formerExclude?: readonly string[] | undefined
}

/** The result of reviewFolder(). */
export interface VersionReview {
  /** The patterns in a form that means the same on each computer: `app\.env` becomes `/.env`. */
  readonly exclude: readonly string[]
  /** The entries of the folder that `formerExclude` left out, and that the version ships. */
  readonly exposed: readonly string[]
  /** About patterns that leave out nothing, or may not mean what they seem to. */
  readonly patternWarnings: readonly string[]
  /** About `.git` and `.env` files that the version ships, and `keptFiles` that it lacks. */
  readonly warnings: readonly string[]
}

/** Finds the warnings that deploy() would emit about a folder. */
export async function reviewFolder(
  store: FileStore,
  folder: string,
  options: ReviewOptions,
): Promise<VersionReview> {
  const { keptFiles = [], formerExclude, signal } = options
  const tree = new SourceTree(store, [folder], options.exclude)
  const own = await tree.list(signal)
  const exclude = tree.portablePatterns()
  const former = formerExclude
    ? await new SourceTree(store, [folder], formerExclude).list(signal)
    : own

  const excluded = new ExcludedPaths(exclude)
  const kept = keptFiles
    .map((name) => `${store.nameOf(folder)}/${name}`)
    .filter((name) => !isEnvTemplate(name) && !own.has(name) && !excluded.has(name, false))
  return {
    exclude,
    exposed: [...own.keys()].filter((name) => !former.has(name) && !isInPackages(name)).sort(),
    patternWarnings: await patternWarningsOf(store, tree, own, { folder, signal }),
    warnings: [
      ...shippingWarnings(own),
      ...kept.map((name) => keptFileWarning(name, 'the machine')),
    ],
  }
}

/**
 * Warns of the patterns that leave out nothing, neither of the folder nor of its packages. Those
 * of the fact `exclude` are exempt, because a clone of the project lacks the machines' own files.
 * @param own the result of the tree's first scan.
 */
export async function patternWarningsOf(
  store: FileStore,
  tree: SourceTree,
  own: Listing,
  { folder, signal, packages, facts }: DeployOptions & { readonly folder: string },
): Promise<string[]> {
  const forPackages: string[] = []
  const warnings = tree.patternWarnings((pattern) => {
    if (facts?.exclude?.includes(pattern)) return true
    if (packages === false || !isAboutPackages(pattern)) return false
    forPackages.push(pattern)
    return true
  })
  if (forPackages.length === 0) return warnings

  try {
    const all = await withPackages(store, own, { folder, signal })
    const paths = [...all.keys()].filter(isInPackages).map(innerName)
    const isMiss = (pattern: string): boolean =>
      paths.every(ignore({ ignoreCase: false }).add(pattern).createFilter())
    return [...warnings, ...forPackages.filter(isMiss).map(missWarning)]
  } catch (error) {
    // The packages may be fit to travel only with the patterns.
    if (error instanceof UsageError) return warnings
    throw error
  }
}

/** Warns of each `.git` and `.env` in a version. */
export function shippingWarnings(listing: Listing): string[] {
  const warnings = [...listing.values()].flatMap(({ name, kind }) => {
    if (name.endsWith('/.git') && !isInPackages(name)) {
      return `this ships ${name}, with the history of the project: leave it out with --exclude .git`
    }
    if (kind === 'folder' || !isEnvFile(name)) return []
    return `this ships ${name}, which may hold secrets: to leave it out, run lyre install with --exclude ${innerName(name)}. If it was written or changed on a machine, that file stays in use until you delete it there`
  })
  return warnings.sort()
}

/** The warning about a file that an earlier version has brought, and that this one lacks. */
export function keptFileWarning(name: string, machines: string): string {
  return `${name} stays on ${machines}, although this version lacks it: if it is no longer needed, delete it there`
}
