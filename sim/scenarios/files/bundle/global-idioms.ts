// Rewrites the idioms with which packages would reach the real globals and modules.

import { LOADER } from './module-names.ts'

/**
 * Matches the idioms with which packages get the global object, such as
 * `Function("return this")()`, in esbuild's output.
 */
const FINDS_GLOBAL = /(?<![\w$.])(new )?Function\("return this;?"\)\(\)|\(0, eval\)\("this"\)/g
/** Matches the idiom with which packages hide an import() from compilers, in esbuild's output. */
const HIDES_IMPORT = /(?<![\w$.])(new )?Function\("\w+", "return import\(\w+\);?"\)/g

export function replaceGlobalIdioms(code: string): string {
  return code
    .replace(FINDS_GLOBAL, (found) => '__lyreGlobal'.padEnd(found.length))
    .replace(HIDES_IMPORT, (found) => `${LOADER}.refuseImport`.padEnd(found.length))
}
