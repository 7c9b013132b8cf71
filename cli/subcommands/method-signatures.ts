// Writes a method with its arguments, for `lyre services`.

import { type Field, type NumberField, readArguments } from '../../protocol/descriptions/fields.ts'

/** Such as `dim(Level: integer 0..100 %, [boolean])`. Only the name if the schema is unusable. */
export function signatureOf(method: string, schema: unknown): string {
  const texts = readArguments(schema)?.map((field) => labelled(field.title, field))
  return texts === undefined ? method : `${method}(${texts.join(', ')})`
}

function labelled(label: string | undefined, field: Field): string {
  const words = [label && `${label}:`, typeOf(field), field.unit, field.isNullable && '| null']
  const text = words.filter(Boolean).join(' ')
  return field.isOptional ? `[${text}]` : text
}

function typeOf(field: Field): string {
  switch (field.kind) {
    case 'number':
      return [field.isInteger ? 'integer' : 'number', ...limitsOf(field)].join(' ')
    case 'choice':
      return field.choices.map(({ value }) => JSON.stringify(value)).join(' | ')
    case 'object':
      return `{ ${field.properties.map(({ name, field }) => labelled(name, field)).join(', ')} }`
    case 'other':
      return 'JSON'
    default:
      return field.kind
  }
}

function limitsOf({ min, max, excludesMin, excludesMax }: NumberField): string[] {
  const limits: string[] = []
  if (min !== undefined) limits.push(`${excludesMin ? '>' : '>='}${min}`)
  if (max !== undefined) limits.push(`${excludesMax ? '<' : '<='}${max}`)
  return limits.length === 2 && !excludesMin && !excludesMax ? [`${min}..${max}`] : limits
}
