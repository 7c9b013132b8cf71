// Removes the escape sequences of terminals from data, such as the colours in the output of a child
// process. Single control characters stay, so the result is readable, but not yet safe for a
// terminal.

/** Colours and movements of the cursor. The end may have been cut off. */
const CONTROL = '(?:\\x1b\\[|\\x9b)[0-?]*(?:[ -/]*[@-~])?'
/**
 * String sequences: window titles and link targets. An unterminated one is left to SHORT, so that
 * it does not swallow the rest.
 */
const STRING = '\\x1b[\\]PX^_][^\\x07\\x1b\\x9c\\n]*(?:\\x07|\\x1b\\\\|\\x9c)'
const SHORT = '\\x1b[!-/]*[0-~]'
const SEQUENCE = new RegExp(`${CONTROL}|${STRING}|${SHORT}`, 'g')

/** A copy of JSON data, without escape sequences in its strings and keys. */
export function uncoloured<Value>(value: Value): Value {
  if (typeof value === 'string') return value.replace(SEQUENCE, '') as Value
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(uncoloured) as Value
  return Object.fromEntries(Object.entries(value).map(uncoloured)) as Value
}
