/** Bundles what runs in browsers into one module of the package, `#built` (docs/adr/0015). */

import { readFileSync } from 'node:fs'
import { buildSync } from 'esbuild'
import { licencesOf } from './inlined.mjs'

const BROWSERS = {
  target: ['chrome108', 'firefox112', 'safari16.4'],
  // They know all properties that Lyre uses. A pattern that esbuild rewrites stays even if unused.
  supported: { 'regexp-unicode-property-escapes': true },
}
/** The usual entry is CommonJS, for which esbuild would add its helpers to each bundle. */
const ES_MODULES = { eventemitter3: './node_modules/eventemitter3/dist/eventemitter3.esm.js' }
/** `lyre dev` writes them for its programs. In this module, they survive a bundler too. */
const DEV_SCRIPTS = ['preload.cjs', 'resolve.cjs', 'python/sitecustomize.py']

/** The plugin of Rollup that has the module. */
export function builtPage() {
  return {
    name: 'built-page',
    resolveId: (id) => (id === '#built' ? id : null),
    load: (id) => (id === '#built' ? buildPage() : null),
  }
}

/** The entry 'lyre' for a bundler with the settings for browsers. See web/client/services.ts. */
const MAIN_ENTRY = `import { switchToNode } from '../web/client/services.mjs'
import * as services from './libraries/services/index.mjs'
export * from './index.bundler.mjs'
switchToNode(services)
`

/** Writes the ES modules that users bundle into their pages. They share one copy of the client. */
export function browserEntries() {
  const compile = (name, options) =>
    buildSync({
      entryPoints: [`web/client/${name}.ts`],
      format: 'esm',
      write: false,
      ...BROWSERS,
      ...options,
    }).outputFiles[0].text

  return {
    name: 'browser-entries',
    generateBundle() {
      const emit = (name, source) =>
        this.emitFile({ type: 'asset', fileName: `web/client/${name}`, source })
      // The URL of a user's bundle does not say where the server is.
      const define = { 'import.meta.url': '""' }
      emit('index.mjs', compile('index', { bundle: true, external: ['eventemitter3'], define }))
      emit('index.js', "module.exports = require('./index.mjs')\n")
      emit('index.d.mts', "export * from './index.js'\n")
      emit('services.mjs', compile('services').replaceAll('./index.ts', './index.mjs'))
      this.emitFile({ type: 'asset', fileName: 'src/index.browser.mjs', source: MAIN_ENTRY })
    },
  }
}

function buildPage() {
  const inlinedPaths = []
  const bundle = (options) => {
    const { outputFiles, metafile } = buildSync({
      bundle: true,
      minify: true,
      write: false,
      metafile: true,
      ...BROWSERS,
      alias: ES_MODULES,
      // The minifier shortens only the global.
      define: { 'Number.POSITIVE_INFINITY': 'Infinity' },
      // A browser always reads a module as UTF-8, so its characters need no escapes.
      charset: options.format === 'esm' ? 'utf8' : 'ascii',
      ...options,
    })
    const [{ inputs }] = Object.values(metafile.outputs)
    inlinedPaths.push(...Object.keys(inputs).filter((path) => inputs[path].bytesInOutput > 0))
    return outputFiles[0].text
  }

  const files = {
    '/index.html': readFileSync('web/page/index.html', 'utf8'),
    '/lyre.js': bundle({ entryPoints: ['web/client/index.ts'], format: 'esm' }),
    '/lyre/worker.js': bundle({ entryPoints: ['web/client/worker.ts'] }),
    '/lyre/page.js': bundle({ entryPoints: ['web/page/main.tsx'], format: 'esm' }),
    '/lyre/plot.js': bundle({ entryPoints: ['web/page/values/chart.ts'], format: 'esm' }),
    '/lyre/graph.js': bundle({ entryPoints: ['web/page/graph/graph.ts'], format: 'esm' }),
    '/lyre/log.js': bundle({ entryPoints: ['web/page/log/log-view.tsx'], format: 'esm' }),
    '/lyre/history.js': bundle({
      entryPoints: ['web/page/history/history-view.tsx'],
      format: 'esm',
    }),
    '/lyre/calls.js': bundle({ entryPoints: ['web/page/operations/services.tsx'], format: 'esm' }),
    '/lyre/maps.js': bundle({ entryPoints: ['web/page/operations/map-view.tsx'], format: 'esm' }),
    '/lyre/controls.js': bundle({
      entryPoints: ['web/page/controls/controls-view.tsx'],
      format: 'esm',
    }),
    '/lyre/controls.css': bundle({ entryPoints: ['web/page/controls/controls.css'] }),
    '/lyre/history.css': bundle({ entryPoints: ['web/page/history/history.css'] }),
    '/lyre/log.css': bundle({ entryPoints: ['web/page/log/log.css'] }),
    '/lyre/page.css': bundle({ entryPoints: ['web/page/styles/index.css'] }),
    '/lyre/icon.svg': readFileSync('web/page/icon.svg', 'utf8'),
  }
  const guard = bundle({ entryPoints: ['web/client/reload-guard.ts'] })
  files['/lyre/licences.txt'] = licencesOf(inlinedPaths)

  const scripts = DEV_SCRIPTS.map((name) => [
    name,
    readFileSync(`cli/subcommands/dev/injected/${name}`, 'utf8'),
  ])
  const declared = readFileSync('src/node/warnings/codes.ts', 'utf8')
  const codes = [...declared.matchAll(/^ {2}'?([\w-]+)'?: Code</gm)].map(([, name]) => name)
  const code = `export const FILES = ${JSON.stringify(files, null, 2)}
export const RELOAD_GUARD = ${JSON.stringify(guard)}
export const CODES = new Set(${JSON.stringify(codes)})
export const DEV_SCRIPTS = ${JSON.stringify(Object.fromEntries(scripts), null, 2)}`
  return { code, map: { mappings: '' }, meta: { inlinedPaths } }
}
