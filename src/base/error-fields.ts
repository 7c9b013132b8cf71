// The fields of an error that have their own rules about secrets.
// Spec: log.md 5.13.

import { isObject } from '../../protocol/base/plain-data.ts'

/** A string in place of an inner error counts as its message. */
export function isMessageKey(key: string): boolean {
  return /^(message|stack|cause|error)$/.test(key)
}

/**
 * Database clients keep the values of a statement in `sql` and `command.args`.
 * @returns undefined if the whole field is left out.
 */
export function withoutStatement(key: string, field: unknown): unknown {
  if (key === 'sql') return undefined
  if (key !== 'command' || !isObject(field) || !('args' in field)) return field
  const { args: _, ...rest } = field
  return rest
}
