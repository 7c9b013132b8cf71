// A list of options as a set of checkboxes.

import type { VNode } from 'preact'
import type { ControlOption, ControlValue } from '../../shared/controls.ts'
import { label, titleOf } from '../text-formatting.ts'

interface CheckboxesProps {
  readonly options: readonly ControlOption[]
  readonly chosen: readonly ControlValue[]
  readonly onChange: (chosen: readonly ControlValue[]) => void
}

export function Checkboxes({ options, chosen, onChange }: CheckboxesProps): VNode {
  // An item that is no option any more has no box with which to remove it.
  const known = chosen.filter((one) => options.some(({ value }) => value === one))
  // The other items stay as they are, because a list may be a sequence.
  const toggle = (value: ControlValue): void =>
    onChange(known.includes(value) ? known.filter((one) => one !== value) : [...known, value])
  return (
    <div class="checks">
      {options.map(({ value, title }, index) => (
        <label key={index}>
          <input type="checkbox" checked={chosen.includes(value)} onChange={() => toggle(value)} />
          {label(titleOf({ value, title }))}
        </label>
      ))}
    </div>
  )
}
