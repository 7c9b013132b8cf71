// The variables whose values are hidden in the output of a program, before that leaves the machine.

import { type Settings, TOKEN_VARIABLE, type Variable } from '../../project/installed-settings.ts'

/** The secrets of the project file, and the tokens of the dashboards. */
export function secretsOf({ secrets = [], programs }: Settings): Variable[] {
  const tokens = programs.flatMap(({ token }): Variable[] =>
    token ? [[TOKEN_VARIABLE, token]] : [],
  )
  return [...secrets, ...tokens]
}
