// Finds the project of a folder, and the packages that it needs in production, as Node.js resolves
// them.

import type { FileStore } from '../../files/file-store.ts'
import { decodeLeniently, isMissing, UsageError } from '../../kit.ts'

/** Valid npm package names. Any other name could lead out of `node_modules`. */
const PACKAGE_NAME = /^(?:@[^/\\]+\/)?[^/\\.][^/\\]*$/
/** A range that names a folder of this computer. */
const LOCAL_RANGE = /^(?:file:|link:|portal:|workspace:|\.{0,2}\/)(?!.*\.(?:tgz|tar|gz)$)/

/** A project, or a package that is installed. */
export interface Package {
  /** Its real path, with symlinks resolved. */
  readonly folder: string
  /** The content of its package.json. */
  readonly fields: Readonly<Record<string, unknown>>
  /** Keyed by import name. */
  readonly dependencies: Map<string, Package>
  /**
   * Whether importing this package's name from the project's folder would resolve to a different
   * package.
   */
  isShadowed?: boolean
  /**
   * Whether it comes from a folder of the user. Some package managers copy it instead of linking.
   */
  isLocal?: boolean
}

/**
 * Finds the project that contains a folder, and resolves its dependencies.
 * @param folder a real path, with symlinks resolved.
 * @returns undefined if there is no package.json.
 * @throws UsageError if one is damaged, or a package is not installed.
 */
export async function readProject(store: FileStore, folder: string): Promise<Package | undefined> {
  let project: Package | undefined
  for (const one of upFrom(store, folder)) {
    project = await readPackage(store, one)
    // Skip the folder's own package.json if it has no dependencies, because a build often writes
    // one with only "type".
    if (project !== undefined && (one !== folder || needsOf(project).size > 0)) break
  }
  if (project !== undefined) await addDependencies(store, project)
  return project
}

/** Whether a folder has a package.json with dependencies. */
export async function namesPackages(store: FileStore, folder: string): Promise<boolean> {
  const own = await readPackage(store, folder)
  return own !== undefined && needsOf(own).size > 0
}

async function addDependencies(store: FileStore, project: Package): Promise<void> {
  const packages = new Map([[project.folder, project]])
  const offers: { readonly user: Package; readonly name: string; readonly folder: string }[] = []

  for (const user of packages.values()) {
    for (const [name, need] of needsOf(user)) {
      const found = await resolvePackage(store, user.folder, name)
      if (found === undefined && need === 'required') {
        throw new UsageError(
          `${user.folder} needs the package ${name}, which is not installed: run npm install in ${project.folder}`,
        )
      }
      if (found === undefined) continue

      if (need === 'offered') offers.push({ user, name, folder: found.folder })
      else {
        const known = packages.get(found.folder) ?? found
        packages.set(known.folder, known)
        user.dependencies.set(name, known)
        known.isLocal ||= isLocalIn(user, name)
        const hoisted = await resolvePackage(store, project.folder, name)
        known.isShadowed ||= hoisted !== undefined && hoisted.folder !== known.folder
      }
    }
  }

  for (const { user, name, folder } of offers) {
    const known = packages.get(folder)
    if (known !== undefined) user.dependencies.set(name, known)
  }
}

/**
 * A package's dependencies. `offered` is an optional peer, perhaps a dev install, so it ships only
 * if another package needs it.
 */
function needsOf({ fields }: Package): Map<string, 'required' | 'optional' | 'offered'> {
  const { peerDependenciesMeta } = fields
  const namesIn = (field: string): string[] =>
    Object.keys(Object(fields[field])).filter((name) => PACKAGE_NAME.test(name))
  const isOptional = (name: string): boolean =>
    Object(peerDependenciesMeta)[name]?.optional === true
  return new Map([
    ...namesIn('peerDependencies').map(
      (name) => [name, isOptional(name) ? 'offered' : 'optional'] as const,
    ),
    ...namesIn('dependencies').map((name) => [name, 'required'] as const),
    ...namesIn('optionalDependencies').map((name) => [name, 'optional'] as const),
  ])
}

function isLocalIn({ fields }: Package, name: string): boolean {
  return ['dependencies', 'optionalDependencies'].some((field) =>
    LOCAL_RANGE.test(Object(fields[field])[name]),
  )
}

async function resolvePackage(
  store: FileStore,
  from: string,
  name: string,
): Promise<Package | undefined> {
  for (const folder of upFrom(store, from)) {
    const found = await readPackage(store, store.join(folder, `node_modules/${name}`))
    if (found !== undefined) return found
  }
  return undefined
}

async function readPackage(store: FileStore, folder: string): Promise<Package | undefined> {
  const path = store.join(folder, 'package.json')
  try {
    const text = decodeLeniently(await store.disk.readFile(path))
    const fields = Object(JSON.parse(text))
    return { folder: await store.resolve(folder), fields, dependencies: new Map() }
  } catch (error) {
    if (isMissing(error)) return undefined
    throw new UsageError(`cannot read ${path}: ${(error as Error).message}`)
  }
}

/** A folder and all its ancestors. */
function upFrom(store: FileStore, folder: string): string[] {
  const parent = store.disk.path.dirname(folder)
  return parent === folder ? [folder] : [folder, ...upFrom(store, parent)]
}
