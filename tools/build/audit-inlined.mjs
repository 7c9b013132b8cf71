/**
 * Runs `npm audit` on the packages that the build has inlined. They are development dependencies,
 * so `npm audit --omit=dev` misses them, and a plain `npm audit` buries them among our tools.
 */

import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const { components } = JSON.parse(readFileSync('dist/inlined.cdx.json', 'utf8'))
const dependencies = {}
const packages = { '': { dependencies } }
for (const { name, version } of components) {
  // The build may have inlined two versions of one package.
  const alias = `${name}-${version}`
  dependencies[alias] = `npm:${name}@${version}`
  packages[`node_modules/${alias}`] = { name, version }
  console.log(`${name} ${version}`)
}

const cwd = mkdtempSync(join(tmpdir(), 'lyre-audit-'))
try {
  writeFileSync(join(cwd, 'package.json'), JSON.stringify({ dependencies }))
  writeFileSync(join(cwd, 'package-lock.json'), JSON.stringify({ lockfileVersion: 3, packages }))
  process.exitCode = spawnSync('npm audit', { cwd, shell: true, stdio: 'inherit' }).status ?? 1
} finally {
  rmSync(cwd, { recursive: true })
}
