// Adds a project's npm dependencies to the file listing of a folder that is deployed.

import ignore from 'ignore'
import { foldersOf, parentOf } from '../../../../protocol/files/file-names.ts'
import { FILES_MAX } from '../../../../protocol/files/files.ts'
import type { VersionFacts } from '../../../../protocol/updates/facts.ts'
import type { FileStore } from '../../files/file-store.ts'
import { type Listing, type SourceEntry, SourceTree } from '../../files/source-tree.ts'
import { UsageError } from '../../kit.ts'
import { namesPackages, type Package, readProject } from './project-dependencies.ts'

/**
 * Patterns left out of each package. `node_gyp_bins` is listed because node-gyp leaves a link to
 * Python there.
 */
const NO_PART_OF_A_PACKAGE = ['/node_modules', '.git', '.npmrc', 'node_gyp_bins']
/** The user's own packages may also have secrets, and the keys of `lyre dev`. */
const NO_PART_OF_A_LOCAL_PACKAGE = [...NO_PART_OF_A_PACKAGE, '.env*', '.lyre']
/**
 * Leaves out all of Lyre except the 140 or so files needed at run time. A Pi would write thousands
 * more, twice per version.
 */
const NO_PART_OF_LYRE = ['/*', '!/package.json', '!/LICENSE', '!/dist', '*.ts', '*.mts', '*.map']
/**
 * Matches the `exclude` patterns that apply to packages. All other patterns apply only to the
 * application, because excluding `test/` or `*.md` could break a package.
 */
const PACKAGE_PATTERN = /^\/?node_modules\/[^*]/

/** The paths of the packages within a version. */
interface Layout {
  readonly places: Map<Package, string>
  /** Maps the path of each symlink to the path of its target. */
  readonly links: Map<string, string>
}

/** Whether a pattern of `exclude` applies to the packages. */
export function isAboutPackages(pattern: string): boolean {
  return PACKAGE_PATTERN.test(pattern)
}

/** Returns a test of whether the patterns leave out the whole package in a folder of a version. */
export function exclusionOf(exclude: readonly string[]): (path: string) => boolean {
  const rules = ignore({ ignoreCase: false }).add(exclude.filter(isAboutPackages))
  return (path) => rules.ignores(`${path}/any-file`)
}

/** The name and the version of a package, such as `epoll@4.0.2`. */
export function idOf({ fields: { name, version } }: Package): string {
  return `${name}@${version}`
}

/** The folder, and what to leave out of its packages. */
interface PackingOptions {
  readonly folder: string
  readonly exclude?: readonly string[] | undefined
  readonly facts?: VersionFacts | undefined
  readonly signal?: AbortSignal | undefined
}

/**
 * Returns the listing with the project's packages added. Modes are normalized to 755 and 644,
 * because the service runs as another user, and the same files must give the same version id on
 * every computer.
 * @param listing the entries of `options.folder`.
 * @throws UsageError if a package is not installed, or there are too many files; the signal's
 *   reason.
 */
export async function withPackages(
  store: FileStore,
  listing: Listing,
  options: PackingOptions,
): Promise<Listing> {
  const all = await addPackages(store, listing, options)
  const modeOf = ({ kind, mode }: SourceEntry): number =>
    kind !== 'file' || mode & 0o100 ? 0o755 : 0o644
  return new Map(Array.from(all, ([name, entry]) => [name, { ...entry, mode: modeOf(entry) }]))
}

/**
 * The project whose packages travel with a folder.
 * @returns undefined if there is none, or if the folder has a node_modules but no package.json with
 * dependencies.
 */
export async function projectOf(
  store: FileStore,
  listing: Listing,
  folder: string,
): Promise<Package | undefined> {
  if (listing.get(store.nameOf(folder))?.kind !== 'folder') return undefined
  const real = await store.resolve(folder)
  if (hasOwnPackages(listing) && !(await namesPackages(store, real))) return undefined
  return await readProject(store, real)
}

/** Ignores dot folders, because tools keep caches such as node_modules/.cache. */
function hasOwnPackages(listing: Listing): boolean {
  return [...listing.keys()].some((name) => /^[^/]+\/node_modules\/[^.]/.test(name))
}

async function addPackages(
  store: FileStore,
  listing: Listing,
  options: PackingOptions,
): Promise<Listing> {
  const { folder, exclude = [], facts, signal } = options
  const top = store.nameOf(folder)
  const hasOwn = hasOwnPackages(listing)
  const project = await projectOf(store, listing, folder)
  if (project === undefined) return listing

  const path = await store.resolve(store.join(project.folder, 'package.json'))
  const [description] = (await new SourceTree(store, [path]).list(signal)).values()
  if (description === undefined) return listing
  const made = { path, bytes: 0, mode: 0o755, modifiedAt: description.modifiedAt, version: '' }

  const isExcluded = exclusionOf(exclude)
  const isBuiltThere = (one: Package): boolean =>
    facts?.native?.some(({ id, replaces }) => id === idOf(one) && replaces === undefined) === true
  const { places, links } = layOut(project, top, (one, at) => isExcluded(at) || isBuiltThere(one))

  const entries: SourceEntry[] = [{ ...description, name: `${top}/package.json` }]
  for (const [one, place] of places) {
    if (isBuiltThere(one)) continue
    for (const entry of await entriesOf(store, one, signal)) {
      entries.push({ ...entry, name: `${place}/${entry.name}` })
    }
  }
  for (const [name, place] of [...links, ...commandsOf(project, places, top)]) {
    entries.push({ ...made, name, kind: 'link', target: wayFrom(name, place) })
  }

  const rules = ignore({ ignoreCase: false }).add(exclude.filter(isAboutPackages))
  const kept = entries.filter(({ name }) => !rules.ignores(name.slice(top.length + 1)))
  const folders = foldersOf(kept.map(({ name }) => name)).map(
    (name): SourceEntry => ({ ...made, name, kind: 'folder' }),
  )
  const own = [...listing.values()].filter(
    ({ name }) => !hasOwn || !`${name}/`.startsWith(`${top}/node_modules/`),
  )
  const all = new Map([...folders, ...kept, ...own].map((one) => [one.name, one]))

  if ([...all.values()].filter(({ kind }) => kind === 'file').length <= FILES_MAX) return all
  throw new UsageError(
    `${folder} and its packages have more than ${FILES_MAX} files: move the packages that it does not need to devDependencies`,
  )
}

/**
 * Gives each package one path, so that its module is loaded once. A package is hoisted to the top
 * if its name is free there and not shadowed, and otherwise nested in its first dependent. Other
 * dependents that would not find it get a symlink.
 * @param staysBehind such a package gets a path, but the packages that only it needs get none.
 */
export function layOut(
  project: Package,
  top: string,
  staysBehind: (one: Package, path: string) => boolean,
): Layout {
  const places = new Map<Package, string>()
  const links = new Map<string, string>()
  const taken = new Map<string, Package>()
  const find = (from: string, name: string): Package | undefined =>
    from === ''
      ? undefined
      : (taken.get(`${from}/node_modules/${name}`) ?? find(parentOf(from), name))

  const serve = (user: Package, from: string): void => {
    for (const [name, needed] of user.dependencies) {
      const found = find(from, name)
      if (found === needed) continue
      const place = `${found === undefined && !needed.isShadowed ? top : from}/node_modules/${name}`
      const known = places.get(needed)
      taken.set(place, needed)
      if (known === undefined) places.set(needed, place)
      else links.set(place, known)
    }
  }

  serve(project, top)
  // `places` grows during the loop, so each package is visited after the packages that it is nested
  // in.
  for (const [user, place] of places) {
    if (!staysBehind(user, place.slice(top.length + 1))) serve(user, place)
  }
  return { places, links }
}

/**
 * Lists a package's entries, relative to its folder. For a linked package, lists only those that
 * npm would publish.
 */
export async function entriesOf(
  store: FileStore,
  { folder, isLocal, fields: { name: title, files, main, bin } }: Package,
  signal: AbortSignal | undefined,
): Promise<SourceEntry[]> {
  const isInstalled = folder.split(store.disk.path.sep).includes('node_modules')
  const usual = isLocal || !isInstalled ? NO_PART_OF_A_LOCAL_PACKAGE : NO_PART_OF_A_PACKAGE
  const leftOut = title === 'lyre' ? NO_PART_OF_LYRE : usual
  const listing = await new SourceTree(store, [folder], leftOut).list(signal)
  const entries = [...listing.values()]
    .filter(({ name }) => name.includes('/'))
    .map((entry) => ({ ...entry, name: entry.name.slice(entry.name.indexOf('/') + 1) }))

  if (isInstalled || !Array.isArray(files)) return entries
  const commands = typeof bin === 'string' ? [bin] : Object.values(Object(bin))
  const patterns = [...files, 'package.json', main ?? 'index.js', ...commands]
  const published = ignore().add(patterns.map((one) => String(one).replace(/^(\.?\/)?(?!!)/, '/')))
  return entries.filter(({ name }) => published.ignores(name))
}

/** The symlinks in `node_modules/.bin` for the project's direct dependencies. */
function commandsOf(project: Package, places: Layout['places'], top: string): [string, string][] {
  return [...project.dependencies].flatMap(([name, one]) => {
    const { bin } = one.fields
    const commands = typeof bin === 'string' ? [[name, bin]] : Object.entries(Object(bin))
    return commands.map(([command, file]): [string, string] => [
      `${top}/node_modules/.bin/${String(command).split('/').at(-1)}`,
      `${places.get(one)}/${String(file).replace(/^\.\//, '')}`,
    ])
  })
}

/**
 * The relative path from a symlink to its target. Both must be inside the top-level `node_modules`.
 */
function wayFrom(link: string, target: string): string {
  return '../'.repeat(link.split('/').length - 3) + target.split('/').slice(2).join('/')
}
