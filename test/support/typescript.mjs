/**
 * .taprc loads this after tsx, to compile the project's own TypeScript in its place. tsx always
 * sets `keepNames` of esbuild, which defines a property on each new closure and slows down
 * simulations. tsx still resolves the imports, and loads all other files.
 */

import { createHash, randomUUID } from 'node:crypto'
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import modules from 'node:module'
import { fileURLToPath } from 'node:url'
import { isMainThread } from 'node:worker_threads'
import { transformSync, version } from 'esbuild'

const PROJECT = new URL('../../', import.meta.url).href
/**
 * One file for each source and version of Node.js. It begins with the hash of all that the code was
 * made from.
 */
const CACHE = new URL('dist-test/', PROJECT)
const OPTIONS = {
  loader: 'ts',
  target: `node${process.versions.node}`,
  sourcemap: 'inline',
  sourcesContent: false,
}

// To measure coverage, the hooks of tap have to see each file.
if (isMainThread && process.env.TAP_DISABLE_COVERAGE === '1') {
  if (modules.registerHooks === undefined) modules.register(import.meta.url)
  // The versions in between keep tsx, because the synchronous hooks of many of them have bugs.
  else if (Number.parseInt(process.versions.node, 10) >= 26) modules.registerHooks({ load })
}

export function load(url, context, nextLoad) {
  const [path] = url.startsWith(PROJECT) ? url.slice(PROJECT.length).split('?') : ['']
  if (!path.endsWith('.ts') || /(^|\/)(node_modules|\.tap)\//.test(path)) {
    return nextLoad(url, context)
  }
  return { format: 'module', source: compile(fileURLToPath(url)), shortCircuit: true }
}

function compile(sourcefile) {
  const source = readFileSync(sourcefile, 'utf8')
  const options = { ...OPTIONS, sourcefile }
  const file = new URL(hashOf(options), CACHE)
  const hash = hashOf([version, source])
  const kept = read(file)
  if (kept.startsWith(hash)) return kept.slice(hash.length)
  const { code } = transformSync(source, options)
  keep(file, hash + code)
  return code
}

function hashOf(value) {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex')
}

function read(file) {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}

/** Other processes may read the file at the same time, so it is replaced in one step. */
function keep(file, text) {
  const draft = new URL(randomUUID(), CACHE)
  try {
    mkdirSync(CACHE, { recursive: true })
    writeFileSync(draft, text)
    renameSync(draft, file)
  } catch {
    // Windows does not replace an open file. The next process compiles the source again.
    rmSync(draft, { force: true })
  }
}
