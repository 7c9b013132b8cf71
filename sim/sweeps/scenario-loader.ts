// Imports a user's file in a worker thread. Threads do not inherit the test runner's compiler, so
// TypeScript is compiled with one that is installed in the project.

import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { messageWithPlace } from './stack-locations.ts'

/** A package that compiles TypeScript, and the path of its entry. */
export interface Compiler {
  readonly name: 'tsx' | 'vite'
  readonly path: string
}

type Exports = Readonly<Record<string, unknown>>
type Vite = { runnerImport?(file: string): Promise<{ readonly module: Exports }> }

/**
 * Resolves the specifier `name` as require() would in the file `from`. Undefined if it is not
 * found.
 */
export function resolveFrom(from: string, name: string): string | undefined {
  try {
    return createRequire(from).resolve(name)
  } catch {
    return undefined
  }
}

/**
 * The compilers to try for a file, in order. Undefined means plain Node.js, which supports only a
 * part of TypeScript.
 */
export function compilersFor(file: string): (Compiler | undefined)[] {
  const tsx = resolveFrom(file, 'tsx/esm/api')
  if (tsx !== undefined) {
    // The CommonJS build of tsx does not find its own hooks.
    const compiler = { name: 'tsx', path: tsx.replace(/\.cjs$/, '.mjs') } as const
    return isTypeScript(file) ? [compiler] : [undefined, compiler]
  }
  const vite = resolveFrom(resolveFrom(file, 'vitest/package.json') ?? file, 'vite')
  return vite === undefined ? [undefined] : [undefined, { name: 'vite', path: vite }]
}

function isTypeScript(file: string): boolean {
  return /\.[cm]?tsx?$/.test(file)
}

/** The default export of a file, which is `module.exports` for CommonJS. */
export async function importDefault(
  file: string,
  compiler: Compiler | undefined,
): Promise<unknown> {
  const { default: exported } = await importFile(file, compiler)
  // CommonJS that was compiled from an ES module has its default export one level deeper.
  const isCompiled = typeof exported === 'object' && exported !== null && 'default' in exported
  return isCompiled ? exported.default : exported
}

/**
 * Describes an error of importDefault(). `mayCompile`: another compiler may be able to load the
 * file.
 */
export function explainImport(
  file: string,
  error: unknown,
): { readonly reason: string; readonly mayCompile: boolean } {
  const { name, code = '', message = '', stack } = Object(error) as NodeJS.ErrnoException
  if (/^ERR_UNKNOWN_FILE_EXTENSION/.test(code) && /"\.[cm]?tsx?"/.test(message)) {
    const reason = `Node.js ${process.versions.node} does not run TypeScript by itself; install tsx with \`npm install --save-dev tsx\`, or use Node.js 22.18 or later`
    return { reason, mayCompile: true }
  }
  const isSyntax = name === 'SyntaxError'
  const mayCompile = isSyntax || /MODULE_NOT_FOUND|UNSUPPORTED_DIR_IMPORT/.test(code)
  const lines = [`it cannot be loaded: ${messageWithPlace(stack ?? String(error))}`]
  if (/Cannot find (package|module) 'lyre/.test(message)) {
    lines.push('Install Lyre in the project of the scenario: npm install PATH/lyre-VERSION.tgz')
  } else if (mayCompile && isTypeScript(file) && !compilersFor(file).some(Boolean)) {
    lines.push('Node.js runs only a part of TypeScript. For all of it: npm install --save-dev tsx')
  } else if (isSyntax && stack?.startsWith('SyntaxError')) lines.push(...syntaxErrorIn(file))
  return { reason: lines.join('\n'), mayCompile }
}

/**
 * Finds the source line of a syntax error with `node --check`. For an ES module, Node.js prints it
 * only when the process exits.
 */
function syntaxErrorIn(file: string): string[] {
  const { stderr } = spawnSync(process.execPath, ['--check', file], { encoding: 'utf8' })
  return /^.*:\d+\n.*\n.*\^/m.exec(stderr ?? '')?.slice(0, 1) ?? []
}

async function importFile(file: string, compiler: Compiler | undefined): Promise<Exports> {
  if (compiler?.name === 'vite') {
    // Vite has this function from version 6.1 on.
    const { runnerImport } = await importPath<Vite>(compiler.path)
    // Enable source maps first. Otherwise Vite disables them after the import, and stacks show the
    // lines of the compiled code.
    process.setSourceMapsEnabled(true)
    if (runnerImport !== undefined) return (await runnerImport(file)).module
  }
  if (compiler?.name === 'tsx') {
    // Point tsx to the tsconfig.json beside the file. By default it uses the one in the working
    // folder, whose `paths` may not apply.
    const tsconfig = join(dirname(file), 'tsconfig.json')
    const { TSX_TSCONFIG_PATH = tsconfig } = process.env
    if (existsSync(tsconfig)) Object.assign(process.env, { TSX_TSCONFIG_PATH })
    createRequire(file)('tsx/cjs/api').register()
    const { register } = await importPath<{ register(): void }>(compiler.path)
    register()
  }
  return await importPath(file)
}

/**
 * Hides import() from bundlers, which would turn it into require() or into a lookup among the
 * bundled files.
 */
function importPath<Module = Exports>(path: string): Promise<Module> {
  return new Function('url', 'return import(url)')(pathToFileURL(path).href)
}
