// The object `module` of CommonJS. esbuild gives it only `exports`.

import { join, posix } from 'node:path'
import type { Metafile } from 'esbuild'
import type { Project } from '../project-paths.ts'
import type { Edits } from './edits.ts'
import type { MappedText } from './mapped-text.ts'
import { VIRTUAL } from './virtual-modules.ts'

/**
 * Matches where esbuild's helper creates `module`. The capture group is the expression for the
 * file's path.
 */
const NEW_MODULE = /(?<=\[(\w+\(\w+\)\[0\])\]\)\(\(\w+ = )\{ exports: \{\} \}/

/** The `module` objects of one process. Paths are those of esbuild. */
export interface ModuleObjects {
  /** `require.main` */
  readonly main: object | undefined
  /** Called when a file begins to run. */
  create(path: string): object
}

/** Rewrites a bundle so that `ModuleObjects.create` creates each `module` object. */
export function askForModuleObjects({ text }: MappedText, edits: Edits): void {
  const found = NEW_MODULE.exec(text)
  if (found !== null) edits.replace(found.index, found[0].length, `__lyreModule(${found[1]})`)
}

/**
 * Returns a factory for `module` objects. Call it at each start, with the createRequire() of the
 * new process.
 * @param main the path of the program's file among `inputs`.
 */
export function prepareModuleObjects(
  inputs: Metafile['inputs'],
  main: string,
  project: Project,
): (requireFrom: (file: string) => (name: string) => unknown) => ModuleObjects {
  const requirers = new Map<string, string[]>()
  const imported = new Set<string>()
  for (const [from, { imports }] of Object.entries(inputs)) {
    for (const { path, kind } of imports) {
      if (kind === 'require-call') requirers.set(path, [...(requirers.get(path) ?? []), from])
      else imported.add(path)
    }
  }

  const isVirtual = (path: string) => path.startsWith(`${VIRTUAL}:`)
  const isModule = (path: string) => inputs[path]?.format === 'esm'

  return (requireFrom) => {
    const made = new Map<string, object>()
    const parentOf = (path: string) => {
      if (path === main) return null
      const from = requirers.get(path)?.find((one) => made.has(one) || isModule(one))
      if (from !== undefined) return made.get(from) ?? describe(from, undefined)
      return imported.has(path) ? undefined : (made.get(main) ?? describe(main, null))
    }

    const describe = (path: string, parent: object | null | undefined) => {
      const filename = isVirtual(path) ? path : project.simulatedPathOf(join(project.folder, path))
      const folder = posix.dirname(filename)
      const require = (name: string) => requireFrom(filename)(name)
      const id = path === main ? '.' : filename
      const paths = [...new Set([posix.join(folder, 'node_modules'), '/node_modules'])]
      return { id, path: folder, exports: {}, filename, children: [], paths, parent, require }
    }

    const make = (path: string) => {
      const module = describe(path, parentOf(path))
      made.set(path, module)
      return module
    }

    const first = isModule(main) ? undefined : make(main)
    return { main: first, create: (path) => (path === main && first) || make(path) }
  }
}
