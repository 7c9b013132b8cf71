// Finds TypeScript that the Node.js of a machine cannot run.

import { basename, join } from 'node:path'
import { type ImportedFile, importedFilesOf } from './imported-files.ts'
import type { Project } from './model.ts'

const TYPESCRIPT = /\.[cm]?tsx?$/
/** Enums and parameter properties need more than the removal of types. */
const NEEDS_COMPILER =
  /^(?:export )?(?:const )?enum \w+\s*\{|^[ \t]*constructor\s*\((?:[^()<{]*,)?\s*(?:public|private|protected|readonly) \w/m
const OWN_LOADER = /['"](?:tsx|ts-node|jiti|amaro|[@\w/-]+[/-]register)['"/]|\bregisterHooks\(/
const LOADER_FLAG =
  /(?:^|\s)(?:-r|--require|--import|--loader|--experimental-(?:loader|\w+-types))\b/
/** Earlier major versions never run TypeScript by default, and later ones always do. */
const FIRST_MINORS: ReadonlyMap<number, number> = new Map([
  [22, 18],
  [23, 6],
])
const ADVICE = 'compile it to JavaScript ("build" and "app" in a project file)'

/** A file of TypeScript that a program loads. */
export interface TypeScriptNeed {
  readonly file: string
  /** Why no version of Node.js runs it, and what to do. */
  readonly obstacle: string | undefined
}

/** What a machine reports of its Node.js. */
interface Runtime {
  readonly node?: string | undefined
}

/** @returns undefined if the program loads no TypeScript, or compiles it itself. */
export function typeScriptNeedOf(folder: string, main: string): TypeScriptNeed | undefined {
  const files = importedFilesOf(join(folder, main))
  if (files.some(({ code }) => OWN_LOADER.test(code))) return undefined

  const needs = files
    .filter(({ path }) => TYPESCRIPT.test(path))
    .map((file) => ({ file: basename(file.path), obstacle: obstacleOf(file) }))
  return needs.find(({ obstacle }) => obstacle !== undefined) ?? needs[0]
}

/**
 * Says why a machine cannot run a program, if that is certain.
 * @param variables those of the program. Later ones win.
 */
export function describeUnrunnable(
  need: TypeScriptNeed | undefined,
  runtime: Runtime | undefined,
  variables: Iterable<readonly [string, string]>,
): string | undefined {
  if (need === undefined) return undefined
  if (LOADER_FLAG.test(new Map(variables).get('NODE_OPTIONS') ?? '')) return undefined
  if (need.obstacle !== undefined) return `${need.file} ${need.obstacle}`
  if (runtime === undefined || !isTooOld(runtime)) return undefined
  return `${need.file} is TypeScript, for which the machine's Node.js is too old: ${ADVICE}, or update Node.js there to 22.18 or 24 and run lyre install`
}

/** Like describeUnrunnable(), for the first machine of a project that cannot run its programs. */
export function findUnrunnable(
  { app, programs, machines }: Project,
  runtimes: ReadonlyMap<string, Runtime | undefined>,
): string | undefined {
  for (const program of programs.filter(({ kind }) => kind === 'run')) {
    const need = typeScriptNeedOf(app, program.command[0] ?? '')
    for (const { name, env } of machines.filter((one) => one.programs.includes(program))) {
      const why = describeUnrunnable(need, runtimes.get(name), [...env, ...program.env])
      if (why !== undefined) return `${name} cannot run ${program.name}. ${why}`
    }
  }
  return undefined
}

function obstacleOf({ path, packageName, code }: ImportedFile): string | undefined {
  if (packageName !== undefined) {
    return `of the package ${packageName} lies in node_modules on a machine, where Node.js runs no TypeScript: let the package export compiled JavaScript, or bundle the program`
  }
  if (!path.endsWith('x') && !NEEDS_COMPILER.test(code)) return undefined
  return `has JSX, an enum or a parameter property, which Node.js does not run: ${ADVICE}`
}

function isTooOld({ node }: Runtime): boolean {
  if (typeof node !== 'string') return false
  const [major = 0, minor = 0] = node.split('.').map(Number)
  return major < 22 || minor < (FIRST_MINORS.get(major) ?? 0)
}
