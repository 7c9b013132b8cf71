// The kinds of values in the project file: names, paths, commands, variables and rights.

import { posix } from 'node:path'
import { parseEndpoint as splitEndpoint } from '../../protocol/base/endpoints.ts'
import { KEY_ONLY, RIGHTS } from '../../protocol/devices/rights.ts'
import { suggestName } from '../base/nearest-name.ts'
import { UsageError } from '../errors.ts'
import { checkRule, checkWrites } from '../node/devices/list-editor.ts'
import { parseEndpoint } from '../node/options/flag-options.ts'
import { looksLikeKey } from '../node/security/key-text.ts'
import type { Grants, Variables } from './model.ts'
import {
  PLAIN_NAME,
  PLAIN_NAME_RULE,
  parseLine,
  RESERVED_VARIABLES,
  splitWords,
} from './setting-parsers.ts'
import { list, map, matching, object, parsed, type Shape, string } from './shapes.ts'

/** The subcommands that can keep running without a person. */
export const PROGRAM_COMMANDS: readonly string[] =
  'web pipe mqtt log leader feed map share fetch set values watch status trace bench'.split(' ')

/** A line of text that is not empty. */
export const line: Shape<string> = parsed(string, checkLine, { minLength: 1 })

export const plainName: Shape<string> = matching(PLAIN_NAME, `a name has ${PLAIN_NAME_RULE}`)

/** A normalized path inside a folder, which may be that folder itself. */
export const folder: Shape<string> = parsed(line, normalizePath)

/** A normalized path below a folder. */
export const path: Shape<string> = parsed(line, parseInnerPath)

export const fileCommand: Shape<readonly string[]> = parsed(line, (text) => {
  const [file = '', ...args] = splitWords(text)
  if (file === 'node') throw new UsageError('leave out node, and begin with the file')
  if (/^(python3?|sh|bash)$|\.(py|sh)$/.test(file)) {
    throw new UsageError(
      'it has to be a file for Node.js. For other languages, write "lyre": "pipe -- COMMAND"',
    )
  }
  return [parseInnerPath(file), ...args]
})

export const lyreCommand: Shape<readonly string[]> = parsed(line, (text) => {
  const [name = '', ...args] = splitWords(text)
  if (PROGRAM_COMMANDS.includes(name)) return [name, ...args]
  const advice = ['lyre', 'npx'].includes(name)
    ? 'begin with the word after lyre'
    : suggestName(name, PROGRAM_COMMANDS, 'command')
  throw new UsageError(`${name} is no command of Lyre that can run as a program; ${advice}`)
})

export const endpoint: Shape<string> = parsed(line, (text) => {
  if (splitEndpoint(parseEndpoint(text)) !== undefined) return text
  throw new UsageError('it has to be HOST:PORT, such as pi-1.local:5671')
})

export const variableName: Shape<string> = parsed(
  matching(/^[A-Za-z_]\w*$/, 'the name of a variable has only letters, digits and _'),
  (name) => {
    if (![...RESERVED_VARIABLES, 'LYRE_DEFAULT_NAME'].includes(name)) return name
    throw new UsageError(`Lyre sets ${name} itself`)
  },
)

export const variables: Shape<Variables> = map(variableName, parsed(string, parseLine))

const PATTERNS = RIGHTS.map((right) => {
  const pattern = parsed(line, (text) => {
    // This role can have each right, so only the pattern is checked here.
    const rule = checkRule(KEY_ONLY, right, text)
    checkWrites([rule])
    return rule.pattern
  })
  return [right, list(pattern)] as const
})

export const grants: Shape<Grants> = parsed(
  object(Object.fromEntries(PATTERNS), { noun: 'right' }),
  (patterns) => new Map(Object.entries(patterns)) as Grants,
)

function checkLine(text: string): string {
  if (text.trim() === '') throw new UsageError('it must not be empty')
  if (looksLikeKey(text)) throw new UsageError('it looks like a key: keep keys out of this file')
  if (text !== text.trim()) throw new UsageError('remove the space at its beginning or end')
  return parseLine(text)
}

/** Colleagues share the file, so a backslash separates folders on each system. */
function normalizePath(text: string): string {
  const normal = posix.normalize(text.replaceAll('\\', '/'))
  if (/^(\/|~\/|[A-Za-z]:\/|\.\.(\/|$))/.test(normal)) {
    throw new UsageError(`${text} leaves its folder: write a relative path without ..`)
  }
  if (/[*?]/.test(normal)) throw new UsageError('it has to name a file or a folder, without * or ?')
  return normal
}

/** @throws UsageError unless the path lies below the folder that it is relative to. */
export function parseInnerPath(text: string): string {
  const normal = normalizePath(text)
  if (normal !== '.' && normal !== './') return normal
  throw new UsageError('it has to name something in the folder, and not the folder itself')
}
