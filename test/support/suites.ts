/** Which files of tests each file in test/suites/ runs. */

import { readdirSync } from 'node:fs'
import { sep } from 'node:path'

/**
 * A file belongs to the first folder that contains it. The suite of `cli/subcommands` is
 * `cli-subcommands.test.ts`.
 */
const FOLDERS = [
  'cli/subcommands',
  'cli',
  'end-to-end',
  'examples',
  'protocol',
  'sim',
  'src/libraries',
  'src',
  'web',
]

/** All files of tests in a folder of the project, as paths from the project's root. */
export function testsIn(folder: string): string[] {
  const entries = readdirSync(new URL(`../../${folder}`, import.meta.url), { withFileTypes: true })
  return entries.flatMap((entry) => {
    const path = `${folder}/${entry.name}`
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : testsIn(path)
    return path.endsWith('.test.ts') ? [path] : []
  })
}

/** The files that a suite runs. Any other file of tests runs none. */
export function filesOfSuite(suite: string): string[] {
  const path = suite.replaceAll(sep, '/')
  if (!path.startsWith('test/suites/')) return []
  return testsIn('test')
    .filter((file) => suiteOf(file) === path)
    .sort()
}

function suiteOf(file: string): string | undefined {
  const folder = FOLDERS.find((folder) => file.startsWith(`test/${folder}/`))
  if (folder === undefined || file.endsWith('.slow.test.ts')) return undefined
  const place = file.endsWith('.heavy.test.ts') ? 'test/suites/heavy' : 'test/suites'
  return `${place}/${folder.replace('/', '-')}.test.ts`
}
