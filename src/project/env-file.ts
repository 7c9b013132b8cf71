// The one reader of `.env` files. That of Node.js differs between its versions.

import { readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'dotenv'
import type { Environment } from '../node/flag-options.ts'
import { encodingOf } from './encoding.ts'
import type { Project } from './model.ts'

/** One variable. Its messages never quote the value. */
export interface EnvValue {
  readonly value: string
  /** Why no program may get it. */
  readonly refusal?: string | undefined
  /** Why it may not be what its author meant. */
  readonly warning?: string | undefined
}

export function readEnvFile({ root }: Project, name: string): Environment {
  const values = readEnvValues(join(root, name))
  return Object.fromEntries(Array.from(values, ([key, { value }]) => [key, value]))
}

export function readEnvValues(path: string): Map<string, EnvValue> {
  // Python users often call their virtual environment .env.
  if (!statSync(path, { throwIfNoEntry: false })?.isFile()) return new Map()
  const bytes = readFileSync(path)
  const text = new TextDecoder(encodingOf(bytes)).decode(bytes)
  const lines = text.split(/\r\n?|\n/)
  const names = lines.map((line) => Object.keys(parse(line))[0])

  const values = new Map<string, EnvValue>()
  for (const [name, value] of Object.entries(parse(text))) {
    const index = names.lastIndexOf(name)
    values.set(
      name,
      review(value, lines[index] ?? '', `${path}:${index + 1}: the value of ${name}`),
    )
  }
  return values
}

function review(value: string, line: string, subject: string): EnvValue {
  if (value.includes('\uFFFD') || value.includes('\0'))
    return { value, refusal: `${subject} cannot be decoded: save the file as UTF-8` }
  if (line.replace(/^[^=]*=\s*/, '').startsWith(`${value}#`))
    return {
      value,
      warning: `${subject} is cut at #: if the rest belongs to it, put it in single quotes`,
    }
  if (value.includes('\\"') && !line.includes(`'${value}'`))
    return {
      value,
      warning: `${subject} keeps the backslash of \\": put it in single quotes, in which " needs none`,
    }
  return { value }
}
