// Chooses the control for a value or a setting.

import type { Field, NumberField } from '../../protocol/descriptions/fields.ts'
import type { ControlInput, NumberInput } from './controls.ts'

/** A finger cannot choose among more positions, so such a number is typed. */
export const SLIDER_STEPS_MAX = 1_024

export function inputOf(field: Field): ControlInput | undefined {
  switch (field.kind) {
    case 'boolean':
      return { kind: 'switch' }
    case 'choice':
      return { kind: 'choice', options: field.choices }
    case 'number':
      return numberInputOf(field)
    case 'string':
      return { kind: 'text' }
    case 'other':
      return field.options && { kind: 'checks', options: field.options }
    default:
      return undefined
  }
}

function numberInputOf(field: NumberField): NumberInput {
  const { min, max } = field
  const typed: NumberInput = { kind: 'number', min, max, step: field.step }
  if (min === undefined || max === undefined || min >= max) return typed

  // This power of ten gives 30 to 300 positions. A finer one avoids steps such as 1, 11 and 21.
  const coarse = Number(`1e${Math.floor(Math.log10((max - min) / 30))}`)
  const isAskew = !Number.isInteger(Number((min / coarse).toPrecision(14)))
  const isFiner = isAskew && (10 * (max - min)) / coarse <= SLIDER_STEPS_MAX
  const step = field.step ?? (isFiner ? coarse / 10 : coarse)
  if (!((max - min) / step <= SLIDER_STEPS_MAX)) return typed
  return {
    kind: 'slider',
    min: field.excludesMin ? Number((min + step).toPrecision(15)) : min,
    max: field.excludesMax ? Number((max - step).toPrecision(15)) : max,
    step,
    ...(field.step === undefined && { isContinuous: true }),
  }
}
