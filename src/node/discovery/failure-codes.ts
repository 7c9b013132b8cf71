// Codes for errors of the operating system, so that diagnostics need not parse its messages.

import type { SendFailure } from './beacon-diagnostics.ts'

/** Why the operating system refused something. */
export type FailureCode = SendFailure['code']

const BY_SYSTEM_CODE: ReadonlyMap<unknown, FailureCode> = new Map([
  ['EMFILE', 'files-exhausted'],
  ['ENFILE', 'files-exhausted'],
  ['EPERM', 'not-permitted'],
  ['EACCES', 'access-denied'],
  ['EHOSTUNREACH', 'host-unreachable'],
  ['ENETUNREACH', 'network-unreachable'],
  ['ENETDOWN', 'interface-down'],
  ['EADDRNOTAVAIL', 'address-missing'],
  ['ENOBUFS', 'queue-full'],
  ['ECONNREFUSED', 'refused'],
])

/**
 * The code of an error, or of its message if nothing else was kept. Node.js does not give each
 * error a code, but all messages contain the name that the operating system uses, such as EPERM.
 */
export function failureCodeOf(error: unknown): FailureCode {
  const { code, cause } = Object(error)
  const known = BY_SYSTEM_CODE.get(code) ?? BY_SYSTEM_CODE.get(Object(cause).code)
  if (known !== undefined) return known
  const [name] = /\bE[A-Z]{3,}\b/.exec(error instanceof Error ? error.message : String(error)) ?? []
  return BY_SYSTEM_CODE.get(name) ?? 'other'
}
