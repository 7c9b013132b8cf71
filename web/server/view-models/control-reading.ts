// Reads which control a value has: from its validator, or from its hint for Home Assistant.

import { WireError } from '../../../protocol/base/errors.ts'
import type { Field, NumberField } from '../../../protocol/descriptions/fields.ts'
import { rangeOf, readHint } from '../../../protocol/mqtt/home-assistant-hints.ts'
import type { ControlInput, NumberInput } from '../../shared/controls.ts'

/** A finger cannot choose among more positions, so such a number is typed. */
const SLIDER_STEPS_MAX = 1_024
const CALL_LENGTH_MAX = 511

/** What a node says about a control. */
export interface DeclaredControl {
  /** `SERVICE.METHOD`. */
  readonly call: string
  readonly title: string | undefined
  readonly description?: string | undefined
  readonly unit: string | undefined
  readonly input: ControlInput
}

export function controlOfField(field: Field | undefined): DeclaredControl | undefined {
  if (field?.call === undefined) return undefined
  const input = inputOf(field)
  const { call, title, description, unit } = field
  return input && { call, title, description, unit, input }
}

/** An invalid hint gives no control, as in Home Assistant. */
export function controlOfHint(hint: unknown): DeclaredControl | undefined {
  try {
    const { platform, call, options } = readHint(hint, undefined)
    if (call === undefined || call.length > CALL_LENGTH_MAX) return undefined
    const { name, unit_of_measurement: unit, step = 1, mode } = options
    const notes = { call, title: name as string | undefined, unit: unit as string | undefined }
    if (platform === 'switch' || platform === 'button')
      return { ...notes, input: { kind: platform } }
    if (platform !== 'number') return undefined

    const [min, max] = rangeOf(options)
    const fits = mode !== 'box' && (max - min) / Number(step) <= SLIDER_STEPS_MAX
    const kind = fits || mode === 'slider' ? 'slider' : 'number'
    return { ...notes, input: { kind, min, max, step: Number(step) } }
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}

function inputOf(field: Field): ControlInput | undefined {
  switch (field.kind) {
    case 'boolean':
      return { kind: 'switch' }
    case 'choice':
      return { kind: 'choice', options: field.choices }
    case 'number':
      return numberInputOf(field)
    case 'string':
      return { kind: 'text' }
    default:
      return undefined
  }
}

function numberInputOf(field: NumberField): NumberInput {
  const { min, max } = field
  const typed: NumberInput = { kind: 'number', min, max, step: field.step }
  if (min === undefined || max === undefined || min >= max) return typed

  // This power of ten gives 30 to 300 positions.
  const step = field.step ?? Number(`1e${Math.floor(Math.log10((max - min) / 30))}`)
  if (!((max - min) / step <= SLIDER_STEPS_MAX)) return typed
  return {
    kind: 'slider',
    min: field.excludesMin ? Number((min + step).toPrecision(15)) : min,
    max: field.excludesMax ? Number((max - step).toPrecision(15)) : max,
    step,
  }
}
