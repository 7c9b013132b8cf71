// Decides which native packages travel with a version, and which the machines build themselves.
// Spec: facts.md.

import type { InstallationFacts, VersionFacts } from '../../../../protocol/updates/facts.ts'
import {
  type NativePackage,
  type Platform,
  packageNameOf,
  runsOn,
} from '../../../../protocol/updates/native-packages.ts'
import type { FileStore } from '../../files/file-store.ts'
import { type SourceEntry, SourceTree } from '../../files/source-tree.ts'
import { UsageError } from '../../kit.ts'
import type { DeployOptions } from './options.ts'
import { isAddon, isPlatformPackage, platformsOf } from './package-addons.ts'
import { entriesOf, exclusionOf, idOf, layOut, projectOf } from './packages.ts'
import type { Package } from './project-dependencies.ts'

/** The platform of a machine, the packages that it has built, and what it excludes itself. */
export type NativeTarget = Pick<InstallationFacts, 'platform' | 'builds' | 'exclude'>

/** The options of planNative(). */
export interface NativePlanOptions extends Pick<DeployOptions, 'exclude' | 'signal'> {
  /** The machines that get the version. One without a `platform` builds nothing. */
  readonly machines: readonly NativeTarget[]
}

/** A package that the npm of a machine has to install. */
export interface MissingBuild {
  /** The index of the machine in `machines`. */
  readonly machine: number
  readonly name: string
  readonly version: string
  /** The versions of the packages that it needs, directly or not. */
  readonly dependencies: Readonly<Record<string, string>>
  /** Whether the project says that it can do without. */
  readonly isOptional: boolean
}

/** The result of planNative(). */
export interface NativePlan {
  /** For the option `facts` of listVersion() and signVersion(). */
  readonly facts: Pick<VersionFacts, 'native' | 'optionalAddons'>
  readonly missing: readonly MissingBuild[]
  /** The ids of the required packages that travel without any addon. */
  readonly unbuilt: readonly string[]
}

/** What happens to one native package. */
interface Decision {
  /** The machines that should use a build of their own. */
  readonly builders: readonly NativeTarget[]
  /** The builders that cannot do without. */
  readonly dependent: readonly NativeTarget[]
  readonly isLeftOut: boolean
  readonly isUnbuilt: boolean
}

/**
 * Finds the packages of a folder's project that machines have to build, because this computer's
 * copy has no addon for them.
 * @throws UsageError if a package is not installed, or needs a build but is from no registry.
 */
export async function planNative(
  store: FileStore,
  folder: string,
  { machines, exclude = [], signal }: NativePlanOptions,
): Promise<NativePlan> {
  const tree = new SourceTree(store, [folder], exclude)
  const listing = await tree.list(signal)
  const project = await projectOf(store, listing, folder)
  if (project === undefined) return { facts: {}, missing: [], unbuilt: [] }

  const top = store.nameOf(folder)
  const isExcluded = exclusionOf(tree.portablePatterns())
  const files = new Map<Package, readonly SourceEntry[]>()
  for (const one of layOut(project, top, (_, path) => isExcluded(path)).places.keys()) {
    files.set(one, await entriesOf(store, one, signal))
  }

  const required = reachable([project], isRequiredBy)
  // Projects often call the packages for their hardware optional, to install on a laptop too.
  const wanted = reachable(project.dependencies.values(), isRequiredBy)
  const decisions = new Map<Package, Decision>()
  for (const one of wanted) {
    const platforms = await platformsOf(store, one, files)
    if (platforms) decisions.set(one, decide(one, platforms, required.has(one), machines))
  }

  const { places } = layOut(
    project,
    top,
    (one, path) => isExcluded(path) || decisions.get(one)?.isLeftOut === true,
  )
  const pathOf = (one: Package): string => String(places.get(one)).slice(top.length + 1)
  const addonPathsOf = (some: Iterable<Package>): string[] =>
    [...some].filter((one) => places.has(one) && files.get(one)?.some(isAddon)).map(pathOf)

  const native: NativePackage[] = []
  const missing: MissingBuild[] = []
  const unbuilt: string[] = []
  for (const [one, decision] of decisions) {
    if (!places.has(one)) continue
    const entry = { id: idOf(one), path: pathOf(one) }
    if (isExcluded(entry.path)) {
      // Some machines have it beside the application, but the others still need their builds.
      const builders = machines.filter(
        (machine) =>
          hasAnyBuild(machine, one) && !exclusionOf(machine.exclude ?? exclude)(entry.path),
      )
      if (builders.length > 0) native.push({ ...entry, replaces: [] })
      missing.push(...missingBuildsOf(one, { ...decision, builders }, machines))
      continue
    }

    if (decision.isUnbuilt) unbuilt.push(entry.id)
    if (decision.builders.length === 0) continue
    if (isFromRegistry(store, one, [project, ...files.keys()])) {
      const replaces = addonPathsOf(reachable([one]))
      native.push(decision.isLeftOut ? entry : { ...entry, replaces })
      missing.push(...missingBuildsOf(one, decision, machines))
    } else if (decision.dependent.length > 0) {
      throw new UsageError(
        `${entry.id} has no addon for the machine, and npm cannot install it there, because it is from no registry: copy it there, run sudo npm install --install-links --prefix /opt/lyre FOLDER, and exclude ${entry.path} ("exclude" in a project file, otherwise --exclude)`,
      )
    }
  }

  const optionalAddons = addonPathsOf([...places.keys()].filter((one) => !required.has(one)))
  return { facts: { native, optionalAddons }, missing, unbuilt }
}

/** A machine that has built a package keeps doing so, whichever computer deploys. */
function decide(
  one: Package,
  platforms: readonly Platform[],
  isRequired: boolean,
  machines: readonly NativeTarget[],
): Decision {
  const hasBuiltAny = (machine: NativeTarget): boolean => hasAnyBuild(machine, one)
  const lacksAddon = ({ platform }: NativeTarget): boolean =>
    platform !== undefined && !platforms.some((addon) => runsOn(addon, platform))
  const builders = machines.filter((machine) => hasBuiltAny(machine) || lacksAddon(machine))
  const dependent = isRequired ? builders : builders.filter(hasBuiltAny)

  const isLeftOut = dependent.length > 0 && dependent.length === machines.length
  const isUnbuilt = isRequired && !isLeftOut && platforms.length === 0
  return { builders, dependent, isLeftOut, isUnbuilt }
}

function hasAnyBuild({ builds = [] }: NativeTarget, one: Package): boolean {
  return builds.map(packageNameOf).includes(packageNameOf(idOf(one)))
}

function hasBuild({ builds = [] }: NativeTarget, one: Package): boolean {
  return builds.includes(idOf(one))
}

function missingBuildsOf(
  one: Package,
  { builders, dependent }: Decision,
  machines: readonly NativeTarget[],
): MissingBuild[] {
  const { name, version } = one.fields
  return builders
    .filter((machine) => !hasBuild(machine, one))
    .map((machine) => ({
      machine: machines.indexOf(machine),
      name: String(name),
      version: String(version),
      dependencies: versionsBelow(one),
      isOptional: !dependent.includes(machine),
    }))
}

/** Omits a name that stands for several versions or for an alias, so npm chooses those. */
function versionsBelow(top: Package): Record<string, string> {
  const edges = [...reachable([top])].flatMap((one) => [...one.dependencies])
  const versions = new Map<string, string>()
  for (const [name, one] of edges) {
    const { version } = one.fields
    const isOnly = edges.every(
      ([key, other]) => key !== name || idOf(other) === `${name}@${version}`,
    )
    if (isOnly && !isPlatformPackage(one)) versions.set(name, String(version))
  }
  versions.delete(packageNameOf(idOf(top)))
  return Object.fromEntries(versions)
}

/** Under the name of a package from a folder or from git, the registry may have a stranger's. */
function isFromRegistry(store: FileStore, one: Package, users: readonly Package[]): boolean {
  const ranges = users.flatMap(({ dependencies: resolved, fields }) => {
    const { dependencies, optionalDependencies } = fields
    const named = Object.entries({ ...Object(dependencies), ...Object(optionalDependencies) })
    return named.flatMap(([name, range]) => (resolved.get(name) === one ? String(range) : []))
  })
  return (
    one.folder.split(store.disk.path.sep).includes('node_modules') &&
    ranges.every((range) => /^(?:npm|catalog):/.test(range) || !/[:/]/.test(range))
  )
}

/** A platform package is optional only in name: its user needs the one for the machine. */
function isRequiredBy(user: Package, name: string, needed: Package): boolean {
  const { optionalDependencies, peerDependenciesMeta } = user.fields
  const isOptional =
    Object.hasOwn(Object(optionalDependencies), name) ||
    Object(peerDependenciesMeta)[name]?.optional === true
  return !isOptional || isPlatformPackage(needed)
}

/** Some packages, and all to which their dependencies lead. */
function reachable(
  starts: Iterable<Package>,
  follows: typeof isRequiredBy = () => true,
): Set<Package> {
  const found = new Set(starts)
  for (const user of found) {
    for (const [name, needed] of user.dependencies) {
      if (follows(user, name, needed)) found.add(needed)
    }
  }
  return found
}
