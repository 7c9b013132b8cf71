// The names that the parts of the bundler and the modules of a process share.

import { existsSync } from 'node:fs'
import { isBuiltin } from 'node:module'
import { isAbsolute } from 'node:path'

/** The name under which the bundle knows its `Loader`. */
export const LOADER = '__lyreLoader'
/** The bundle asks for this module to get the function behind import.meta.resolve(). */
export const META_RESOLVE = 'import.meta.resolve'
/** The bundle asks for this module to get the function that imports a JSON file from the disk. */
export const IMPORT_JSON = 'import of JSON'
/** Matches a path in a package such as `cron`, `croner`, `node-cron` or `node-schedule`. */
export const SCHEDULER = /node_modules[/\\](?:[@\w-]+[-/\\])?(?:cron|schedule)[\w-]*[/\\]/

/** Whether an input of esbuild is a file. The others begin with their namespace. */
export function isFile(path: string): boolean {
  return !/^\w{2,}:/.test(path)
}

/** Whether an input of esbuild is a file that is not part of a package. */
export function isOwn(path: string): boolean {
  return isFile(path) && !path.includes('node_modules/')
}

export function isScheduler(path: string): boolean {
  return SCHEDULER.test(path)
}

/** `fs` and `node:fs` are one module. */
export function nameOf(name: string): string {
  return isBuiltin(name) ? name.replace(/^(node:)?/, 'node:') : name
}

/** Whether a module specifier is a path. */
export function isPath(name: string): boolean {
  return name.startsWith('.') || isAbsolute(name)
}

/** The file of an absolute path that may end with the query of its import. */
export function withoutQuery(path: string): string {
  const bare = path.replace(/[?#][^\\/]*$/, '')
  return bare === path || existsSync(path) ? path : bare
}

/** Whether a file has a TypeScript extension. */
export function isTypeScript(path: string): boolean {
  return /\.[cm]?tsx?$/.test(path)
}

/** A value as a JavaScript literal. */
export function quote(value: unknown): string {
  return JSON.stringify(value)
}
