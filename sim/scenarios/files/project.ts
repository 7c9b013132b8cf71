// The paths that a program sees. The folder of its project is `/`, so a run does not depend on where the project is.

import { existsSync } from 'node:fs'
import { dirname, isAbsolute, join, relative, sep } from 'node:path'

const PACKAGES = '/node_modules/'

/** The folder with the nearest package.json above a file, or else the folder of the file. */
export class Project {
  readonly folder: string
  /** The folders above the project whose packages it uses. */
  readonly #owners = new Set<string>()

  constructor(file: string) {
    let folder = dirname(file)
    while (!existsSync(join(folder, 'package.json')) && dirname(folder) !== folder) {
      folder = dirname(folder)
    }
    this.folder = existsSync(join(folder, 'package.json')) ? folder : dirname(file)
  }

  /** The path that the program sees for one of its files. */
  simulatedPathOf(real: string): string {
    const inside = relative(this.folder, real).replaceAll(sep, '/')
    if (!inside.startsWith('../') && !isAbsolute(inside)) return `/${inside}`
    const whole = real.replaceAll(sep, '/')
    const at = whole.indexOf(PACKAGES)
    if (at < 0) return `/${inside.replace(/^(\.\.\/)+/, '')}`
    this.#owners.add(whole.slice(0, at))
    return whole.slice(at)
  }

  /** The real file or folder that an absolute path of the program stands for, if there is one. */
  realPathOf(path: string): string | undefined {
    const folders = isOfPackage(path) ? [this.folder, ...this.#owners] : [this.folder]
    return folders.map((folder) => join(folder, path)).find((real) => existsSync(real))
  }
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
