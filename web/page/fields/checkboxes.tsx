// A list of options as a set of checkboxes.

import type { VNode } from 'preact'
import type { ControlOption, ControlValue } from '../../shared/controls.ts'
import { label } from '../text-formatting.ts'

interface CheckboxesProps {
  readonly options: readonly ControlOption[]
  readonly chosen: readonly unknown[]
  readonly onChange: (chosen: readonly ControlValue[]) => void
}

export function Checkboxes({ options, chosen, onChange }: CheckboxesProps): VNode {
  const values = options.map(({ value }) => value)
  const toggle = (toggled: ControlValue): void =>
    onChange(values.filter((value) => chosen.includes(value) !== (value === toggled)))
  return (
    <div class="checks">
      {options.map(({ value, title }, index) => (
        <label key={index}>
          <input type="checkbox" checked={chosen.includes(value)} onChange={() => toggle(value)} />
          {label(title)}
        </label>
      ))}
    </div>
  )
}
