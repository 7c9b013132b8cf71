// Reads which control a value has: from its validator, or from its hint for Home Assistant.

import { WireError } from '../../../protocol/base/errors.ts'
import type { Field } from '../../../protocol/descriptions/fields.ts'
import { rangeOf, readHint } from '../../../protocol/mqtt/home-assistant-hints.ts'
import { inputOf, SLIDER_STEPS_MAX } from '../../shared/control-kinds.ts'
import type { ControlInput } from '../../shared/controls.ts'

const CALL_LENGTH_MAX = 511

/** What a node says about a control. */
export interface DeclaredControl {
  /** `SERVICE.METHOD`. */
  readonly call: string
  readonly title: string | undefined
  readonly description?: string | undefined
  readonly unit: string | undefined
  readonly input: ControlInput
  readonly isSecret?: boolean | undefined
}

export function controlOfField(field: Field | undefined): DeclaredControl | undefined {
  if (field?.call === undefined) return undefined
  const input = inputOf(field)
  const { call, title, description, unit, isSecret } = field
  return input && { call, title, description, unit, input, isSecret }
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
