/**
 * Keeps the script `prepare` out of the packed package.json, because npm warns of it when somebody
 * installs the file. A checkout and an installation from git need that script. npm calls this with
 * `before` and `after` around `npm pack` and `npm publish`.
 */

import { existsSync, readFileSync, renameSync, statSync, utimesSync, writeFileSync } from 'node:fs'

const MANIFEST = 'package.json'
const KEPT = 'package.json.kept'

if (process.argv[2] === 'after') {
  if (existsSync(KEPT)) renameSync(KEPT, MANIFEST)
} else {
  const manifest = JSON.parse(readFileSync(MANIFEST, 'utf8'))
  const { prepare, ...scripts } = manifest.scripts
  // Without the script, an interrupted packing has kept the original already.
  if (prepare !== undefined) {
    const { atime, mtime } = statSync(MANIFEST)
    renameSync(MANIFEST, KEPT)
    writeFileSync(MANIFEST, `${JSON.stringify({ ...manifest, scripts }, null, 2)}\n`)
    // A newer date would make prepare.mjs build again.
    utimesSync(MANIFEST, atime, mtime)
  }
}
