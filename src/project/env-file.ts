// The one reader of `.env` files. That of Node.js differs between its versions.

import { readFileSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parse } from 'dotenv'
import { decodeLeniently, decoderFor, isGarbled, notUtf8 } from '../base/text-encoding.ts'
import type { Environment } from '../node/options/flag-options.ts'
import type { Project } from './model.ts'
import { readNamedPipe } from './named-pipe.ts'

const LINE_END = /\r\n?|\n/

/** What each pipe has given, by its path. */
const pipes = new Map<string, Buffer | undefined>()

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

/** A pipe is read only once, because its writer may serve only one reader, or ask each time. */
export function readEnvValues(path: string): Map<string, EnvValue> {
  const bytes = readBytes(path) ?? Buffer.alloc(0)
  const text = decodeLeniently(bytes)
  const lines = text.split(LINE_END)
  const names = lines.map((line) => Object.keys(parse(line))[0])
  const subjectOf = (name: string, index: number): string =>
    `${path}:${index + 1}: the value of ${name}`

  const values = new Map<string, EnvValue>()
  for (const [name, value] of Object.entries(parse(text))) {
    const index = names.lastIndexOf(name)
    values.set(name, review(value, lines[index] ?? '', subjectOf(name, index)))
  }

  for (const [index, line] of linesInOtherEncoding(bytes)) {
    for (const [name, value] of Object.entries(parse(line))) {
      const refusal = `${notUtf8(subjectOf(name, index))}, and write that line again`
      values.set(name, { value, refusal })
    }
  }
  return values
}

/** Says why a file of the project gives no values, or which ones cannot be decoded. */
export function unreadValueWarnings({ root }: Project, name: string): string[] {
  const path = join(root, name)
  if (readBytes(path) !== undefined)
    return [...readEnvValues(path).values()].flatMap(({ refusal }) => refusal ?? [])
  return [
    `${path} gives no values, because it is a pipe that no program has filled: start or unlock your password manager`,
  ]
}

/** @returns undefined for a pipe that has stayed empty. */
function readBytes(path: string): Buffer | undefined {
  const stats = statSync(path, { throwIfNoEntry: false })
  // Python users often call their virtual environment .env.
  if (!stats?.isFIFO()) return stats?.isFile() ? readFileSync(path) : Buffer.alloc(0)

  const key = resolve(path)
  if (!pipes.has(key)) pipes.set(key, readNamedPipe(path))
  return pipes.get(key)
}

/**
 * The parser skips such lines, which `>>` appends in PowerShell to UTF-8, or elsewhere to UTF-16.
 * @returns the index of each, and its text as far as that is ASCII.
 */
function linesInOtherEncoding(bytes: Buffer): [number, string][] {
  const isWide = decoderFor(bytes).encoding !== 'utf-8'
  // Before its `=`, a line has no zero byte in UTF-8, one in UTF-16, and three in UTF-32.
  const foreign = isWide ? /^[^=]*(?:[\w ]|\0\0)=/ : /^[^=]*\0=/
  const lines = bytes.toString('latin1').split('\n')
  return [...lines.entries()]
    .filter(([, line]) => foreign.test(line))
    .map(([index, line]) => [index, line.replace(/^\0*[\x80-\xff]+|\0/g, '')])
}

function review(value: string, line: string, subject: string): EnvValue {
  if (isGarbled(value)) return { value, refusal: notUtf8(subject) }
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
