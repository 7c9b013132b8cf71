// The names that the parts of the bundler and the modules of a process share.

import { isBuiltin } from 'node:module'
import { isAbsolute } from 'node:path'

/** The name under which the bundle knows its `Loader`. */
export const LOADER = '__lyreLoader'
/** The bundle asks for this module to get the function behind import.meta.resolve(). */
export const META_RESOLVE = 'import.meta.resolve'
/** The bundle asks for this module to get the function that imports a JSON file from the disk. */
export const IMPORT_JSON = 'import of JSON'

/** `fs` and `node:fs` are one module. */
export function nameOf(name: string): string {
  return isBuiltin(name) ? name.replace(/^(node:)?/, 'node:') : name
}

/** Whether a module specifier is a path. */
export function isPath(name: string): boolean {
  return name.startsWith('.') || isAbsolute(name)
}

/** Whether a file has a TypeScript extension. */
export function isTypeScript(path: string): boolean {
  return /\.[cm]?tsx?$/.test(path)
}

/** A value as a JavaScript literal. */
export function quote(value: unknown): string {
  return JSON.stringify(value)
}
