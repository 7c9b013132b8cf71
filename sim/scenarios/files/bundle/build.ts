// Runs esbuild on a program, and refuses what Node.js would refuse or do differently.

import { SourceMap } from 'node:module'
import { join, relative } from 'node:path'
import type * as Esbuild from 'esbuild'
import { UsageError } from '../../../../src/errors.ts'
import type { Project } from '../project-paths.ts'
import { coveredModules } from './coverage.ts'
import { findMetadataRequest } from './decorator-metadata-check.ts'
import { checkImportedNames } from './import-rules.ts'
import { isFile, isOwn } from './module-names.ts'
import { type BundleRequest, type Imported, ORIGINAL, programPlugin } from './plugin.ts'
import { findWaiting } from './top-level-await.ts'
import { ENTRY, type SpecialFiles } from './virtual-modules.ts'

/**
 * Matches dynamic loading, which esbuild cannot follow. A require() of a JSON file does not count.
 */
const LOADS_LATE = /\b__require\d*\((?!\)|"[^"]*\.json"\))|createRequire|getBuiltinModule/

/** What esbuild has made of a program. Its paths are relative to the project. */
export interface Built {
  readonly text: string
  readonly map: SourceMap
  readonly mapText: string
  readonly inputs: Esbuild.Metafile['inputs']
  readonly imported: Imported
  readonly main: string
  /** The real files among `inputs`. */
  readonly files: readonly string[]
  /** The files that are not part of a package. */
  readonly own: readonly string[]
  /** The mocks among `own`, and the files that only they import. */
  readonly mocks: readonly string[]
}

/** @throws Esbuild.BuildFailure or UsageError if the program cannot be loaded. */
export async function build(
  esbuild: typeof Esbuild,
  request: BundleRequest,
  project: Project,
): Promise<Built> {
  const { folder } = project
  const built = await buildOnce(esbuild, request, project, { waiting: [], whole: [] })
  const { text, inputs, imported, main, own } = built

  const ownModules = own.filter(
    (path) => inputs[path]?.format === 'esm' && !imported.replacedFiles.has(join(folder, path)),
  )
  await checkImportedNames(esbuild, folder, ownModules, imported.modules, imported.replacedImports)

  const config = findMetadataRequest(
    text,
    own.map((path) => join(folder, path)),
  )
  if (config !== undefined) {
    throw new UsageError(
      `${config} sets emitDecoratorMetadata, which esbuild cannot follow. Compile the program with tsc, and give program() the JavaScript file`,
    )
  }

  const unused = request.replaced.find((key) => !imported.replacements.has(key))
  if (unused !== undefined && !request.inert?.length && !LOADS_LATE.test(text)) {
    throw new UsageError(`\`modules\` replaces ${unused}, but the program does not import it`)
  }

  const waiting = await findWaiting(esbuild, folder, inputs, ownModules, main)
  const whole = coveredModules(inputs, ownModules, main).map((path) => join(folder, path))
  if (waiting.length + whole.length === 0) return built
  return buildOnce(esbuild, request, project, { waiting, whole })
}

async function buildOnce(
  esbuild: typeof Esbuild,
  request: BundleRequest,
  project: Project,
  special: SpecialFiles,
): Promise<Built> {
  const imported: Imported = {
    modules: new Set(),
    replacements: new Set(),
    replacedFiles: new Set(),
    replacedImports: new Map(),
    requiredJson: new Set(),
  }

  const { outputFiles, metafile } = await esbuild.build({
    entryPoints: [ENTRY],
    absWorkingDir: project.folder,
    outfile: 'program.js',
    plugins: [programPlugin(request, project, imported, special)],
    bundle: true,
    write: false,
    metafile: true,
    format: 'esm',
    platform: 'node',
    target: `node${process.versions.node}`,
    // Node.js does not know the condition `module`, which esbuild has by default.
    conditions: [],
    // An import() of a computed name becomes a require(), which the simulated process handles.
    supported: { 'dynamic-import': false },
    // Keep code marked as free of side effects, because Node.js runs it. `treeShaking: false` would
    // also do so, but reorders imports.
    ignoreAnnotations: true,
    keepNames: true,
    sourcemap: 'external',
    sourcesContent: false,
    logLevel: 'silent',
  })

  const textOf = (ending: string) => outputFiles.find(({ path }) => path.endsWith(ending))?.text
  const files = Object.keys(metafile.inputs).filter(
    (path) => isFile(path) && !path.endsWith(ORIGINAL),
  )
  const mapText = textOf('.map') as string
  const main = relative(project.folder, request.file).replaceAll('\\', '/')
  const own = files.filter(isOwn)
  const named = own.filter((path) =>
    request.app?.mocks.some(([, mock]) => mock === join(project.folder, path)),
  )
  return {
    text: textOf('.js') as string,
    map: new SourceMap(JSON.parse(mapText)),
    mapText,
    inputs: metafile.inputs,
    imported,
    main,
    files,
    own,
    mocks: withTheirImports(named, { inputs: metafile.inputs, main, own }),
  }
}

/** Adds the files that only these mocks import. */
function withTheirImports(
  mocks: readonly string[],
  { inputs, main, own }: Pick<Built, 'inputs' | 'main' | 'own'>,
): string[] {
  const reach = (from: readonly string[], isFollowed: (path: string) => boolean): Set<string> => {
    const reached = new Set(from)
    for (const file of reached) {
      for (const { path } of inputs[file]?.imports ?? []) if (isFollowed(path)) reached.add(path)
    }
    return reached
  }
  const ofProgram = reach([main], (path) => !mocks.includes(path))
  const ofMocks = reach(mocks, (path) => own.includes(path))
  return [...ofMocks].filter((path) => !ofProgram.has(path))
}
