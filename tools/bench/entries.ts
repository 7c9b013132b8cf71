// Finds the entries of a build of Lyre. Their paths differ between builds.

import { existsSync, readFileSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'

/**
 * @param dist the `dist/` of a checkout, or a copy of that of this checkout.
 * @param name a key of `exports` in package.json, such as `./services`.
 */
export function entryIn(dist: string, name: string): string {
  const beside = join(dirname(resolve(dist)), 'package.json')
  const manifest = basename(dist) === 'dist' && existsSync(beside) ? beside : 'package.json'
  const { exports } = JSON.parse(readFileSync(manifest, 'utf8'))
  return resolve(dist, exports[name].default.replace('./dist/', ''))
}
