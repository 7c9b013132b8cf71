// The file with the key of a sealed network. Many nodes of a user read it at the same time. CZMQ
// saves a pair of files: NAME has the public half, and NAME_secret has both.

import { UsageError } from '../../errors.ts'
import type { Folder, Host, Storage } from '../../host/host.ts'
import { refuseBorrowed } from './borrowed-keys.ts'
import { fieldsOf, looksLikeKey, refuseKey } from './key-text.ts'
import { formatPublic, NetworkKey, secretsOf, withoutFormer } from './network-key.ts'

type Machine = Pick<Host, 'storage' | 'clock'>

/** A file in its folder. */
interface FileLocation {
  readonly folder: Folder
  readonly name: string
}

const SECRET = '_secret'
/** How far file timestamps may lag, because they come from a coarse clock. */
const FILE_CLOCK_MS = 20

/** The file from which a key was read, if that is a regular file. */
const paths = new WeakMap<NetworkKey, string>()

/**
 * Reads a key file, and removes a former key from it whose time is over.
 * @returns undefined if the file is absent.
 * @throws UsageError if it cannot be read, or contains no key.
 */
export function readKeyFile(machine: Machine, path: string): NetworkKey | undefined {
  const found = read(machine.storage, path)
  if (found === undefined) return undefined
  const { key, writtenAt } = found
  if (writtenAt !== undefined) paths.set(key, path)
  // The file's modification time is a lower bound for the current time, even if the clock is behind
  // now.
  return asOfNow(machine, key, (writtenAt ?? 0) + FILE_CLOCK_MS)
}

/**
 * The key of an option, which is the text of a key file or its path.
 * @throws UsageError if there is no key. The message never contains it.
 */
export function findKey(machine: Machine, given: string): NetworkKey {
  if (/[\n\0]/.test(given) || looksLikeKey(given)) return NetworkKey.parse(given)
  const key = readKeyFile(machine, given)
  if (key !== undefined) return key
  throw new UsageError(
    `there is no network key in ${given}: create one with lyre secure, or get it from a member with lyre pair --join`,
  )
}

/**
 * The key without an expired former key.
 * @param earliest a lower bound for the current time.
 */
export function asOfNow(machine: Machine, key: NetworkKey, earliest = 0): NetworkKey {
  const [, former] = secretsOf(key)
  if (former === undefined || Math.max(machine.clock.wall(), earliest) < former.until) return key
  saveEnd(machine, key)
  const current = withoutFormer(key)
  const path = paths.get(key)
  if (path !== undefined) paths.set(current, path)
  return current
}

/** The regular file from which a key was read. */
export function pathOfKey(key: NetworkKey): string | undefined {
  return paths.get(key)
}

/**
 * Removes the former key from the file that `key` came from, so that a clock that goes back cannot
 * revive it.
 */
export function saveEnd({ storage }: Machine, key: NetworkKey): void {
  const path = paths.get(key)
  if (path === undefined) return
  try {
    // Leave the file alone if its key was replaced since it was read.
    if (read(storage, path)?.key.format() !== key.format()) return
    writeKeyFile(storage, path, withoutFormer(key))
  } catch (error) {
    // Services often have only read access to their key.
    if (!(error instanceof UsageError)) throw error
  }
}

/**
 * Saves a key. If the path belongs to a CZMQ file pair, both files are replaced, or C Zyre would
 * keep reading the old key.
 */
export function writeKeyFile(storage: Storage, path: string, key: NetworkKey): void {
  const { folder, name } = locationOf(storage, path)
  if (!(key instanceof NetworkKey)) throw new UsageError('key has to be a NetworkKey')
  refuseBorrowed(path)
  const base = name.endsWith(SECRET) ? name.slice(0, -SECRET.length) : name
  const isPair = isCertificate(folder, base + SECRET) && isCertificate(folder, base)
  const isPublic = isPair && !hasSecret(folder.read(base))
  const names = isPublic ? [base + SECRET] : isPair ? [base + SECRET, base] : [name]
  for (const each of names) folder.write(each, key.format(), { isSecret: true })
  if (isPublic) folder.write(base, formatPublic(key))
}

/**
 * Splits a path into its folder and file name.
 * @throws UsageError if it is not a valid path.
 */
export function locationOf(storage: Storage, path: string): FileLocation {
  if (typeof path !== 'string' || path === '')
    throw new UsageError('the path of the file has to be a string that is not empty')
  refuseKey('the name of the file', path)
  const cut = Math.max(path.lastIndexOf('/'), path.lastIndexOf('\\')) + 1
  return { folder: storage.folder(path.slice(0, cut) || '.'), name: path.slice(cut) }
}

function read(
  storage: Storage,
  path: string,
): { readonly key: NetworkKey; readonly writtenAt: number | undefined } | undefined {
  const { folder, name } = locationOf(storage, path)
  const own = folder.read(name)
  const partner = hasSecret(own) ? undefined : folder.read(name + SECRET)
  const text = partner ?? own
  if (text === undefined) return undefined
  const suffix = partner === undefined ? '' : SECRET
  const writtenAt = folder.writtenAt(name + suffix)
  try {
    return { key: NetworkKey.parse(text), writtenAt }
  } catch (error) {
    throw new UsageError(`${path}${suffix}: ${(error as Error).message}`)
  }
}

function hasSecret(text = ''): boolean {
  return fieldsOf(text).has('curve/secret-key')
}

/**
 * Whether a file contains a public key. False if it is unreadable, as with too long a name, so that
 * it is not replaced.
 */
function isCertificate(folder: Folder, name: string): boolean {
  try {
    return fieldsOf(folder.read(name) ?? '').has('curve/public-key')
  } catch {
    return false
  }
}
