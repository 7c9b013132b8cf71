// Node.js loads this before each program of `lyre dev`. It installs the mocks, and hides `.env`.

const fs = require('node:fs')
const Module = require('node:module')
const { fileURLToPath, pathToFileURL } = require('node:url')
const { isMainThread, parentPort } = require('node:worker_threads')
const { mocks, mockOf, resolve } = require('./resolve.cjs')

const ENV_FILE = /(^|[\\/])\.env(?!\.example$)(\.[\w.-]+)?$/

if (mocks.size > 0) installMocks()
hideEnvFiles()

/**
 * Hooks alone do not do for `require`: it has none before Node.js 22.15, and it caches their
 * results for a whole folder. The thread of register() loads this script too.
 */
function installMocks() {
  const load = Module._load
  Module._load = function (request, parent, ...rest) {
    const from = parent?.filename && pathToFileURL(parent.filename).href
    const url = from && (mockOf(request, from) ?? mockOf(urlOf(request, parent), from))
    return load.call(this, url ? fileURLToPath(url) : request, parent, ...rest)
  }

  if (Module.registerHooks) Module.registerHooks({ resolve })
  else if (isMainThread || parentPort) Module.register('./resolve.cjs', pathToFileURL(__filename))
}

function urlOf(request, parent) {
  try {
    return pathToFileURL(Module._resolveFilename(request, parent)).href
  } catch {
    return undefined
  }
}

/** dotenv and process.loadEnvFile() read an empty file, also if they override variables. */
function hideEnvFiles() {
  const hide = (path) => (ENV_FILE.test(String(path)) ? `${__dirname}/empty` : path)
  for (const [owner, name] of [
    [fs, 'readFileSync'],
    [fs, 'readFile'],
    [fs.promises, 'readFile'],
  ]) {
    const read = owner[name]
    owner[name] = (path, ...rest) => read(hide(path), ...rest)
  }

  const { loadEnvFile } = process
  process.loadEnvFile = (path = '.env') => loadEnvFile(hide(path))
}
