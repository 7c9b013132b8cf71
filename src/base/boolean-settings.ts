// Parses boolean settings. Programs pass them on from environment variables, and the string 'false'
// is truthy.

/** Parses a string such as `1`, `no` or `on`. Undefined if it means neither on nor off. */
export function readSwitch(text: string): boolean | undefined {
  if (/^(1|true|yes|on)$/i.test(text)) return true
  return /^(0|false|no|off)$/i.test(text) ? false : undefined
}

/**
 * Converts any value to a boolean, and parses strings such as `off`. It never throws, because
 * released functions accept any value.
 */
export function isOn(value: unknown): boolean {
  return typeof value === 'string' ? readSwitch(unquoted(value)) === true : Boolean(value)
}

/**
 * Strips surrounding spaces and one pair of quotes, which Docker env files and cmd.exe's `set`
 * leave in a variable's value.
 */
export function unquoted(given: string): string {
  const text = given.trim()
  return /^("[^"]*"|'[^']*')$/.test(text) ? text.slice(1, -1) : text
}
