// The inputs for one argument or setting, with their titles, limits and mistakes.

import type { VNode } from 'preact'
import type { ControlValue } from '../../shared/controls.ts'
import { MASK } from '../../shared/secrets.ts'
import { label, plain, titleOf } from '../text-formatting.ts'
import { Checkboxes } from './checkboxes.tsx'
import { choicesOf, type Filled, type Input, isCheckbox, rangeOf } from './field-texts.ts'
import { PASSWORD } from './show-secret.tsx'

interface CommonProps {
  /** Unique on the page. */
  readonly id: string
  /** The label of a field without a title. */
  readonly name: string
  /** False until the user submits the form, because half-typed input is no mistake. */
  readonly showsMistakes: boolean
  /** Whether the input takes line breaks even while its text has none. */
  readonly isMultiline?: boolean
  readonly onEdit: (name: string, text: string) => void
}

type InputProps = CommonProps & { readonly input: Input }

export function FieldInputs({
  filled,
  ...props
}: CommonProps & { readonly filled: Filled }): VNode {
  const { field, inputs } = filled
  if (field.kind === 'other' && field.options && !field.isSecret) {
    const chosen = listIn(inputs[0]!.text)
    return (
      <fieldset class="form-field">
        <legend>{label(field.title ?? props.name)}</legend>
        <Checkboxes
          options={field.options}
          chosen={chosen}
          onChange={(list) => props.onEdit('', JSON.stringify(list))}
        />
        <details>
          <summary>Order and repeats</summary>
          <LabelledInput {...props} input={inputs[0]!} />
        </details>
      </fieldset>
    )
  }
  if (field.kind !== 'object') return <LabelledInput {...props} input={inputs[0]!} />
  return (
    <fieldset class="form-field">
      <legend>{label(field.title ?? props.name)}</legend>
      {field.description && <small>{plain(field.description)}</small>}
      {inputs.map((input, index) => (
        <LabelledInput
          key={input.name}
          {...props}
          id={`${props.id}-${index}`}
          name={input.name}
          input={input}
        />
      ))}
    </fieldset>
  )
}

function listIn(text: string): ControlValue[] {
  try {
    return [JSON.parse(text)].flat()
  } catch {
    return []
  }
}

function LabelledInput(props: InputProps): VNode {
  const { id, name, input, showsMistakes } = props
  const { field, mistake } = input
  const notes = [
    field.description,
    (field.kind === 'number' && rangeOf(field)) || field.unit,
    field.kind === 'string' && field.format !== 'password' && field.format,
    field.kind === 'other' && 'JSON or text',
    (field.isOptional || field.isNullable) && !isCheckbox(field) && 'optional',
  ]

  return (
    <div class="form-field">
      <label for={id}>{label(field.title ?? name)}</label>
      <BareInput {...props} />
      <div id={`${id}-notes`}>
        <small>{plain(notes.filter(Boolean).join(' · '))}</small>
        {showsMistakes && mistake && (
          <p role="alert" class="failure">
            {plain(mistake)}
          </p>
        )}
      </div>
    </div>
  )
}

function BareInput({ id, input, showsMistakes, isMultiline, onEdit }: InputProps): VNode {
  const { name, field, isMasked, mistake } = input
  const text = isMasked ? '' : input.text
  // A box could not hide its state.
  const hasBox = isCheckbox(field) && !field.isSecret
  const take = (event: Event): void => {
    const { value, checked } = event.currentTarget as HTMLInputElement
    const entered = hasBox ? String(checked) : value
    if (entered !== text) onEdit(name, entered)
  }
  const common = {
    id,
    onInput: take,
    'aria-describedby': `${id}-notes`,
    'aria-invalid': showsMistakes && mistake !== undefined,
  }
  if (hasBox) return <input {...common} type="checkbox" checked={text === 'true'} />

  const choices = choicesOf(field)
  if (choices !== undefined) {
    const blank = field.isOptional || field.isNullable ? 'None' : 'Choose…'
    return (
      <select {...common} value={mistake ? '' : text} onChange={take}>
        <option value="">{isMasked ? MASK : blank}</option>
        {choices.map(({ value, title }, index) => (
          <option key={index} value={JSON.stringify(value)}>
            {label(titleOf({ value, title }))}
          </option>
        ))}
      </select>
    )
  }

  if (field.isSecret)
    return <input {...common} {...PASSWORD} value={text} placeholder={isMasked ? MASK : ''} />
  // An input would remove the line breaks.
  if (isMultiline || text.includes('\n')) return <textarea {...common} rows={4} value={text} />
  // The number pad of an iPhone has no minus.
  const hasPad = field.kind === 'number' && (field.min ?? -1) >= 0
  return (
    <input
      {...common}
      value={text}
      inputMode={hasPad ? 'decimal' : 'text'}
      autocapitalize="off"
      autocomplete="off"
      spellcheck={false}
    />
  )
}
