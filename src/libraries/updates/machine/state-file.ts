// Encodes and decodes state.json, which holds the update state of an install root.

import { readReasonParts } from '../../../../protocol/base/trial-failure.ts'
import { readAncestry } from '../../../../protocol/files/ancestry.ts'
import { groupOfOffer } from '../../../../protocol/files/files.ts'
import { readRelease } from '../../../../protocol/files/releases.ts'
import { readProofs, readSigned } from '../../../../protocol/files/signatures.ts'
import {
  type Pending,
  ROLLBACK,
  type UpdateState,
  type Version,
} from '../../../../protocol/updates/update-state.ts'
import { UsageError } from '../../kit.ts'

const FORMAT_VERSION = 1
const ID = /^(?:[\da-f]{16,64}|found)$/

/** Serializes the state for state.json. */
export function encodeState(state: UpdateState): string {
  return `${JSON.stringify({ version: FORMAT_VERSION, ...state }, undefined, 2)}\n`
}

/**
 * Parses the content of state.json.
 * @returns undefined if it is damaged.
 * @throws UsageError if a later version of Lyre wrote it.
 */
export function decodeState(text: string, path: string): UpdateState | undefined {
  let stored: UpdateState & { readonly version?: unknown }
  try {
    stored = { ...JSON.parse(text) }
  } catch {
    return undefined
  }

  const { version, key, name, from, current, previous, pending, offered, data, failed } = stored
  const { retired, carried, exclude } = stored
  const repair = stored.needsStart === true && { needsStart: stored.needsStart }
  const inheritance = stored.inherits === true && { inherits: stored.inherits }
  if (typeof version === 'number' && version > FORMAT_VERSION) {
    throw new UsageError(`a later version of Lyre has written ${path}: update Lyre`)
  }

  const isRight =
    version === FORMAT_VERSION &&
    [key, name, from].every(isText) &&
    groupOfOffer(key) !== undefined &&
    [current, previous, offered].every((one) => one === undefined || isVersion(one)) &&
    (pending === undefined || isPending(pending)) &&
    [data, retired, carried].every(isPathList) &&
    Array.isArray(failed) &&
    failed.every((one) => isVersion(one) && isText(one.reason)) &&
    failed.every(({ reasonParts }) => reasonParts === undefined || readReasonParts(reasonParts))

  return isRight
    ? {
        key,
        name,
        from,
        current,
        previous,
        pending,
        offered,
        data,
        retired,
        carried,
        failed,
        ...(Array.isArray(exclude) && { exclude: exclude.filter(isText) }),
        ...repair,
        ...inheritance,
        ...(stored.proofs && { proofs: readProofs(stored.proofs) }),
      }
    : undefined
}

function isPending(pending: Pending | null): boolean {
  if (pending?.kind !== 'trial' && pending?.kind !== ROLLBACK) return false
  const { version, attempts, leftOut, data, needs = [] } = pending
  return (
    isVersion(version) &&
    Number.isInteger(attempts) &&
    isPathList(data) &&
    Array.isArray(needs) &&
    needs.every((need) => need === 'trial' || need === 'check') &&
    Array.isArray(leftOut) &&
    leftOut.every(isText)
  )
}

function isVersion(version: Version | null): boolean {
  if (typeof version?.at !== 'number' || !isText(version.id) || !ID.test(version.id)) return false
  const { replaces, release, signed } = version
  return (
    (signed === undefined || readSigned(signed) !== undefined) &&
    (replaces === undefined || readAncestry(replaces) !== undefined) &&
    (release === undefined || readRelease(release) !== undefined)
  )
}

function isPathList(paths: unknown): boolean {
  return paths === undefined || (Array.isArray(paths) && paths.every(isDataPath))
}

function isDataPath(path: unknown): boolean {
  return typeof path === 'string' && !/(^|\/)\.{0,2}\/|(^|\/)\.{1,2}$|^$/.test(path)
}

function isText(value: unknown): boolean {
  return typeof value === 'string'
}
