// The script that Node.js loads before each program. It installs the mocks, and hides `.env`.

import { existsSync, realpathSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Project } from '../../../src/project/model.ts'
import { devFolderOf } from '../../shared/dev-folder.ts'

/** A mock that imports its original gets the real one, so that it can replace only a part. */
const RESOLVE = `
function mockOf(name, parentURL) {
  return mocks.get(name) === parentURL ? undefined : mocks.get(name)
}
function resolve(specifier, context, next) {
  const replace = (name) => {
    const url = mockOf(name, context.parentURL)
    return url && { url, shortCircuit: true }
  }
  const finish = (found) => replace(found.url) ?? found
  const found = replace(specifier) ?? next(specifier, context)
  return found.then ? found.then(finish) : finish(found)
}`

/**
 * Hooks alone do not do for `require`: it has none before Node.js 22.15, and it caches their
 * results for a whole folder. The thread of register() loads this script too.
 */
const INSTALL_MOCKS = `
const Module = require('node:module')
const { isMainThread, parentPort } = require('node:worker_threads')
const { fileURLToPath, pathToFileURL } = require('node:url')
function urlOf(request, parent) {
  try {
    return pathToFileURL(Module._resolveFilename(request, parent)).href
  } catch {
    return undefined
  }
}
const load = Module._load
Module._load = function (request, parent, ...rest) {
  const from = parent?.filename && pathToFileURL(parent.filename).href
  const url = from && (mockOf(request, from) ?? mockOf(urlOf(request, parent), from))
  return load.call(this, url ? fileURLToPath(url) : request, parent, ...rest)
}
if (Module.registerHooks) Module.registerHooks({ resolve })
else if (isMainThread || parentPort) Module.register('./hooks.mjs', pathToFileURL(__filename))`

/** dotenv and process.loadEnvFile() read an empty file, also if they override variables. */
const HIDE_ENV_FILES = String.raw`
const fs = require('node:fs')
const empty = require('node:path').join(__dirname, 'empty')
const hide = (path) => (/(^|[\\/])\.env(?!\.example$)(\.[\w.-]+)?$/.test(String(path)) ? empty : path)
for (const [owner, name] of [[fs, 'readFileSync'], [fs, 'readFile'], [fs.promises, 'readFile']]) {
  const read = owner[name]
  owner[name] = (path, ...rest) => read(hide(path), ...rest)
}
const { loadEnvFile } = process
process.loadEnvFile = (path = '.env') => loadEnvFile(hide(path))`

/**
 * Writes the script.
 * @returns the value of NODE_OPTIONS that loads it.
 */
export function writePreload(project: Project): string {
  const folder = devFolderOf(project)
  const mocks = project.mocks.map(({ kind, original, replacement }) => [
    kind === 'file' ? urlOf(original) : original,
    urlOf(replacement),
  ])
  const hooks = `const mocks = new Map(${JSON.stringify(mocks)})${RESOLVE}`
  const script = join(folder, 'preload.cjs')

  writeFileSync(join(folder, 'empty'), '')
  writeFileSync(join(folder, 'hooks.mjs'), `${hooks}\nexport { resolve }\n`)
  writeFileSync(script, `${mocks.length > 0 ? hooks + INSTALL_MOCKS : ''}${HIDE_ENV_FILES}\n`)
  return `--require ${JSON.stringify(script)}`
}

/** Node.js knows a module by its path without links. */
function urlOf(path: string): string {
  return pathToFileURL(existsSync(path) ? realpathSync(path) : path).href
}
