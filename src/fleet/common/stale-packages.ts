// Compares the packages that travel with package.json and with the lock file of npm or pnpm.

import { existsSync, readdirSync } from 'node:fs'
import { basename, dirname, join, relative, sep } from 'node:path'
import { sanitize } from '../../base/wording.ts'
import { UsageError } from '../../index.ts'
import { exclusionOf, layOut } from '../../libraries/updates/deploy/packages.ts'
import {
  namesPackages,
  type Package,
  readProject,
} from '../../libraries/updates/deploy/project-dependencies.ts'
import { findLastInstall } from '../../project/last-install.ts'
import { isInstalled } from '../../project/linked-packages.ts'
import { findNpmLock, type NpmLock, resolveInLock } from '../../project/npm-lock.ts'
import { readPackageJson } from '../../project/package-json.ts'
import { PNPM_LOCK, type PnpmLock, readPnpmLock } from '../../project/pnpm-lock.ts'
import { isOutsideRange } from '../../project/version-range.ts'
import { localStore } from './versions.ts'

const NAMED_MAX = 5
const MANAGERS_BY_LOCK = [
  [PNPM_LOCK, 'pnpm'],
  ['yarn.lock', 'yarn'],
  ['bun.lock', 'bun'],
  ['bun.lockb', 'bun'],
] as const

interface PackageCheck {
  readonly exclude?: readonly string[] | undefined
  /** Turns the refusal into a warning. */
  readonly isAccepted?: boolean | undefined
}

/**
 * @param folder the folder of the application.
 * @returns warnings.
 * @throws UsageError if a package is stale, as after a `git pull`.
 */
export async function checkPackages(
  folder: string,
  { exclude = [], isAccepted }: PackageCheck = {},
): Promise<string[]> {
  // Sending the folder reports a package that is missing or damaged.
  const project = await readTravelling(folder).catch(() => undefined)
  if (project === undefined || project.dependencies.size === 0) return []
  const isExcluded = exclusionOf(exclude)
  const { places } = layOut(project, '.', (_, path) => isExcluded(path))
  const counts = (one: Package): boolean => {
    const place = places.get(one)?.slice('./'.length)
    return place !== undefined && !isExcluded(place) && !one.isLocal && isInstalled(one.folder)
  }

  const installed = [...project.dependencies.values()].map((one) => one.folder).filter(isInstalled)
  const last = findLastInstall(project.folder, installed)
  const warnings: string[] = []
  let lock: NpmLock | undefined
  let pnpmLock: PnpmLock | undefined
  try {
    if (last === undefined || last.manager === 'npm') lock = findNpmLock(project.folder)
    else if (last.manager === 'pnpm') pnpmLock = await readPnpmLock(last.folder, project.folder)
  } catch (error) {
    const { message } = error as Error
    warnings.push(`packages were not compared with the lock file, because ${message}: repair it`)
  }

  const stale = new Map([
    ...(lock ? compareWithLock(project, lock) : []),
    ...(pnpmLock ? compareWithPnpm([...places.keys()], pnpmLock) : []),
    ...(pnpmLock ? compareWithImporter(project, pnpmLock) : []),
    ...compareRanges(project, pnpmLock?.overridden ?? []),
  ])
  const lines = [...stale].flatMap(([one, line]) => (counts(one) ? line : []))
  if (lines.length === 0) return warnings

  const rest = lines.length > NAMED_MAX ? [`${lines.length - NAMED_MAX} more differ`] : []
  const named = [...lines.slice(0, NAMED_MAX), ...rest].join('; ')
  const command = `${lock ? 'npm' : (last?.manager ?? managerOf(project.folder))} install`
  const text = `this computer has ${named}: run ${command} in ${project.folder}, and then this command again`
  if (isAccepted) return [...warnings, text]
  throw new UsageError(
    sanitize(`nothing has changed, because ${text}. To send the packages as they are, add --yes`),
  )
}

/** A folder that has packages but names none sends them as its own files. */
async function readTravelling(folder: string): Promise<Package | undefined> {
  const store = localStore()
  const real = await store.resolve(folder)
  const own = join(real, 'node_modules')
  const hasOwn = existsSync(own) && readdirSync(own).some((name) => !name.startsWith('.'))
  return hasOwn && !(await namesPackages(store, real)) ? undefined : await readProject(store, real)
}

/** Only the project's own ranges count, because it may override those of its packages. */
function compareRanges(
  { folder, fields, dependencies }: Package,
  overriddenInLock: readonly string[],
): [Package, string][] {
  const { dependencies: required, optionalDependencies: optional } = fields
  const ranges = new Map(Object.entries({ ...Object(required), ...Object(optional) }))
  const overridden = foldersUpFrom(folder)
    .flatMap((one) => readPackageJson(one)?.overridden ?? [])
    .concat(overriddenInLock)

  return [...dependencies].flatMap(([name, one]): [Package, string][] => {
    const { version } = one.fields
    const range = String(ranges.get(name) ?? '*')
    if (overridden.includes(name) || !isOutsideRange(String(version), range)) return []
    return [[one, `${name} ${version}, but package.json asks for ${range}`]]
  })
}

/** Follows the imports in both trees, so that it does not matter where npm has put a package. */
function compareWithLock(project: Package, lock: NpmLock): Map<Package, string> {
  const stale = new Map<Package, string>()
  const paths = new Map([[project, lock.project]])
  for (const [user, from] of paths) {
    for (const [name, one] of user.dependencies) {
      const path = resolveInLock(lock, from, name)
      if (path === undefined) continue
      const isLinked = !isInstalled(one.folder)
      const other = isLinked ? undefined : describeLocked(one, lock, path)
      const { version } = one.fields
      if (other) stale.set(one, `${name} ${version}, but ${basename(lock.file)} has ${other}`)

      // The lock file knows the needs of a member of the workspace, but not those of `npm link`.
      const isReplaced = isLinked && pathIn(lock, one) !== path
      if (!other && !isReplaced && !paths.has(one)) paths.set(one, path)
    }
  }
  return stale
}

/** A package from a repository or a file has no version in the lock file, and is not compared. */
function compareWithPnpm(
  packages: readonly Package[],
  { versions }: PnpmLock,
): [Package, string][] {
  return packages.flatMap((one): [Package, string][] => {
    const { name, version } = one.fields
    const wanted = versions.get(String(name)) ?? []
    const isComparable = wanted.length > 0 && wanted.every((text) => /^\d/.test(text))
    if (!isComparable || wanted.includes(plainVersionOf(one))) return []
    return [[one, `${name} ${version}, but ${PNPM_LOCK} has ${wanted.join(' and ')}`]]
  })
}

/** The former version of a direct dependency may stay in the lock file, because a tool uses it. */
function compareWithImporter({ dependencies }: Package, { direct }: PnpmLock): [Package, string][] {
  return [...dependencies].flatMap(([name, one]): [Package, string][] => {
    const version = plainVersionOf(one)
    const wanted = direct.get(name) ?? version
    // A registry drops the metadata of a build from a version.
    if (wanted.split('+')[0] === version.split('+')[0]) return []
    return [[one, `${name} ${version}, but ${PNPM_LOCK} has ${wanted}`]]
  })
}

function plainVersionOf({ fields: { version } }: Package): string {
  return String(version).replace(/^[v=]/, '')
}

/** @returns undefined if the lock file has this very package at the path. */
function describeLocked(one: Package, lock: NpmLock, path: string): string | undefined {
  const { version: own } = one.fields
  const { version = '', resolved, integrity } = lock.wanted.get(path) ?? {}
  if (/^\d/.test(version) && version !== plainVersionOf(one)) return version

  // A repository or a packed file can change under the same version.
  const noted = lock.installed.get(pathIn(lock, one)) ?? {}
  const differ = (pattern: RegExp, ...texts: readonly (string | undefined)[]): boolean => {
    const [first, second] = texts.map((text) => pattern.exec(text ?? '')?.[0])
    return first !== undefined && second !== undefined && first !== second
  }
  if (noted.version !== own) return undefined
  if (resolved?.startsWith('git'))
    return differ(/#.+/, resolved, noted.resolved) ? 'another commit of it' : undefined
  return differ(/sha512-\S+/, integrity, noted.integrity) ? 'another file of it' : undefined
}

function pathIn({ file }: NpmLock, { folder }: Package): string {
  return relative(dirname(file), folder).replaceAll(sep, '/')
}

function managerOf(folder: string): string {
  const managers = foldersUpFrom(folder).flatMap((one) =>
    MANAGERS_BY_LOCK.flatMap(([file, manager]) => (existsSync(join(one, file)) ? manager : [])),
  )
  return managers[0] ?? 'npm'
}

function foldersUpFrom(folder: string): string[] {
  return dirname(folder) === folder ? [folder] : [folder, ...foldersUpFrom(dirname(folder))]
}
