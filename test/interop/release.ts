/** Earlier versions of Lyre, built from the history of this clone. */

import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const ROOT = fileURLToPath(new URL('../../', import.meta.url))
/** A commit never changes, so its build serves all later tests and runs. */
const BUILDS = join(ROOT, 'dist-releases')

/** Users upgrade from this release, so each change is tested beside it. */
export const NEWEST_RELEASE = '93f2f650'

/** @returns the exports of some entries of a release, such as `.` and `./jobs`, in one object. */
export function loadRelease<Exports>(commit: string, entries: readonly string[]): Exports {
  const load = createRequire(`${buildRelease(commit)}/`)
  // tsx would resolve the name of the package to the current sources.
  const { exports } = load('./package.json')
  return Object.assign({}, ...entries.map((entry) => load(exports[entry].default)))
}

/** @returns the folder of the built checkout. */
export function buildRelease(commit: string): string {
  const folder = join(BUILDS, commit)
  if (existsSync(folder)) return folder

  mkdirSync(BUILDS, { recursive: true })
  const draft = mkdtempSync(`${folder}-`)
  try {
    build(commit, draft)
    // The tests of another process may have built it meanwhile.
    if (!existsSync(folder)) renameSync(draft, folder)
  } finally {
    rmSync(draft, { recursive: true, force: true })
  }
  return folder
}

function build(commit: string, folder: string): void {
  const run = (command: string, cwd = folder) =>
    execFileSync('sh', ['-c', command], { cwd, stdio: 'pipe' })
  try {
    run(`git cat-file -e ${commit}^{commit}`, ROOT)
  } catch {
    throw new Error(
      `commit ${commit} is missing in this clone: run git fetch --unshallow, then test again`,
    )
  }

  run(`git archive ${commit} | tar -x -C '${folder}'`, ROOT)
  // Only their builds need terser and range-parser, which are among our development dependencies
  // for this reason. They also inline tweetnacl.
  symlinkSync('../../node_modules', join(folder, 'node_modules'))

  // The tests need only the JavaScript. The builds before 0.6.0 cannot write that without tsc.
  const isSeparable = "grep -qs '^export default .*declarations, ' rollup.config.mjs"
  run(`if ${isSeparable}; then
    sed -i '/^export default/s/declarations, //' rollup.config.mjs
    node_modules/.bin/rollup --config --silent
  else
    sed -i 's/tsc -p/tsc --noCheck -p/g' package.json && npm run build
  fi`)

  // Fails if a package is missing that only the former version needs.
  run('node dist/src/cli/main.js --version')
}
