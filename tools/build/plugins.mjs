// The plugins of rollup.config.mjs.

import { chmodSync, readFileSync } from 'node:fs'
import { isBuiltin } from 'node:module'
import { relative, resolve } from 'node:path'
import { transform } from 'esbuild'

/** Removes the types. Of package.json, the command only needs the version. */
export function typeScript({ version }) {
  return {
    name: 'typescript',
    load: (id) =>
      id === resolve('package.json') ? `export default { version: '${version}' }` : null,
    transform: (code, id) => (id.endsWith('.ts') ? compile(code) : null),
  }
}

/**
 * V8 keeps the source of each file, comments included, and with one character beyond ASCII, that
 * takes twice the memory. esbuild drops the comments in classes only together with the white space,
 * so a second pass lays the code out again.
 */
async function compile(source) {
  const options = { target: 'node20.19', charset: 'ascii' }
  const dense = { ...options, loader: 'ts', minifyWhitespace: true }
  const { code } = await transform(source, dense)
  // esbuild leaves the characters of regular expressions as they are.
  return (await transform(code, options)).code.replaceAll(/[\u0080-\uffff]/g, escapeOf)
}

function escapeOf(character) {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}

/**
 * Where a bundler makes an ES module of Lyre, there is no `require` for the modules of Node.js, but
 * this function of `process`.
 */
export function builtins() {
  return {
    name: 'builtins',
    resolveId: (id) =>
      isBuiltin(id) ? { id: id.replace(/^(node:)?/, 'node:'), external: true } : null,
    renderChunk: (code) =>
      code.replaceAll(
        /^(const [\w$]+ = )require\(('node:[\w/]+')\);$/gm,
        '$1process.getBuiltinModule?.($2) ?? require($2);',
      ),
  }
}

/**
 * Loads a package with a require() that stands where its import() stood. Rollup would put it into a
 * callback, and bundlers accept a missing optional package only directly inside `try`.
 */
export function optionalPackages() {
  return {
    name: 'optional-packages',
    renderDynamicImport: ({ targetChunk }) =>
      targetChunk === null
        ? {
            left: 'Promise.resolve(require(',
            right: ')).then((all) => ({ ...all, default: all }))',
          }
        : null,
  }
}

/**
 * Writes what package.json names beside the CommonJS entries. The ES module of a library hands on
 * the CommonJS one, so that a process has one Lyre, however it is loaded.
 */
export function entryFiles({ libraries, standIns, version }) {
  return {
    name: 'entry-files',
    generateBundle(_, bundle) {
      const emit = (fileName, source) => this.emitFile({ type: 'asset', fileName, source })
      const sideEffects = ['./src/index.browser.mjs']
      // The benchmark reads the version of another build there.
      emit('package.json', JSON.stringify({ type: 'commonjs', sideEffects, version }))
      for (const name of Object.keys(libraries)) {
        const { exports } = bundle[`${name}.js`]
        const hasDefault = standIns.includes(name)
        const names = hasDefault ? [...exports, 'default'] : exports
        const whole = hasDefault ? "export * as default from './index.js'\n" : ''
        emit(`${name}.mjs`, `export { ${names.join(', ')} } from './index.js'\n`)
        emit(`${name}.d.mts`, `export * from './index.js'\n${whole}`)
      }
    },
    // npm makes it executable when it installs Lyre, and not when a linked checkout is built again.
    writeBundle: () => chmodSync('dist/src/cli/main.js', 0o755),
  }
}

/**
 * Restores the `type` of an entry's exports, which rollup-plugin-dts drops. Without it, a program
 * that uses such a class as a value compiles, and then crashes.
 */
export function typeOnlyExports() {
  const lists = /^export (type )?\{([^}]+)\}/gm
  const itemsOf = (list) => list.split(',').map((item) => item.trim())
  const nameOf = (item) => item.split(' ').at(-1)

  return {
    name: 'type-only-exports',
    generateBundle(_, bundle) {
      for (const entry of Object.values(bundle).filter(({ isEntry }) => isEntry)) {
        const types = [...readFileSync(entry.facadeModuleId, 'utf8').matchAll(lists)]
          .flatMap(([, type, list]) => itemsOf(list).filter((item) => type || /^type /.test(item)))
          .map(nameOf)
        const mark = (item) =>
          types.includes(nameOf(item)) ? item.replace(/^(type )?/, 'type ') : item
        entry.code = entry.code.replaceAll(lists, (whole, type, list) =>
          type ? whole : `export { ${itemsOf(list).map(mark).join(', ')} }`,
        )
      }
    },
  }
}

/**
 * TypeScript reads the imports of a `.d.mts` file as those of an ES module. So the declarations of
 * an adapter have that ending too.
 */
export function moduleDeclarations(names) {
  return {
    name: 'module-declarations',
    generateBundle(_, bundle) {
      for (const name of names) {
        this.emitFile({
          type: 'asset',
          fileName: `${name}.d.mts`,
          source: bundle[`${name}.d.ts`].code,
        })
      }
    },
  }
}

/**
 * Writes which sources each file has, so that tests can see what a program loads. The package
 * leaves it out.
 */
export function sourceList() {
  return {
    name: 'source-list',
    generateBundle(_, bundle) {
      const entries = Object.entries(bundle).map(([name, { moduleIds = [] }]) => [
        name,
        moduleIds.map((id) => relative('.', id.replace('\0', '')).replaceAll('\\', '/')),
      ])
      const source = JSON.stringify(Object.fromEntries(entries))
      this.emitFile({ type: 'asset', fileName: 'sources.json', source })
    },
  }
}
