// The command line reads 1234 as a number and off as a string, whatever the program expects.

/** How to write the type that a validator's message asks for. */
export function hintsOfType(reason: string): string[] {
  if (
    /(expected|must be a) string\W+(but )?(received|was) (a )?(number|boolean|-?\d)/i.test(reason)
  ) {
    return [`a string that looks like JSON needs double quotes: '"1234"', or \\"1234\\" in cmd.exe`]
  }
  return /(expected|must be) boolean/i.test(reason) ? ['a boolean is true or false'] : []
}
