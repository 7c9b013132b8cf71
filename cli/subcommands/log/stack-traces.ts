// Takes the stack traces out of a record, so that they can be shown whole, in lines below it.

import { sanitize } from '../../../src/base/wording.ts'
import type { LogFields, LogLineRecord } from '../../../src/index.ts'

/** Matches a stack frame of JavaScript, Java or Python. */
const FRAME = /\n[ \t]+(at |File ")/
const INDENT = '    '

/**
 * @returns the record without its stack traces, and the traces as lines. A trace from a field is
 *   prefixed with that field's path.
 */
export function splitStacks(record: LogLineRecord): {
  readonly record: LogLineRecord
  readonly stacks: readonly string[]
} {
  const stacks: string[] = []
  const add = (lines: readonly string[]) => {
    for (const line of lines) stacks.push(INDENT + sanitize(line, line.length))
  }

  const strip = (value: unknown, path: readonly string[]): unknown => {
    const isStackKey = path.at(-1) === 'stack'
    if (typeof value === 'string' && (FRAME.test(value) || (isStackKey && value.includes('\n')))) {
      const owner = isStackKey && path.length > 1 ? path.slice(0, -1) : path
      add(`${owner.join('.')}: ${value.trimEnd()}`.split('\n'))
      return undefined
    }

    if (typeof value !== 'object' || value === null) return value
    const entries = Object.entries(value)
      .map(([key, each]) => [key, strip(each, [...path, key])] as const)
      .filter(([, each]) => each !== undefined)
    return Array.isArray(value) ? entries.map(([, each]) => each) : Object.fromEntries(entries)
  }

  const [text = '', ...below] = FRAME.test(record.text) ? record.text.split('\n') : [record.text]
  add(below)
  const fields = strip(record.fields ?? {}, []) as LogFields
  return { record: { ...record, text, fields }, stacks }
}
