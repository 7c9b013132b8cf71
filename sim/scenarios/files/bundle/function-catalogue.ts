// Lists the functions in the files of a program. The bundle cannot tell, because esbuild drops the
// functions that nothing refers to, such as a handler that the program forgets to register.

import { SourceMap } from 'node:module'
import { basename, join } from 'node:path'
import type * as Esbuild from 'esbuild'
import type { ProgramFunction } from '../../plan-and-result-types.ts'
import type { Built } from './build.ts'
import { isGenerated } from './generated-code.ts'
import { MappedText, siteOf } from './mapped-text.ts'
import { withoutQuery } from './module-names.ts'
import {
  ancestorsOf,
  type FunctionSyntax,
  isFunction,
  lastNameOf,
  methodOf,
  parseNodes,
  type Syntax,
} from './syntax.ts'

/** Leaves out packages, mocks, replaced files and generated code. */
export async function listFunctions(
  esbuild: typeof Esbuild,
  { own, mocks, inputs, imported }: Built,
  folder: string,
): Promise<ProgramFunction[]> {
  const files = own
    .filter((path) => !mocks.includes(path))
    .map((path) => ({ file: withoutQuery(join(folder, path)), format: inputs[path]?.format }))
    .filter(({ file }) => !/\.(json|txt|css)$/.test(file) && !imported.replacedFiles.has(file))

  const { outputFiles } = await esbuild.build({
    entryPoints: Object.fromEntries(files.map(({ file }, index) => [`lyre-${index}`, file])),
    absWorkingDir: folder,
    outdir: folder,
    write: false,
    platform: 'node',
    target: `node${process.versions.node}`,
    // They never became a standard, so acorn refuses them.
    supported: { 'import-assertions': false },
    sourcemap: 'external',
    sourcesContent: false,
    logLevel: 'silent',
  })

  const outputs = new Map(outputFiles.map(({ path, text }) => [basename(path), text]))
  return files.flatMap(({ format }, index) => {
    const text = outputs.get(`lyre-${index}.js`) as string
    const map = new SourceMap(JSON.parse(outputs.get(`lyre-${index}.js.map`) as string))
    const nodes = parseNodes(text, format === 'esm' ? 'module' : 'commonjs')
    return describeFunctions(nodes, new MappedText(text, map, folder))
  })
}

/**
 * Identifies a function in each output of esbuild, by the source of a token that bundling leaves
 * alone. Undefined if it has no source.
 */
export function idOf(node: FunctionSyntax, output: MappedText): string | undefined {
  const place = output.placeAt(
    node.type === 'ArrowFunctionExpression' ? node.start : node.body.start,
  )
  return place && siteOf({ ...place, file: withoutQuery(place.file) })
}

function describeFunctions(nodes: readonly Syntax[], output: MappedText): ProgramFunction[] {
  const found = new Map<Syntax, ProgramFunction>()
  for (const node of nodes.filter(isFunction)) {
    const id = idOf(node, output)
    const head = methodOf(node)?.key ?? node
    const place = output.placeAt(head.start) ?? output.placeAt(node.body.start)
    if (id === undefined || place === undefined || isGenerated(node)) continue
    // The project's own build may have bundled packages.
    if (/[\\/]node_modules[\\/]/.test(place.file)) continue

    const [outerId] = ancestorsOf(node).flatMap((outer) => found.get(outer)?.id ?? [])
    found.set(node, { ...place, name: nameOf(node), id, outerId })
  }
  return [...found.values()]
}

function nameOf({ id, parent }: FunctionSyntax): string {
  if (id) return id.name
  if (parent.type === 'VariableDeclarator') return lastNameOf(parent.id)
  if (parent.type === 'AssignmentExpression') return lastNameOf(parent.left)
  return 'key' in parent && 'computed' in parent && !parent.computed ? lastNameOf(parent.key) : ''
}
