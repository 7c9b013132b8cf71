// Code that is not strict creates a global when it assigns to a variable that it has not declared.

import { Script } from 'node:vm'
import type * as Esbuild from 'esbuild'

/** A name before `=`, or in the head of a loop, as esbuild prints it. */
const ASSIGNED = /(?<![\w$.#])[A-Za-z_$][\w$]*(?= = )|(?<=\bfor \()[A-Za-z_$][\w$]*(?= (?:in|of) )/g
const PREFIX = '__lyreUndeclared_'

/**
 * Finds the variables that a script assigns but never declares. It uses esbuild's `define`, which
 * replaces only undeclared names.
 */
export async function findUndeclared(esbuild: typeof Esbuild, script: string): Promise<string[]> {
  const names = [...new Set(script.match(ASSIGNED))].filter(isVariable)
  const define = Object.fromEntries(names.map((name) => [name, PREFIX + name]))
  const { code } = await esbuild.transform(script, { define, logLevel: 'silent' })
  return [...new Set(code.match(ASSIGNED))]
    .filter((name) => name.startsWith(PREFIX))
    .map((name) => name.slice(PREFIX.length))
}

/** Filters out keywords, which ASSIGNED also matches in strings and as class members. */
function isVariable(name: string): boolean {
  try {
    return Boolean(new Script(`var ${name}`))
  } catch {
    return false
  }
}
