/** Earlier versions of Lyre, built from the history of this clone. */

import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Test } from 'tap'

const ROOT = fileURLToPath(new URL('../../', import.meta.url))

/** @returns the folder of the built checkout, which ends with the test. */
export function buildRelease(t: Pick<Test, 'teardown'>, commit: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'lyre-former-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const run = (command: string, cwd: string) =>
    execFileSync('sh', ['-c', command], { cwd, stdio: 'pipe' })
  try {
    run(`git cat-file -e ${commit}^{commit}`, ROOT)
  } catch {
    throw new Error(
      `commit ${commit} is missing in this clone: run git fetch --unshallow, then test again`,
    )
  }
  run(`git archive ${commit} | tar -x -C ${folder}`, ROOT)
  // Only their builds need terser and range-parser, which are among our development dependencies
  // for this reason. They also inline tweetnacl.
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'))
  // Their types were checked when they were released.
  run("sed -i 's/tsc -p/tsc --noCheck -p/g' package.json && npm run build", folder)
  // Fails if a package is missing that only the former version needs.
  run('node dist/src/cli/main.js --version', folder)
  return folder
}
