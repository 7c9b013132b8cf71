/**
 * Runs after tsc, which has checked the types and written the declarations. Writes each source file to dist/ as CommonJS, and for
 * each entry of package.json an ES module that hands on the CommonJS one: a process has one Lyre, however it is loaded
 * (docs/adr/0011). Adapters for other packages are the exception (docs/adr/0014).
 */

import { chmodSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { basename, dirname, join, relative } from 'node:path'
import { minify_sync } from 'terser'
import ts from 'typescript'
import { buildWeb } from './build-web.mjs'

const { version, exports, peerDependencies } = JSON.parse(readFileSync('package.json', 'utf8'))

const sources = ['protocol', 'src', 'sim'].flatMap((folder) =>
  ts.sys.readDirectory(folder, ['.ts'], ['**/*.d.ts']),
)
for (const path of sources) {
  const target = `dist/${relative('.', path).replace(/ts$/, 'js')}`
  mkdirSync(dirname(target), { recursive: true })
  writeFileSync(target, shrink(toCommonJs(readFileSync(path, 'utf8'))))
}
buildWeb()
// npm makes it executable when it installs Lyre, and not when a linked checkout is built again.
chmodSync('dist/src/cli/main.js', 0o755)
// Says which kind of module the files below it are. The command reads its version there.
writeFileSync(
  'dist/package.json',
  JSON.stringify({ type: 'commonjs', sideEffects: false, version }),
)

writeFileSync('dist/.npmignore', innerDeclarations().join('\n'))
for (const { import: entry } of Object.values(exports)) {
  if (entry === undefined) continue
  const commonJs = `./${basename(entry.default, '.mjs')}.js`
  const [program, declarations] = [entry.default, entry.types].map((path) =>
    path.replace(/m(js|ts)$/, '$1'),
  )
  const source = program.replace(/^.\/dist\/(.*)js$/, '$1ts')
  if (usesPeer(source)) {
    // The program has to get the copy of that package that it imports itself: two copies of Yjs in a process do not work.
    writeEsModule(source)
  } else {
    const values = Object.keys(createRequire(new URL(program, import.meta.url))(commonJs))
    writeFileSync(entry.default, `export { ${values.join(', ')} } from '${commonJs}'\n`)
  }
  if (usesPeer(declarations)) copyFileSync(declarations, entry.types)
  else writeFileSync(entry.types, `export * from '${commonJs}'\n`)
}

/** Writes an adapter as an ES module, and also those of its files that import the same packages. */
function writeEsModule(source) {
  const { text } = toEsModule(readFileSync(source, 'utf8'))
  const linked = text.replace(/(?<= from ["'])(\.\/[^"']+)\.js/g, (commonJs, name) => {
    const path = join(dirname(source), `${name}.ts`)
    if (!usesPeer(path)) return commonJs
    writeEsModule(path)
    return `${name}.mjs`
  })
  writeFileSync(`dist/${source.replace(/ts$/, 'mjs')}`, linked)
}

/** Whether a module imports a package that the user installs. */
function usesPeer(path) {
  const text = readFileSync(path, 'utf8')
  return Object.keys(peerDependencies).some((name) => text.includes(` from '${name}`))
}

/** The declarations that no entry refers to, not even through others. Programs cannot import them, so they stay out of the package. */
function innerDeclarations() {
  const reached = new Set()
  const visit = (path) => {
    if (reached.has(path)) return
    reached.add(path)
    for (const [, name] of readFileSync(path, 'utf8').matchAll(/['"](\.\.?\/[^'"]+)\.ts['"]/g)) {
      visit(join(dirname(path), `${name}.d.ts`))
    }
  }
  for (const { types } of Object.values(exports)) if (types !== undefined) visit(join(types))
  // The types of /lyre.js.
  visit(join('dist/web/client/index.d.ts'))
  return ts.sys
    .readDirectory('dist', ['.d.ts'])
    .map((path) => relative('.', path))
    .filter((path) => !reached.has(path))
    .map((path) => relative('dist', path).replaceAll('\\', '/'))
}

function toEsModule(typeScript) {
  const { outputText } = ts.transpileModule(typeScript, {
    compilerOptions: {
      module: ts.ModuleKind.ESNext,
      target: ts.ScriptTarget.ES2023,
      removeComments: true,
      rewriteRelativeImportExtensions: true,
      verbatimModuleSyntax: true,
    },
  })
  return ts.createSourceFile('module.js', outputText, ts.ScriptTarget.ES2023, true)
}

/**
 * TypeScript's own CommonJS looks an imported name up in an object whenever it is used, which makes simulations 7 % slower. Here
 * it becomes a constant. That is possible because no modules import each other in a circle, which the linter checks.
 */
function toCommonJs(typeScript) {
  const source = toEsModule(typeScript)
  /** The names taken from each module. A module may import a name and also export it from the same place. */
  const taken = new Map()
  const exported = []
  const body = []
  for (const statement of source.statements) {
    const { importClause, exportClause, moduleSpecifier } = statement
    const clause = importClause?.namedBindings ?? exportClause
    const from = moduleSpecifier?.text
    if (from && clause) taken.set(from, new Set([...(taken.get(from) ?? []), ...namesIn(clause)]))
    if (importClause?.name) body.push(`const ${importClause.name.text} = ${load(from)};`)
    if (ts.isImportDeclaration(statement)) continue
    if (!ts.isExportDeclaration(statement)) body.push(withoutExport(statement, exported))
    else if (clause) exported.push(...clause.elements.map(({ name }) => name.text))
    else exported.push(`...${load(from)}`)
  }
  const constants = [...taken].map(
    ([from, names]) => `const { ${[...names].join(', ')} } = ${load(from)};`,
  )
  const lines = [ts.getShebang(source.text) ?? '', "'use strict';", ...constants, ...body]
  return `${lines.join('\n').trim()}\nmodule.exports = { ${exported.join(', ')} };\n`
}

function namesIn({ elements }) {
  return elements.map(({ name, propertyName }) =>
    propertyName === undefined ? name.text : `${propertyName.text}: ${name.text}`,
  )
}

/** A declaration or another statement. The name that it exports is added to `exported`. */
function withoutExport(statement, exported) {
  // Modules of Lyre export names. A package is one value, which an import() calls its default. TypeScript writes either quote.
  const text = statement
    .getText()
    .replace(/\bimport\((["']\..*?["'])\)/g, 'require($1)')
    .replace(/\bimport\((["'].*?["'])\)/g, '{ default: require($1) }')
  if (!text.startsWith('export ')) return text
  const { name } = statement.declarationList?.declarations[0] ?? statement
  exported.push(name.text)
  return text.slice('export '.length)
}

/** Where a bundler makes an ES module of Lyre there is no `require` for what Node.js brings, but this function of `process`. */
function load(from) {
  // dist/package.json hides the `imports` of the package. Only src/web/ uses them.
  if (from === '#built') return "require('../../web/built.js')"
  const required = `require('${from}')`
  return from.startsWith('node:')
    ? `process.getBuiltinModule?.('${from}') ?? ${required}`
    : required
}

/** Saves a third of the installation. Names of functions and classes stay, and so do most lines, so that a stack trace says where an error comes from. */
function shrink(javaScript) {
  const mangle = { keep_classnames: true, keep_fnames: true }
  return minify_sync(javaScript, {
    compress: false,
    ecma: 2020,
    format: { semicolons: false },
    mangle,
  }).code
}
