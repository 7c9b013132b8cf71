/**
 * The measure, the reader and the writer of JSON, and data on the command line, each beside
 * JSON.parse().
 */

import { isDeepStrictEqual } from 'node:util'
import { measureJson } from '../../protocol/base/json-size.ts'
import { UsageError } from '../../src/errors.ts'
import { parseData } from '../../src/json-lines/argument-parser.ts'
import { formatLine } from '../../src/json-lines/event-lines.ts'
import { parseJson, salvageFields } from '../../src/json-lines/json-reader.ts'
import { damage, drawData } from './json-texts.ts'
import { expect, type Target } from './trial.ts'

/** It is small, so that long content and base64 are read as bytes. */
const BYTES_MAX = 2_000

export const jsonTarget = targetOf('json', checkJson)
export const wordsTarget = targetOf('words', checkWord)

function targetOf(name: string, check: (text: string, isIntact: boolean) => void): Target {
  return {
    name,
    share: 2,
    stepsMax: 64,
    replay: (octets) => check(new TextDecoder().decode(octets), false),
    begin: (_, tally) => ({
      over: false,
      step(random) {
        const intact = JSON.stringify(drawData(random))
        // Damage can cut a surrogate pair, which UTF-8 cannot carry.
        const text = Buffer.from(damage(random, intact, 2)).toString()
        tally.inputs++
        tally.note?.(text)
        check(text, text === intact)
      },
      end() {},
    }),
  }
}

function checkJson(text: string, isIntact: boolean): void {
  const bytes = Buffer.from(text)
  const size = measureJson(bytes)
  const right = attempt(() => JSON.parse(text))
  const read = attempt(() => parseJson(bytes, BYTES_MAX))
  salvageFields(bytes, ['id'])
  if (right instanceof Error) {
    expect(read instanceof Error, 'what is no JSON is refused')
    return
  }
  if (isIntact) {
    const { values, depth } = sizeOf(right)
    expect(size.values === values && size.depth === depth, 'the measure is that of the data')
    expect(JSON.parse(formatLine({ text })).text === text, 'a line is read as it was written')
  }
  if (!(read instanceof Error)) expect(isSame(read, right), 'JSON is read as it is')
  else {
    expect(read instanceof UsageError, 'JSON is no syntax error')
    expect(!isIntact || !read.message.includes('would become'), 'each double passes')
  }
}

function checkWord(word: string): void {
  const right = attempt(() => JSON.parse(word.trim()))
  const read = attempt(() => parseData(word, Number.MAX_SAFE_INTEGER))
  if (read instanceof Error) {
    expect(read instanceof UsageError, 'a word is refused with a reason')
  } else if (right instanceof Error) {
    expect(read.value === word, 'what is no JSON stays as it was typed')
    expect(!word.startsWith('{') || read.warning !== undefined, 'a damaged object gets a warning')
  } else {
    const expected = read.warning === undefined ? right : word.trim()
    expect(isDeepStrictEqual(read.value, expected), 'JSON is data, or keeps its digits as a text')
  }
}

/** The result, or the refusal. Any other error is a failure. */
function attempt<Result>(read: () => Result): Result | Error {
  try {
    return read()
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof UsageError) return error
    throw error
  }
}

/**
 * As in JsonSize: an empty array or object counts as if it had one item, and an object counts three
 * more.
 */
function sizeOf(data: unknown): { values: number; depth: number } {
  if (typeof data !== 'object' || data === null) return { values: 0, depth: 0 }
  const sizes = Object.values(data).map(sizeOf)
  const own = Math.max(1, sizes.length) + (Array.isArray(data) ? 0 : 3)
  return {
    values: sizes.reduce((sum, { values }) => sum + values, own),
    depth: 1 + Math.max(0, ...sizes.map(({ depth }) => depth)),
  }
}

/** Whether it is the same data, except that bytes may stand for a text or for base64. */
function isSame(read: unknown, right: unknown): boolean {
  if (read instanceof Uint8Array) {
    const { base64 } = right as { base64: string }
    return (typeof right === 'string' ? Buffer.from(right) : Buffer.from(base64, 'base64')).equals(
      read,
    )
  }
  if (typeof read !== 'object' || read === null) return Object.is(read, right)
  const items = Object.entries(read)
  const others = Object.entries(right as object)
  return (
    items.length === others.length &&
    items.every(
      ([key, item], index) => key === others[index]?.[0] && isSame(item, others[index][1]),
    )
  )
}
