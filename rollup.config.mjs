// Bundles the package as CommonJS with shared chunks (docs/adr/0011). `npm run build` runs it after
// tsc has written the declarations.

import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import commonjs from '@rollup/plugin-commonjs'
import { nodeResolve } from '@rollup/plugin-node-resolve'
import { dts } from 'rollup-plugin-dts'
import { nodeChunks } from './tools/build/chunks.mjs'
import { inlinedPackages } from './tools/build/inlined.mjs'
import { objectSizes } from './tools/build/object-sizes.mjs'
import { browserEntries, builtPage } from './tools/build/page.mjs'
import {
  builtins,
  entryFiles,
  moduleDeclarations,
  optionalPackages,
  sourceList,
  typeOnlyExports,
  typeScript,
} from './tools/build/plugins.mjs'

const { dependencies, peerDependencies, version } = JSON.parse(readFileSync('package.json', 'utf8'))

/** The path of an entry in dist/ is that of its source. */
const mirrored = (...paths) => Object.fromEntries(paths.map((path) => [path, `${path}.ts`]))

/** They stand in for a CommonJS package, so programs may also import them by default. */
const STAND_INS = ['src/libraries/zeromq/index', 'src/libraries/zeromq/v5-compat/index']
const LIBRARIES = mirrored(
  'src/index',
  'src/libraries/services/index',
  'src/libraries/files/index',
  'src/libraries/feeds/index',
  'src/libraries/maps/index',
  'src/libraries/leaders/index',
  'src/libraries/jobs/index',
  'src/libraries/mqtt/index',
  'src/libraries/devices/index',
  ...STAND_INS,
  'web/server/index',
  'web/server/vite/index',
  'protocol/index',
  'sim/index',
)
/**
 * They import a package of the user, and have to get the copy that the user imports. So they are
 * also built as ES modules.
 */
const ADAPTERS = mirrored('src/libraries/documents/yjs', 'src/libraries/documents/automerge')
/**
 * The command, and the file from which threads start. These paths are fixed, because installed
 * machines and other copies of Lyre look for them.
 */
const PROGRAMS = { 'src/cli/main': 'cli/main.ts', 'sim/thread': 'sim/sweeps/thread-main.ts' }
/** What the benchmarks measure beside the entries. */
const MEASURED = mirrored('sim/runs/run')

/** All other packages are inlined. */
const EXTERNAL = [
  /^node:/,
  ...Object.keys({ ...dependencies, ...peerDependencies }).map((name) => RegExp(`^${name}($|/)`)),
]
const INPUT = {
  external: EXTERNAL,
  treeshake: { moduleSideEffects: false },
  onwarn(warning) {
    // Two CommonJS files of `semver` require each other.
    const isOfPackage = warning.ids?.every((id) => id.includes('node_modules'))
    if (warning.code === 'CIRCULAR_DEPENDENCY' && isOfPackage) return
    throw new Error(warning.message)
  },
}
const OUTPUT = {
  dir: 'dist',
  generatedCode: { preset: 'es2015', symbols: false },
  hoistTransitiveImports: false,
  minifyInternalExports: false,
  plugins: [objectSizes()],
}

/**
 * Unless chunks.mjs has named it, a chunk is named after its last module, which imports the others:
 * `cli/shared/flags.ts` gives `cli-shared-flags`.
 */
function chunkName({ name, moduleIds }) {
  if (name.startsWith('src/')) return name
  // The helpers of plugins have no file, and their ids begin with a zero byte.
  const id = moduleIds.at(-1)
  const inner = id.replace(resolve('.'), '').slice(1)
  const path = id.startsWith('\0') ? inner.toLowerCase().replace(/^\W/, '') : inner
  return `chunks/${path.replace(/\.\w+$/, '').replaceAll(/[^a-z\d]+/g, '-')}`
}

const commonJs = {
  ...INPUT,
  input: { ...LIBRARIES, ...ADAPTERS, ...PROGRAMS, ...MEASURED, 'web/built': '#built' },
  plugins: [
    builtPage(),
    browserEntries(),
    typeScript({ version }),
    builtins(),
    nodeChunks(),
    optionalPackages(),
    nodeResolve({ exportConditions: ['node'] }),
    commonjs({ include: /node_modules/ }),
    entryFiles({ libraries: LIBRARIES, standIns: STAND_INS, version }),
    inlinedPackages({ version }),
    sourceList(),
  ],
  output: {
    ...OUTPUT,
    format: 'cjs',
    chunkFileNames: (chunk) => `${chunkName(chunk)}.js`,
    // Jest has no import() by default.
    dynamicImportInCjs: false,
    externalLiveBindings: false,
    esModule: false,
  },
}

/**
 * The declarations of the entries and of `/lyre.js`, from those that tsc has written. They keep
 * their comments, which editors show.
 */
const declarations = {
  external: EXTERNAL,
  // Some types of the API are not exported on purpose.
  onwarn: (warning) => /private shared type/.test(warning.message) || INPUT.onwarn(warning),
  input: Object.fromEntries(
    Object.entries({ ...LIBRARIES, ...ADAPTERS, ...mirrored('web/client/index') }).map(
      ([name, source]) => [name, `dist-types/${source.replace(/ts$/, 'd.ts')}`],
    ),
  ),
  plugins: [dts(), typeOnlyExports(), moduleDeclarations(Object.keys(ADAPTERS))],
  output: {
    dir: 'dist',
    entryFileNames: '[name].d.ts',
    chunkFileNames: 'types/[name].ts',
    hoistTransitiveImports: false,
    minifyInternalExports: false,
    // The plugin drops this line of host.ts.
    banner: '/// <reference lib="esnext.disposable" />',
  },
}

/**
 * Each adapter is one file. Its errors are those of the CommonJS build, so that `instanceof` works.
 */
const esModules = Object.entries(ADAPTERS).map(([name, source]) => ({
  ...INPUT,
  input: { [name]: source },
  plugins: [
    {
      name: 'shared-errors',
      resolveId: (id, importer) =>
        importer && resolve(importer, '..', id) === resolve('src/errors.ts')
          ? { id: '../../index.mjs', external: 'absolute' }
          : null,
    },
    typeScript({ version }),
    nodeResolve({ exportConditions: ['node'] }),
  ],
  output: { ...OUTPUT, format: 'es', entryFileNames: '[name].mjs' },
}))

// biome-ignore lint/style/noDefaultExport: Rollup reads it.
export default [commonJs, declarations, ...esModules]
