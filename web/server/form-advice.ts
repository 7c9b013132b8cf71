// Says why validators give no form or control, and what to do.

import type { Description } from '../../protocol/descriptions/descriptions.ts'
import { readField } from '../../protocol/descriptions/fields.ts'
import { inputOf } from '../shared/control-kinds.ts'
import { cut } from './view-models/value-readings.ts'

const NAMES_LENGTH_MAX = 200
const NO_SCHEMA =
  'the validator gives no JSON Schema, or one that is too large. Use zod 4.2 or later in place of zod/mini, and wrap Valibot in toStandardJsonSchema().'
const NO_CONTROL =
  'call needs a boolean, a number, a string, a choice or a list of options. In an object, put it on a property.'

export function adviceOn({ values, settings, methods }: Description): string[] {
  const named = methods.map(({ service, method, schema }) => ({
    key: `${service}.${method}`,
    schema,
  }))
  const unconverted = [...values, ...settings, ...named].filter(
    ({ schema }) => schema === undefined,
  )
  const unfit = values.filter(({ schema }) => {
    const field = readField(schema)
    return field.call !== undefined && inputOf(field) === undefined
  })
  return [...sentenceOn(unconverted, NO_SCHEMA), ...sentenceOn(unfit, NO_CONTROL)]
}

function sentenceOn(entries: readonly { readonly key: string }[], advice: string): string[] {
  const names = cut(entries.map(({ key }) => key).join(', '), NAMES_LENGTH_MAX)
  return entries.length === 0 ? [] : [`${names}: ${advice}`]
}
