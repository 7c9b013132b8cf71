/** The pages that users read. */

import { readdirSync, readFileSync } from 'node:fs'

/** The paths of the pages in a folder, from the root of the project. */
export function pagesOf(folder: string): string[] {
  return readdirSync(new URL(`../../${folder}`, import.meta.url)).map((name) => `${folder}/${name}`)
}

/** The pages beside the code and the examples that continue the manual. */
const LINKED_PAGES: string[] = JSON.parse(
  readFileSync(new URL('../../tools/docs/linked-pages.json', import.meta.url), 'utf8'),
)

export const MANUAL = [
  'README.md',
  ...pagesOf('docs/guide'),
  ...pagesOf('docs/reference'),
  'examples/greenhouse/README.md',
  ...LINKED_PAGES,
]
