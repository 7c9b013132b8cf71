// Lists the files that the command `lyre` needs to run, with its packages. They become the
// updater's own copy of Lyre.

import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, sep } from 'node:path'
import { UsageError } from '../../index.ts'

const NEEDED = /\.([cm]?js|json)$/

/**
 * The folder of Lyre's npm package.
 * @param file the entry file of `lyre`.
 * @throws UsageError if that file is a bundle.
 */
export function packageOf(file: string): string {
  const real = realpathSync(file)
  const suffix = sep + join('dist', 'src', 'cli', 'main.js')
  if (real.endsWith(suffix)) return real.slice(0, -suffix.length)
  throw new UsageError(
    'lyre install copies its own package, so it does not run from a bundle: run it in a project that has Lyre installed',
  )
}

/**
 * Maps the relative name of each file to copy (with `/` as separator) to its source path.
 * @param top the only subfolder to include.
 */
export function ownFiles(folder: string, top = 'dist'): Map<string, string> {
  const manifest = join(folder, 'package.json')
  const names = readdirSync(join(folder, top), { recursive: true, encoding: 'utf8' })
    .map((name) => join(top, name).replaceAll(sep, '/'))
    .filter((name) => NEEDED.test(name) && !name.startsWith('node_modules/'))
  const files = new Map(['package.json', ...names].map((name) => [name, join(folder, name)]))
  const { dependencies = {} } = JSON.parse(readFileSync(manifest, 'utf8'))
  for (const name of Object.keys(dependencies)) {
    const places = createRequire(manifest).resolve.paths(name) ?? []
    const found = places.map((place) => join(place, name)).find(existsSync)
    if (found === undefined) throw new UsageError(`the package ${name} is missing: run npm install`)
    for (const [inner, path] of ownFiles(realpathSync(found), '.')) {
      files.set(`node_modules/${name}/${inner}`, path)
    }
  }
  return files
}
