// The paths that a program sees. The folder of its project has a fixed path, so a run does not
// depend on where the project is.

import { existsSync, readFileSync } from 'node:fs'
import { dirname, isAbsolute, join, posix, relative, sep } from 'node:path'

const PACKAGES = '/node_modules/'
/**
 * The root of a workspace or of a repository has one of these, or `workspaces` in its package.json.
 */
const ROOT_MARKER_FILES = ['.git', 'pnpm-workspace.yaml', 'lerna.json', 'rush.json']

/** The folder with the nearest package.json above a file, or else the folder of the file. */
export class Project {
  readonly folder: string
  /** The path at which the program sees that folder. It is also the working folder. */
  readonly root: string
  /** The real paths outside of the folder that have got a simulated path. */
  readonly outsideFiles = new Set<string>()
  /** The folders outside of the project from whose `node_modules` the project loads packages. */
  readonly #owners = new Set<string>()
  /**
   * The project's ancestor folders, nearest first. Their files also appear under `root`, because
   * `..` stops at `/`.
   */
  readonly #above: readonly string[]
  /**
   * How many folders of `#above` belong to the project's workspace or repository, or contain some
   * of its code.
   */
  #reach: number
  /**
   * For code outside of the project: maps the first segment of a simulated path to the real folder
   * that `root` stands for.
   */
  readonly #neighbours = new Map<string, string>()

  /** @param folder overrides the folder that the program sees as `root`. */
  constructor(file: string, folder: string = packageFolderOf(file), root = '/') {
    this.root = root
    this.folder = folder
    this.#above = foldersAbove(this.folder)
    this.#reach = Math.max(0, [this.folder, ...this.#above].findIndex(isRoot))
  }

  /** The path that the program sees for one of its files. */
  simulatedPathOf(real: string): string {
    return posix.join(this.root, this.#pathFromRoot(real))
  }

  #pathFromRoot(real: string): string {
    const inside = relative(this.folder, real).replaceAll(sep, '/')
    if (!inside.startsWith('../') && !isAbsolute(inside)) return `/${inside}`
    this.outsideFiles.add(real)
    const whole = real.replaceAll(sep, '/')
    const at = whole.indexOf(PACKAGES)
    if (at < 0) return this.#placeOutside(inside)
    this.#owners.add(whole.slice(0, at))
    return whole.slice(at)
  }

  /** The real file or folder that an absolute path of the program stands for, if there is one. */
  realPathOf(simulated: string): string | undefined {
    if (!isWithin(this.root, simulated)) return undefined
    const path = posix.join('/', simulated.slice(this.root.length))
    const neighbour = this.#neighbours.get(topOf(path))
    const others = isOfPackage(path)
      ? this.#owners
      : [...(neighbour === undefined ? [] : [neighbour]), ...this.#above.slice(0, this.#reach)]
    return [this.folder, ...others].map((one) => join(one, path)).find((real) => existsSync(real))
  }

  /** Like realPathOf(), but for an unresolved path, which may leave the project with `..`. */
  find(given: string): string | undefined {
    const real = join(this.folder, given)
    const leaves = this.root === '/' && posix.normalize(given).startsWith('../')
    return leaves && existsSync(real) ? real : this.realPathOf(posix.resolve(this.root, given))
  }

  /**
   * Assigns a simulated path to a file outside of the project.
   * @param fromProject a relative path that begins with `..`.
   */
  #placeOutside(fromProject: string): string {
    const [climb = ''] = /^(\.\.\/)+/.exec(fromProject) ?? []
    const path = `/${fromProject.slice(climb.length)}`
    this.#reach = Math.max(this.#reach, climb.length / '../'.length)
    this.#neighbours.set(topOf(path), join(this.folder, climb))
    return path
  }
}

function packageFolderOf(file: string): string {
  let folder = dirname(file)
  while (!existsSync(join(folder, 'package.json')) && dirname(folder) !== folder) {
    folder = dirname(folder)
  }
  return existsSync(join(folder, 'package.json')) ? folder : dirname(file)
}

function topOf(path: string): string {
  return path.split('/')[1] ?? ''
}

/**
 * The ancestors of a folder, except the root, so that the real `/etc` and `/var` do not appear on a
 * simulated machine.
 */
function foldersAbove(folder: string): string[] {
  const parent = dirname(folder)
  return dirname(parent) === parent ? [] : [parent, ...foldersAbove(parent)]
}

function isRoot(folder: string): boolean {
  if (ROOT_MARKER_FILES.some((name) => existsSync(join(folder, name)))) return true
  try {
    return 'workspaces' in JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  } catch {
    return false
  }
}

/** Whether an absolute path of the program is this folder, or lies in it. */
export function isWithin(folder: string, path: string): boolean {
  return folder === '/' || path === folder || path.startsWith(`${folder}/`)
}

/** Whether a path of the program belongs to a package. */
export function isOfPackage(path: string): boolean {
  return path.includes(PACKAGES)
}

/** The `file:` URL of a path of the program. */
export function urlOf(path: string): string {
  const url = new URL('file:///')
  url.pathname = path.replaceAll('%', '%25')
  return url.href
}
