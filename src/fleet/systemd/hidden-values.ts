// Hides the values of variables in the output of a program, before that leaves the machine.

import { type Settings, TOKEN_VARIABLE, type Variable } from '../../project/installed-settings.ts'

/** Shorter values, such as 1 or true, are no secrets, and would garble a message. */
const SECRET_LENGTH_MIN = 6

/** The secrets of the project file, and the tokens of the dashboards. */
export function secretsOf({ secrets = [], programs }: Settings): Variable[] {
  const tokens = programs.flatMap(({ token }): Variable[] =>
    token ? [[TOKEN_VARIABLE, token]] : [],
  )
  return [...secrets, ...tokens]
}

/** Replaces each value with `$NAME`. It goes line by line, because the journal splits a PEM key. */
export function hideValues(output: string, variables: readonly Variable[]): string {
  return variables
    .flatMap(([name, value]) => value.split('\n').map((line) => ({ name, line: line.trim() })))
    .filter(({ line }) => line.length >= SECRET_LENGTH_MIN)
    .sort((one, other) => other.line.length - one.line.length)
    .reduce((text, { name, line }) => text.replaceAll(line, () => `$${name}`), output)
}
