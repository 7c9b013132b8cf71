// Finds an error in the output of a program, also if a logger has coloured it or put it into JSON.

import { stripVTControlCharacters } from 'node:util'

/** Captures the name, the first line of the message, and the frames. */
const ERROR =
  /\b(\w*(?:Error|Exception))(?: \[(\w+)\])?: (.*)(?:\n(?!\s+at ).*){0,40}((?:\n\s+at .*)+)/
const CODE = /\bcode"?: ?['"]([\w-]+)|: (E[A-Z]+): /

/** A later error in the same output counts as the cause. */
export function errorIn(output: string): Error | undefined {
  if (!output.includes('  at ')) return undefined
  const plain = stripVTControlCharacters(output).replaceAll('\\n', '\n')
  const found = ERROR.exec(plain)
  if (found === null) return undefined

  const [whole, type, detail, message, frames = ''] = found
  const [, field, prefix] = CODE.exec(plain) ?? []
  return Object.assign(new Error(message), {
    name: type === 'DOMException' ? detail : type,
    code: field ?? prefix,
    stack: frames.replaceAll(/(:\d+:\d+\)?)[ "].*/g, '$1'),
    cause: errorIn(plain.slice(found.index + whole.length)),
  })
}
