// Finds out where the build of a TypeScript project puts its files.

import { readFileSync, statSync } from 'node:fs'
import { join, posix, relative, sep } from 'node:path'
import ignore from 'ignore'
import { parse } from 'jsonc-parser'
import { decodeLeniently } from '../base/text-encoding.ts'
import { findPackage } from './linked-packages.ts'
import { listFiles } from './own-files.ts'
import { readPackageJson } from './package-json.ts'

const NAMED_CONFIG = /\b(?:tsc|nest build)\b[^&|;]*? (?:-p|-b|--project|--build|--path) +([\w./-]+)/
const TSC_FLAGS = /\btsc\b([^&|;]*)/
const FOLDER_FLAG = /--(outDir|rootDir) +["']?([^\s"']+)/g
const CONFIG_DIR = /^\$\{configDir\}/
const TYPESCRIPT = /(?<!\.d)\.([cm]?ts|tsx)$/
const JAVASCRIPT = /\.([cm]?js|jsx)$/

/** Paths and patterns are relative to the project's root. */
export interface CompilerOptions {
  /** The folder of the configuration. */
  readonly configDir: string
  readonly outDir?: string
  readonly rootDir?: string
  readonly noEmit?: boolean
  readonly composite?: boolean
  readonly allowJs?: boolean
  readonly files?: readonly string[]
  readonly include?: readonly string[]
  readonly exclude?: readonly string[]
}

/**
 * Reads the configuration that the command `build` uses, and the folders of its flags.
 * @returns undefined if there is none.
 */
export function readCompilerOptions(root: string, build: string): CompilerOptions | undefined {
  const usual = /\bnest build\b/.test(build) ? 'tsconfig.build.json' : 'tsconfig.json'
  const path = NAMED_CONFIG.exec(build)?.[1] ?? usual
  const file = findConfig(root, path) ?? findConfig(root, 'tsconfig.json')
  if (file === undefined) return undefined

  const configDir = posix.dirname(file)
  const flags = Array.from(
    (TSC_FLAGS.exec(build)?.[1] ?? '').matchAll(FOLDER_FLAG),
    ([, name, folder = '']) => [name, pathFrom('.', folder)],
  )
  return { configDir, ...readConfig(root, file, configDir), ...Object.fromEntries(flags) }
}

/** The sources that the configuration selects. tsc also compiles what they import. */
export function listInputs(root: string, options: CompilerOptions): string[] {
  const { configDir, outDir, allowJs, files, include = files ? [] : [configDir] } = options
  const { exclude = outDir === undefined || outDir === '.' ? [] : [outDir] } = options
  const matcherOf = (patterns: readonly string[]): ((file: string) => boolean) => {
    const rules = ignore().add(patterns.map((pattern) => (pattern === '.' ? '*' : `/${pattern}`)))
    return (file) => ignore.isPathValid(file) && rules.ignores(file)
  }
  const isIncluded = matcherOf(include)
  const isExcluded = matcherOf(exclude)

  return listFiles(root, [])
    .map((path) => relativePath(root, path))
    .filter((file) => TYPESCRIPT.test(file) || (allowJs && JAVASCRIPT.test(file)))
    .filter((file) => files?.includes(file) || (isIncluded(file) && !isExcluded(file)))
}

/**
 * The folder whose content tsc repeats in `outDir`.
 * @returns undefined if that is the folder which all compiled files share.
 */
export function rootDirOf(root: string, options: CompilerOptions): string | undefined {
  const { rootDir, composite, configDir } = options
  const compiler = findPackage(root, 'typescript')
  const major = Number.parseInt((compiler && readPackageJson(compiler)?.version) ?? '', 10)
  // From version 6 on, TypeScript treats each project like a composite one in this.
  return rootDir ?? (composite || major >= 6 ? configDir : undefined)
}

function findConfig(root: string, path: string): string | undefined {
  const isFile = (name: string): boolean | undefined =>
    statSync(join(root, name), { throwIfNoEntry: false })?.isFile()
  return [path, `${path}.json`, posix.join(path, 'tsconfig.json')].find(isFile)
}

/** @param visited ends a cycle of `extends`. */
function readConfig(
  root: string,
  file: string,
  configDir: string,
  visited: readonly string[] = [],
): Partial<CompilerOptions> {
  if (visited.includes(file)) return {}
  const config = Object(parse(decodeLeniently(readFileSync(join(root, file)))))
  const folder = posix.dirname(file)

  const inherited = [config.extends ?? []]
    .flat()
    .flatMap((name) => findBase(root, folder, String(name)) ?? [])
    .map((base) => readConfig(root, base, configDir, [...visited, file]))

  const fromRoot = (path: string): string =>
    CONFIG_DIR.test(path)
      ? pathFrom(configDir, path.replace(CONFIG_DIR, '.'))
      : pathFrom(folder, path)
  const { outDir, rootDir, noEmit, composite, allowJs } = Object(config.compilerOptions)
  const lists = ['files', 'include', 'exclude']
    .filter((key) => Array.isArray(config[key]))
    .map((key) => [key, config[key].map(String).map(fromRoot)])
  return {
    ...Object.assign({}, ...inherited),
    ...(typeof outDir === 'string' && { outDir: fromRoot(outDir) }),
    ...(typeof rootDir === 'string' && { rootDir: fromRoot(rootDir) }),
    ...(typeof noEmit === 'boolean' && { noEmit }),
    ...(typeof composite === 'boolean' && { composite }),
    ...(typeof allowJs === 'boolean' && { allowJs }),
    ...Object.fromEntries(lists),
  }
}

/** @param name a relative path, or a package with perhaps a path in it. */
function findBase(root: string, folder: string, name: string): string | undefined {
  if (name.startsWith('.')) return findConfig(root, pathFrom(folder, name))
  const [, title = '', inner = ''] = /^((?:@[^/]+\/)?[^/]+)(.*)/.exec(name) ?? []
  const found = title && findPackage(join(root, folder), title)
  return found ? findConfig(root, relativePath(root, found) + inner) : undefined
}

function pathFrom(folder: string, path: string): string {
  return posix.join(folder, path.replaceAll('\\', '/'), '.')
}

function relativePath(root: string, path: string): string {
  return relative(root, path).replaceAll(sep, '/')
}
