// Reads the values that this computer has for the secrets of a project.

import { readFileSync, statSync } from 'node:fs'
import { parseEnv } from 'node:util'
import type { Environment } from '../../node/flag-options.ts'
import type { FoundSecret } from '../plan/secrets.ts'

/** The environment overrides the file. An empty value is none, as in a copy of `.env.example`. */
export function readLocalSecrets(
  envFile: string,
  variables: Environment,
): Map<string, FoundSecret> {
  // A virtual environment of Python is a folder with this name.
  const isFile = statSync(envFile, { throwIfNoEntry: false })?.isFile()
  const text = isFile ? readFileSync(envFile, 'utf8').replace(/^\uFEFF/, '') : ''
  const entriesOf = (values: Environment, source: string): [string, FoundSecret][] =>
    Object.entries(values).flatMap(([name, value]) => (value ? [[name, { value, source }]] : []))
  return new Map([
    ...entriesOf(parseEnv(text), envFile),
    ...entriesOf(variables, 'the environment'),
  ])
}
