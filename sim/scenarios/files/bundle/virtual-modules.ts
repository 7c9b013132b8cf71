// The virtual modules that the plugin generates for a bundle.

import type { OnResolveResult } from 'esbuild'
import type { LoadError } from './import-rules.ts'
import { LOADER, quote } from './module-names.ts'

/**
 * The namespace of the modules that the plugin generates. Stacks show their frames as those of
 * Node.js.
 */
export const VIRTUAL = 'node'
export const ENTRY = 'lyre-program:entry'

/** The files that a second build treats differently, by their real paths. */
export interface SpecialFiles {
  /**
   * esbuild has to wrap these in functions (see top-level-await.ts). An import() that never runs
   * forces that.
   */
  readonly waiting: readonly string[]
  /** Files whose unused exports have to stay in the bundle. */
  readonly whole: readonly string[]
}

/** The virtual modules of one bundle. */
export class VirtualModules {
  /** Their code, by their paths. */
  readonly texts: Map<string, string>
  readonly #replacements: Set<string>

  /** @param replacements gets the keys of the option `modules` that are used. */
  constructor(file: string, { waiting, whole }: SpecialFiles, replacements: Set<string>) {
    const imports = [
      ...waiting.map((path) => `;() => import(${quote(path)})`),
      ...whole.map(
        (path, index) =>
          `;import * as whole${index} from ${quote(path)};Object(whole${index}, ${LOADER})`,
      ),
    ].join('')
    this.#replacements = replacements
    // `first` imports `main` cyclically, so it runs before the program and can expose the exports
    // while the top level is still awaiting.
    this.texts = new Map([
      [ENTRY, `import 'lyre-program:main'${imports}`],
      ['lyre-program:main', `import 'lyre-program:first'; export * as all from ${quote(file)}`],
      [
        'lyre-program:first',
        `import { all } from 'lyre-program:main'; ${LOADER}.expose(() => all)`,
      ],
    ])
  }

  add(kind: string, name: string, text: string): OnResolveResult {
    // Without the semicolon, esbuild would infer the module format from the extension in the name.
    const path = `${kind} ${name};`
    this.texts.set(path, text)
    return { path, namespace: VIRTUAL }
  }

  /** A module that gets its exports from a method of the `Loader`. */
  fromLoader(method: string, name: string): OnResolveResult {
    if (method === 'replacement') this.#replacements.add(name)
    return this.add(method, name, `module.exports = ${LOADER}.${method}(${quote(name)})`)
  }

  failing(path: string, { code, message }: LoadError): OnResolveResult {
    const error = `Object.assign(new Error(${quote(message)}), ${quote({ code })})`
    return this.add(code, path, `module.exports = {}; throw ${error}`)
  }

  /**
   * A default import gets the replacement's `default` if it has one, and otherwise the whole
   * replacement.
   */
  importOf(key: string): string {
    const from = quote(this.fromLoader('replacement', key).path)
    return `export * from ${from}; const all = require(${from}); export default 'default' in all ? all.default : all`
  }
}
