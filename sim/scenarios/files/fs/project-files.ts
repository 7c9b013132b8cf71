// Decides which project files appear on the simulated disk. The scenario has to declare the content
// of a project file that the program reads, because a program that misses the file would silently
// use its defaults.
// With a project file, the disk has the files that a deploy would bring.

import { readdirSync, readFileSync, statSync } from 'node:fs'
import { posix, relative, sep } from 'node:path'
import { exists, makeFolder, syncFolder } from '../../../../src/host/disk/blocking-calls.ts'
import type { FileCalls, FileSystem, Opening } from '../../../../src/host/disk/file-system.ts'
import type { Sandbox } from '../../../world/disk/sandbox.ts'
import type { SimulatedDisk } from '../../../world/disk/simulated-disk.ts'
import type { Bundle } from '../bundle/bundle.ts'
import { DATA, type InstalledApp, shippedPathOf } from '../installed-app.ts'
import { type Machine, REPLACE } from '../process-interface.ts'
import { isOfPackage, isWithin } from '../project-paths.ts'

const DEVICES = /^\/(dev|sys|proc)(\/|$)/
/** The calls, besides open(), that read from a path or test whether it exists. */
const LOOKUP_CALLS: ReadonlySet<string> = new Set([
  'stat',
  'lstat',
  'realpath',
  'readdir',
  'readlink',
])
const REMOVING_CALLS: ReadonlySet<string> = new Set(['unlink', 'rmdir', 'rename'])
/** The calls that can create a path, with the index of that argument. */
const CREATING_CALLS: ReadonlyMap<string, number> = new Map([
  ['open', 0],
  ['mkdir', 0],
  ['rename', 1],
  ['link', 1],
  ['symlink', 1],
])

/** Guards the paths that one copy uses, over all its starts. */
export class ProjectFiles {
  readonly #bundle: Bundle
  readonly #disk: () => SimulatedDisk
  /**
   * Paths that need no further check: those in `files`, and project paths that the program has
   * created or that were copied.
   */
  readonly #settled: Set<string>

  /** @param settled an empty set, which the copies of one machine share. */
  constructor(bundle: Bundle, disk: () => SimulatedDisk, settled: Set<string>) {
    this.#settled = settled
    this.#bundle = bundle
    this.#disk = disk
  }

  /**
   * Fills a new disk: with the folders that each machine has, those of the program's code, and the
   * option `files`.
   */
  install(
    fs: FileSystem,
    files: readonly (readonly [string, string | Uint8Array | null])[],
    sandbox: Sandbox | undefined,
  ): void {
    const { app, project } = this.#bundle
    if (app !== undefined && !exists(fs, app.root)) layOut(fs, app)

    const folders = new Set(['/home', '/tmp', ...[...this.#bundle.sources].map(posix.dirname)])
    for (const folder of [...folders].sort()) makeFolder(fs, folder)
    for (const [given, content] of files) {
      const path = fs.path.resolve(given)
      this.#settled.add(path)
      if (content === null) continue
      if (given.endsWith('/')) makeFolder(fs, path)
      else this.#disk().writeFile(path, content)
      // Such a folder stands for one that the machine's owner has opened with ReadWritePaths.
      if (given.endsWith('/') && !isWithin(project.root, path)) sandbox?.allow(path)
    }
  }

  /**
   * Call this before each call of the program. It copies the code that the call needs to the disk,
   * or fails the run.
   */
  check(machine: Machine, fs: FileSystem, call: keyof FileCalls, args: readonly unknown[]): void {
    const given = args[CREATING_CALLS.get(call) ?? 0]
    if (typeof given !== 'string') return
    const path = fs.path.resolve(given)
    const { app } = this.#bundle
    const isOfApp = app !== undefined && !isOfPackage(path)
    if (isOfApp) {
      for (const one of args.filter((arg) => typeof arg === 'string')) {
        this.#ship(app, fs, fs.path.resolve(one), call === 'readdir')
        if (REMOVING_CALLS.has(call)) this.#settled.add(fs.path.resolve(one))
      }
    }
    if (call === 'readdir' && isOfPackage(path)) this.#copyFolder(machine, fs, path)
    if (this.#settled.has(path) || exists(fs, path)) return
    if (DEVICES.test(path)) {
      const advice = `${REPLACE}, or give the file a content with the option \`files\``
      machine.refuse(`uses ${path}`, advice)
    }
    if (isOfApp && path !== fs.path.resolve('package.json') && !this.#bundle.sources.has(path))
      return
    const isRead = call === 'open' ? (args[1] as Opening).flags[0] === 'r' : LOOKUP_CALLS.has(call)
    if (isRead) this.#checkRead(machine, fs, given, call)
    else if (CREATING_CALLS.has(call)) this.#checkNew(machine, fs, given, call)
  }

  /** Copies a path of the application at its first use, because the whole may be large. */
  #ship(app: InstalledApp, fs: FileSystem, path: string, isListed = false): void {
    const isNew = !this.#settled.has(path) && !exists(fs, path)
    if (!isNew && !isListed) return
    const real = shippedPathOf(app, path)
    if (real === undefined) {
      // The program may be about to create a file in a folder of the application.
      this.#ship(app, fs, posix.dirname(path))
      return
    }

    if (!statSync(real).isDirectory()) {
      if (isNew) this.#disk().writeFile(path, readFileSync(real))
      return
    }
    if (isNew) makeFolder(fs, path)
    if (!isListed || !exists(fs, path)) return
    for (const name of readdirSync(real).sort()) this.#ship(app, fs, posix.join(path, name))
  }

  /** Copies the entries of a package's folder, because the package is about to list them. */
  #copyFolder(machine: Machine, fs: FileSystem, path: string): void {
    const real = this.#bundle.project.realPathOf(path)
    if (real === undefined || !statSync(real).isDirectory()) return
    for (const name of ['.', ...readdirSync(real).sort()]) {
      this.check(machine, fs, 'stat', [posix.join(path, name)])
    }
  }

  #checkRead(machine: Machine, fs: FileSystem, given: string, call: keyof FileCalls): void {
    const { project, sources } = this.#bundle
    const path = fs.path.resolve(given)
    const real = project.find(given)
    if (real === undefined) return
    if (statSync(real).isDirectory()) {
      if (isOfPackage(path)) makeFolder(fs, path)
      // Refuse only listing an undeclared folder, because programs often test whether a folder
      // exists and then create it.
      else if (call === 'readdir') this.#refuseUnnamed(machine, path, real)
    } else if (sources.has(path) || isOfPackage(path) || path === fs.path.resolve('package.json')) {
      this.#disk().writeFile(path, readFileSync(real))
      this.#settled.add(path)
    } else this.#refuseUnnamed(machine, path, real)
  }

  #checkNew(machine: Machine, fs: FileSystem, given: string, call: keyof FileCalls): void {
    const { project } = this.#bundle
    const path = fs.path.resolve(given)
    const folder = posix.dirname(path)
    if (project.find(given) !== undefined) this.#settled.add(path)
    // Allow mkdir() without a parent folder, because a recursive mkdir() tries the innermost folder
    // first.
    if (call === 'mkdir' || this.#settled.has(folder) || exists(fs, folder)) return
    const real = project.find(posix.dirname(given))
    if (real !== undefined) this.#refuseUnnamed(machine, folder, real)
  }

  #refuseUnnamed(machine: Machine, path: string, real: string): never {
    const [ending, content] = statSync(real).isDirectory() ? ['/', "''"] : ['', "'its content'"]
    const place = relative(this.#bundle.project.folder, real).replaceAll(sep, '/')
    return machine.refuse(
      `uses ${place}${ending} of the project, which is not on its disk,`,
      `Give program() the option files: { '${posix.relative(this.#bundle.project.root, path)}${ending}': ${content} }, or null in place of the content if a new machine does not have it`,
    )
  }
}

/** Creates the folders of an installed machine, and the links for the paths of `data`. */
function layOut(fs: FileSystem, { root, data }: InstalledApp): void {
  for (const folder of [root, '/run', '/var/run', '/var/tmp']) makeFolder(fs, folder)

  for (const path of new Set(data)) {
    const link = posix.resolve(root, path)
    const target = posix.resolve(DATA, path)
    makeFolder(fs, path.endsWith('/') ? target : posix.dirname(target))
    const isNested = data.some((other) => isWithin(posix.resolve(root, other), posix.dirname(link)))
    if (isNested || exists(fs, link)) continue

    makeFolder(fs, posix.dirname(link))
    fs.call('symlink', target, link)
    syncFolder(fs, posix.dirname(link))
  }
}
