// Finds the entries of a shared folder that its user hardly means to hand out.

import { andMore } from '../../../protocol/base/short-lists.ts'
import { parentOf } from '../../../protocol/files/file-names.ts'
import { isEnvFile } from '../../../protocol/updates/project-files.ts'
import { UsageError } from '../kit.ts'
import type { Reading } from './source-reader.ts'
import type { SourceEntry } from './source-tree.ts'

const NAMED_MAX = 20

/** A folder has secrets, and its user has neither excluded nor allowed them. */
export class SecretsError extends UsageError {}

/**
 * A path that the user has named is meant, so only the entries in folders count.
 * @throws SecretsError if there is a `.env`, a `.git`, an `.npmrc` or a private key.
 */
export function refuseSecrets({ entries, keys }: Pick<Reading, 'entries' | 'keys'>): void {
  const named = new Set(entries.filter(({ name }) => parentOf(name) === '').map(({ path }) => path))
  const secrets = entries
    .filter((entry) => !named.has(entry.path) && (hasSecretName(entry) || keys.has(entry.name)))
    .map(({ name }) => (keys.has(name) ? `${name} (a private key)` : name))
    .sort()
  if (secrets.length === 0) return

  const names = secrets.slice(0, NAMED_MAX).join(', ') + andMore(secrets.length - NAMED_MAX)
  throw new SecretsError(
    `this would hand out secrets: ${names}. Send them anyway with allowSecrets (--allow-secrets), or leave them out with exclude (--exclude), which makes fetch --delete remove the copies that were shared before`,
  )
}

/** An entry that is left out does no harm, and Python users call a folder `.env`. */
function hasSecretName({ name, kind }: SourceEntry): boolean {
  if (kind === 'other') return false
  if (name.endsWith('/.git')) return true
  return kind !== 'folder' && (name.endsWith('/.npmrc') || isEnvFile(name))
}
