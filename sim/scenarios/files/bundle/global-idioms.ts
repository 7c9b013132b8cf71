// Rewrites the idioms with which packages would reach the real globals and modules.

import type { Edits } from './edits.ts'
import { LOADER } from './module-names.ts'
import type { ParsedBundle } from './parsed-bundle.ts'

/**
 * Matches the idioms with which packages get the global object, such as
 * `Function("return this")()`, in esbuild's output.
 */
const FINDS_GLOBAL = /(?<![\w$.])(new )?Function\("return this;?"\)\(\)|\(0, eval\)\("this"\)/g
/** Matches the idiom with which packages hide an import() from compilers, in esbuild's output. */
const HIDES_IMPORT = /(?<![\w$.])(new )?Function\("\w+", "return import\(\w+\);?"\)/g
/** Matches the require() that esbuild has made of the import() of a computed name. */
const LOWERED_IMPORT = /(?<=Promise\.resolve\(\)\.then\(\(\) => __toESM\()__require(?=\()/g

export function replaceGlobalIdioms(bundle: ParsedBundle, edits: Edits): void {
  const isCode = (offset: number): boolean =>
    !bundle.isParsed(offset) ||
    bundle.nodes.some(({ type, start }) => start === offset && type.endsWith('Expression'))
  const replace = (idiom: RegExp, code: string): void => {
    for (const { 0: found, index } of bundle.text.matchAll(idiom)) {
      if (isCode(index)) edits.replace(index, found.length, code)
    }
  }

  replace(FINDS_GLOBAL, '__lyreGlobal')
  replace(HIDES_IMPORT, `${LOADER}.refuseImport`)
  replace(LOWERED_IMPORT, `${LOADER}.importComputed`)
}
