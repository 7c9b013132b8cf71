/**
 * Places in the checkout. The benchmarks run compiled in dist-tools/bench/, which has only their
 * JavaScript.
 */

import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** The checkout. */
export const ROOT = fileURLToPath(new URL('.', import.meta.resolve('lyre/package.json')))
/** The project in which the packages of the rivals are installed. */
export const RIVALS = join(ROOT, 'tools/bench/rivals')

/** The compiled program of that name. */
export function programPath(name: string): string {
  return fileURLToPath(new URL(`./${name}.js`, import.meta.url))
}
