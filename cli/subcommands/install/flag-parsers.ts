// Reads the values of --program, --main, --env and --renamed.

import { sep } from 'node:path'
import type { Rename } from '../../../src/fleet/plan/renames.ts'
import { UsageError } from '../../../src/index.ts'
import type { Program, Variable } from '../../../src/project/installed-settings.ts'
import {
  PLAIN_NAME,
  PLAIN_NAME_RULE,
  parseLine,
  RESERVED_VARIABLES,
  splitWords,
} from '../../../src/project/setting-parsers.ts'

/**
 * Parses --program: either `NAME=FILE ARGUMENTS`, or comma-separated names.
 * @throws UsageError
 */
export function parsePrograms(text: string): Program[] {
  const [, name, command] = /^([^=]*)=(.*)$/s.exec(text) ?? []
  const programs =
    name === undefined || command === undefined
      ? text.split(',').map((one) => ({ name: one.trim() }))
      : [{ name, command: parseCommand(command) }]
  if (programs.every((one) => PLAIN_NAME.test(one.name))) return programs
  throw new UsageError(`The name of a program has ${PLAIN_NAME_RULE}.`)
}

/**
 * Reads a file and its arguments. Quotes keep spaces in a word, and nothing else is special.
 * @throws UsageError
 */
export function parseCommand(text: string): string[] {
  const [file, ...args] = splitWords(parseLine(text))
  if (file) return [file.replaceAll(sep, '/').replace(/^\.\//, ''), ...args]
  throw new UsageError('It has to be a file of the application, and may have arguments.')
}

/** @throws UsageError */
export function parseVariable(text: string): Variable {
  const [, name, value = ''] = /^([A-Za-z_]\w*)=(.*)$/.exec(parseLine(text)) ?? []
  if (name === undefined) throw new UsageError('It has to be NAME=VALUE, or NAME= to remove one.')
  if (RESERVED_VARIABLES.includes(name)) throw new UsageError(`lyre install sets ${name} itself.`)
  return [name, value]
}

/** @throws UsageError */
export function parseRename(text: string): Rename {
  const [, from = '', to = ''] = /^(.*?)=(.*)$/.exec(text) ?? []
  if (PLAIN_NAME.test(from) && PLAIN_NAME.test(to)) return { from, to }
  throw new UsageError('It has to be OLD=NEW, with the two names of a program.')
}
