// Puts simulated paths into `import.meta`, `__dirname` and the like, and hides the variables of
// CommonJS from ES modules.

import { readFileSync } from 'node:fs'
import { dirname, extname, posix } from 'node:path'
import type { OnLoadResult, PluginBuild } from 'esbuild'
import { isOfPackage, type Project, urlOf } from '../project-paths.ts'
import { isTypeScript, LOADER, META_RESOLVE, quote } from './module-names.ts'

const READS_OWN_PATH = /import\.meta|__dirname|__filename|require\.(main|resolve)/
/**
 * Matches `require` in `const require = createRequire(...)`. It is renamed, because esbuild does
 * not follow a shadowed require().
 */
const OWN_REQUIRE =
  /(?<=\b(?:const|let|var) )require(?= = [\w.]*createRequire\(import\.meta\.url\))/

type Esbuild = PluginBuild['esbuild']

/**
 * Compiles a file that reads its own path, or an ES module that mentions `require`.
 * @param main the real path of the program's file.
 * @returns undefined for other files, which esbuild loads itself.
 */
export async function withSimulatedPaths(
  esbuild: Esbuild,
  real: string,
  project: Project,
  main: string,
): Promise<OnLoadResult | undefined> {
  if (!/\.[cm]?[jt]s$/.test(real)) return undefined
  const text = readFileSync(real, 'utf8')
  const readsOwnPath = READS_OWN_PATH.test(text)
  const asksRequire = /\brequire\b/.test(text) && !text.includes('createRequire')
  if (!readsOwnPath && !asksRequire) return undefined

  const filename = project.simulatedPathOf(real)
  // Of TypeScript files, only `.mts` counts as an ES module. The others may be compiled to
  // CommonJS, or run by tsx.
  const isModule = isTypeScript(real)
    ? extname(real) === '.mts'
    : await isEsModule(esbuild, real, text, isOfPackage(filename))
  if (!readsOwnPath && !isModule) return undefined

  const isMain = real === main
  const meta = { url: urlOf(filename), filename, dirname: posix.dirname(filename), main: isMain }
  const lacksRequire = isModule && asksRequire
  const resolvers = [
    text.includes('import.meta.resolve') &&
      `function __lyreUrlOf(name) { return ${LOADER}.module(${quote(META_RESOLVE)})(name, ${quote(meta.url)}) }`,
    text.includes('require.resolve') &&
      `function __lyrePathOf(name) { return ${LOADER}.module('node:module').createRequire(${quote(filename)}).resolve(name) }`,
  ]
  const contents = text.replace(OWN_REQUIRE, '_equire')
  const loader = isTypeScript(real) ? 'ts' : 'js'

  // Unlike transform(), build() reads tsconfig.json.
  const { outputFiles } = await esbuild.build({
    entryPoints: [real],
    outdir: dirname(real),
    write: false,
    // For browsers, which are its default, esbuild replaces process.env.NODE_ENV with a constant.
    platform: 'node',
    sourcemap: 'inline',
    logLevel: 'silent',
    absWorkingDir: project.folder,
    plugins: [
      {
        name: 'text',
        setup: (build) => build.onLoad({ filter: /./ }, () => ({ contents, loader })),
      },
    ],
    footer: { js: resolvers.filter(Boolean).join('\n') },
    define: {
      'import.meta': quote(meta),
      'import.meta.resolve': '__lyreUrlOf',
      ...(lacksRequire
        ? { require: 'require_in_an_ES_module' }
        : { 'require.resolve': '__lyrePathOf' }),
      ...(!isModule && {
        __filename: quote(filename),
        __dirname: quote(meta.dirname),
        ...(isMain && { 'require.main': 'module' }),
      }),
    },
  })
  return { contents: outputFiles[0]?.text ?? '', loader: 'js' }
}

async function isEsModule(
  esbuild: Esbuild,
  real: string,
  text: string,
  isPackaged: boolean,
): Promise<boolean> {
  if (extname(real) !== '.js') return extname(real) === '.mjs'
  // Rule out most package files with a regular expression, because running esbuild on each would be
  // too slow.
  if (isPackaged && !/^(import|export)\b/m.test(text)) return false
  const { metafile } = await esbuild.build({
    entryPoints: [real],
    write: false,
    metafile: true,
    logLevel: 'silent',
  })
  return Object.values(metafile.inputs)[0]?.format === 'esm'
}
