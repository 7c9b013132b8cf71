/** The pages that users read. */

import { readdirSync } from 'node:fs'

/** The paths of the pages in a folder, from the root of the project. */
export function pagesOf(folder: string): string[] {
  return readdirSync(new URL(`../../${folder}`, import.meta.url)).map((name) => `${folder}/${name}`)
}

export const MANUAL = [
  'README.md',
  ...pagesOf('docs/guide'),
  ...pagesOf('docs/reference'),
  'examples/greenhouse/README.md',
]
