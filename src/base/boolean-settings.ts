// Parses boolean settings. Programs pass them on from environment variables, and the string 'false' is truthy.

/** Parses a string such as `1`, `no` or `on`. Undefined if it means neither on nor off. */
export function readSwitch(text: string): boolean | undefined {
  if (/^(1|true|yes|on)$/i.test(text)) return true
  return /^(0|false|no|off)$/i.test(text) ? false : undefined
}

/** For a boolean option of a released function that accepts any value, and so must not throw. */
export function isOn(value: unknown): boolean {
  return typeof value === 'string' ? readSwitch(unquoted(value)) === true : Boolean(value)
}

/** Without the spaces and one pair of quotes around it. Env files of Docker and `set` of cmd.exe pass both on. */
export function unquoted(given: string): string {
  const text = given.trim()
  return /^("[^"]*"|'[^']*')$/.test(text) ? text.slice(1, -1) : text
}
