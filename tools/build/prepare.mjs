/**
 * npm runs this after `npm install` in a checkout, before `npm start`, before it packs Lyre, and
 * when somebody installs it from git. Builds dist/ if it is missing or older than a source.
 * `npm install --omit=dev` leaves out TypeScript: then this script builds nothing and succeeds.
 */

import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'

const SOURCES = ['package.json', 'rollup.config.mjs', 'tsconfig.json', 'tsconfig.build.json']
const FOLDERS = ['protocol', 'src', 'sim', 'web', 'cli', 'tools/build']
/** The build writes it last. */
const BUILT = 'dist/src/libraries/documents/automerge.mjs'

if (!isInstalled()) {
  console.error('lyre: not built, because the development dependencies are missing')
  // npm would hide that line, and install a package without code.
  if (isBuildExpected() && !existsSync(BUILT)) {
    console.error(
      'In a checkout, run "npm install" first. To install globally from git, run "npm pack URL" and install that file.',
    )
    process.exitCode = 1
  }
} else if (!isBuilt()) {
  console.error('lyre: building, which takes about half a minute')
  process.exitCode =
    spawnSync('npm run --silent build', { shell: true, stdio: 'inherit' }).status ?? 1
}

/** Looks in all folders in which Node.js would: in a workspace packages are further up. */
function isInstalled() {
  const { devDependencies } = JSON.parse(readFileSync('package.json', 'utf8'))
  const folders = createRequire(import.meta.url).resolve.paths('typescript')
  return Object.keys(devDependencies).every((name) =>
    folders.some((folder) => existsSync(join(folder, name))),
  )
}

/** npm sets NODE_ENV for --omit=dev. pnpm does not report its --prod in that way. */
function isBuildExpected() {
  const { NODE_ENV, npm_config_user_agent: agent = '' } = process.env
  return agent.startsWith('npm/') && NODE_ENV !== 'production'
}

function isBuilt() {
  if (!existsSync(BUILT)) return false
  const builtAt = statSync(BUILT).mtimeMs
  const files = FOLDERS.flatMap((folder) =>
    readdirSync(folder, { recursive: true }).map((path) => join(folder, path)),
  )
  return [...SOURCES, ...files].every((path) => statSync(path).mtimeMs < builtAt)
}
