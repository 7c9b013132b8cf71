/** Which files of tests each file in test/suites/ runs. */

import { readdirSync } from 'node:fs'
import { sep } from 'node:path'

/** The folders of each suite. A file belongs to the first one that contains it. */
const SUITES = {
  'cli-subcommands': ['test/cli/subcommands'],
  cli: ['test/cli'],
  'end-to-end': ['test/end-to-end'],
  examples: ['test/examples'],
  protocol: ['test/protocol'],
  repo: [
    'test/repo',
    'tools/assertions',
    'tools/budgets',
    'tools/comments',
    'tools/docs',
    'tools/recording',
  ],
  sim: ['test/sim'],
  'src-libraries': ['test/src/libraries'],
  src: ['test/src'],
  web: ['test/web'],
}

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
  return [...testsIn('test'), ...testsIn('tools')].filter((file) => suiteOf(file) === path).sort()
}

function suiteOf(file: string): string | undefined {
  const name = Object.keys(SUITES).find((name) =>
    SUITES[name].some((folder) => file.startsWith(`${folder}/`)),
  )
  if (name === undefined || file.endsWith('.slow.test.ts')) return undefined
  const place = file.endsWith('.heavy.test.ts') ? 'test/suites/heavy' : 'test/suites'
  return `${place}/${name}.test.ts`
}
