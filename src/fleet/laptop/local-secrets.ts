// Reads the values that this computer has for the secrets of a project.

import type { Environment } from '../../node/options/flag-options.ts'
import { readEnvValues } from '../../project/env-file.ts'
import type { FoundSecret } from '../plan/secrets.ts'

/** The environment overrides the file. An empty value is none, as in a copy of `.env.example`. */
export function readLocalSecrets(
  envFile: string,
  variables: Environment,
): Map<string, FoundSecret> {
  const secrets = new Map<string, FoundSecret>()
  for (const [name, found] of readEnvValues(envFile))
    if (found.value) secrets.set(name, { ...found, source: envFile })
  for (const [name, value] of Object.entries(variables)) {
    const saved = secrets.get(name)
    const overrides = saved?.value === value ? undefined : saved?.source
    if (value) secrets.set(name, { value, source: 'the environment', overrides })
  }
  return secrets
}
