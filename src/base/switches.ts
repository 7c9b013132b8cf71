// Reads switches. Programs pass them on from variables, and the string 'false' is truthy.

/** Whether the variable of a switch turns it on. Undefined if the text is no word for on or off. */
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
