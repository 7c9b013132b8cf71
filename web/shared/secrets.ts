// Secrets are the values whose schemas say `writeOnly` or `format: 'password'`.

import type { Field } from '../../protocol/descriptions/fields.ts'

/** Stands for a secret of any length. */
export const MASK = '••••'

/** Whether a field or one of its properties is a secret. */
export function hasSecret(field: Field | undefined): boolean {
  if (field?.isSecret) return true
  return field?.kind === 'object' && field.properties.some(({ field }) => field.isSecret)
}

/** The same field for a user who has asked to see its secrets. */
export function unmasked(field: Field): Field {
  if (field.kind !== 'object') return { ...field, isSecret: false }
  const properties = field.properties.map(({ name, field }) => ({
    name,
    field: { ...field, isSecret: false },
  }))
  return { ...field, isSecret: false, properties }
}
