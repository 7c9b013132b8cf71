// The elements with which a user changes a value.

import type { VNode } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Control, ControlOption, ControlValue, NumberInput } from '../../shared/controls.ts'
import { MASK } from '../../shared/secrets.ts'
import type { ValueRow } from '../../shared/values.ts'
import { Checkboxes } from '../fields/checkboxes.tsx'
import { readNumber } from '../fields/field-texts.ts'
import { PASSWORD } from '../fields/show-secret.tsx'
import { formatted, label, localized, type ShownFormat } from '../text-formatting.ts'
import { SliderTouch } from './slider-touch.ts'

/** A choice with more options is a menu. */
const BUTTONS_MAX = 6
/** The page polls for values, so the new state arrives a little after the result of the call. */
const SETTLING_MS = 700
const OFF_AND_ON: readonly ControlOption[] = [
  { value: false, title: 'Off' },
  { value: true, title: 'On' },
]

export interface InputProps {
  readonly control: Pick<Control, 'title' | 'unit' | 'input' | 'value'>
  /** The real state. Undefined if the node has not set the value. */
  readonly row: (Pick<ValueRow, 'text' | 'number'> & ShownFormat) | undefined
  readonly isBusy: boolean
  /** Whether the input must not give away the state. */
  readonly isSecret: boolean
  /** Only people change a setting, so a typed entry must not undo a change that came meanwhile. */
  readonly isSetting?: boolean
  readonly send: (...args: ControlValue[]) => void
}

export function Input(props: InputProps): VNode {
  const { input, title } = props.control
  switch (input.kind) {
    case 'switch':
      // A switch could show neither position for an unknown state.
      if (props.isSecret || props.row?.number === undefined)
        return <Choice {...props} options={OFF_AND_ON} />
      return <Switch {...props} />
    case 'choice':
      return <Choice {...props} options={input.options} />
    case 'checks':
      return <Checks {...props} options={input.options} />
    case 'slider':
    case 'number':
    case 'text':
      return (
        <>
          <Caption control={props.control} state={stateOf(props)} />
          {input.kind === 'slider' && !props.isSecret && <Slider {...props} range={input} />}
          <Entry {...props} range={input.kind === 'text' ? undefined : input} />
        </>
      )
    case 'button':
      return (
        <button type="button" onClick={({ detail }) => detail < 2 && props.send()}>
          <bdi>{label(title)}</bdi>
        </button>
      )
  }
}

function Caption({
  control,
  state,
}: Pick<InputProps, 'control'> & { readonly state: string }): VNode {
  return (
    <span class="caption">
      <bdi>{label(control.title)}</bdi> <b>{state}</b>
    </span>
  )
}

/** Null is a choice for a setting, and a missing reading for a device. */
function stateOf({ row, isSetting, isSecret }: InputProps): string {
  if (isSecret && row !== undefined) return MASK
  if (isSetting && row?.isNull) return 'None'
  return row === undefined || row.isNull ? 'unknown' : formatted(row.text, row).join(' ').trim()
}

function Switch({ control, row, send }: InputProps): VNode {
  const isOn = row?.number !== 0
  return (
    <button
      type="button"
      role="switch"
      aria-checked={isOn}
      onClick={({ detail }) => detail !== 2 && send(!isOn)}
    >
      <span class="caption">
        <bdi>{label(control.title)}</bdi> <b aria-hidden="true">{isOn ? 'On' : 'Off'}</b>
      </span>
      <span class="track" />
    </button>
  )
}

function Choice(props: InputProps & { readonly options: readonly ControlOption[] }): VNode {
  const { control, row, options, send } = props
  const current = props.isSecret
    ? -1
    : options.findIndex(({ value }) => String(value) === row?.text)
  const [shown, setDraft] = useDraft(current, props.isBusy)
  const titles = options.map(({ title, value }) => {
    const format = { ...control, isNumber: typeof value === 'number' }
    return formatted(label(title), format).join(' ').trim()
  })

  const choose = (index: number): void => {
    setDraft(index)
    send(options[index]!.value)
  }

  return (
    <>
      <Caption control={control} state={titles[current] ?? stateOf(props)} />
      {options.length > BUTTONS_MAX ? (
        <select
          aria-label={label(control.title)}
          value={shown}
          onChange={({ currentTarget }) => choose(Number(currentTarget.value))}
        >
          <option value={-1} disabled>
            Choose…
          </option>
          {titles.map((title, index) => (
            <option key={index} value={index}>
              {title}
            </option>
          ))}
        </select>
      ) : (
        <div class="options">
          {titles.map((title, index) => (
            <button
              key={index}
              type="button"
              aria-pressed={index === current}
              onClick={() => choose(index)}
            >
              {title}
            </button>
          ))}
        </div>
      )}
    </>
  )
}

function Checks(props: InputProps & { readonly options: readonly ControlOption[] }): VNode {
  const { control, options, send } = props
  const real = Array.isArray(control.value) ? control.value : undefined
  const [shown, setDraft] = useDraft<readonly ControlValue[]>(real ?? [], props.isBusy)
  const choose = (list: readonly ControlValue[]): void => {
    setDraft(list)
    send(list)
  }
  return (
    <>
      <Caption control={control} state={props.isSecret ? MASK : real ? '' : 'unknown'} />
      <Checkboxes options={options} chosen={shown} onChange={choose} />
    </>
  )
}

function Slider(props: InputProps & { readonly range: NumberInput }): VNode {
  const { control, row, range, send } = props
  const [shown, setDraft] = useDraft(row?.number ?? range.min ?? 0, props.isBusy)
  const [touch] = useState(() => new SliderTouch())

  // A browser stops at the last whole step, so the track may end one step beyond the maximum.
  const { min = 0, max = 0, step = 1 } = range
  const stepCount = Math.ceil(Number(((max - min) / step).toPrecision(12)))
  const end = Number((min + stepCount * step).toPrecision(14))

  return (
    <div class="beside">
      <small>{localized(range.min ?? '')}</small>
      <input
        type="range"
        aria-label={label(control.title)}
        aria-valuetext={formatted(String(shown), { ...control, isNumber: true }).join(' ')}
        min={range.min}
        max={end}
        step={range.step}
        value={shown >= max ? end : shown}
        onInput={({ currentTarget: { valueAsNumber } }) => {
          const position = Math.min(valueAsNumber, max)
          setDraft(position)
          touch.input(() => send(position))
        }}
        onPointerDown={(event) => touch.start(event)}
        onPointerMove={(event) => touch.move(event)}
        onPointerUp={() => touch.accept()}
        onPointerCancel={() => {
          touch.cancel()
          setDraft(undefined)
        }}
      />
      <small>{localized(range.max ?? '')}</small>
    </div>
  )
}

/** A field for a string, or for a number if it has a range. `type=number` reads 21,5 as 215. */
function Entry(props: InputProps & { readonly range: NumberInput | undefined }): VNode {
  const { control, range, isSecret, send } = props
  const whole = wholeTextOf(props)
  const present = range && whole ? localized(whole) : whole
  const untouched = isSecret ? undefined : present
  const [typed, setTyped] = useState<string>()
  // What was sent stays in the field until the device has it, so that a typo can be corrected.
  const [sent, setSent] = useState<string>()
  // A later effect would erase what the user has typed since the new value was shown.
  useLayoutEffect(() => {
    if (typed !== present && typed !== sent) return
    setTyped(undefined)
    setSent(undefined)
  }, [present])

  // The value that the user saw when they began to type, or that their own save has caused.
  const seen = useRef(present)
  if (typed === undefined || props.isBusy) seen.current = present

  const submit = (event: Event): void => {
    event.preventDefault()
    const field = (event.currentTarget as HTMLFormElement).elements[0] as HTMLInputElement
    if (props.isSetting && seen.current !== present) {
      seen.current = present
      field.setCustomValidity(
        `This has changed meanwhile to ${stateOf(props)}. To replace that, type your entry again.`,
      )
      field.reportValidity()
      return
    }

    setSent(typed)
    if (isSecret) setTyped(undefined)
    if (range === undefined) {
      const text = typed ?? untouched
      if (text !== undefined) send(text)
      return
    }

    // The steps of a hint count from its minimum. If that is no multiple, the device checks them.
    const hasMultiples = Number.isInteger((range.min ?? 0) / (range.step ?? 1))
    const step = hasMultiples && !range.isContinuous ? range.step : undefined
    const { value, mistake } = readNumber(
      { ...range, kind: 'number', isInteger: false, step },
      field.value,
    )
    field.setCustomValidity(mistake ?? '')
    if (field.reportValidity()) send(value as number)
  }

  const { min, max } = range ?? {}
  const Field = (untouched?.includes('\n') ? 'textarea' : 'input') as 'input'
  const limits = [
    min !== undefined && `from ${localized(min)}`,
    max !== undefined && `up to ${localized(max)}`,
  ]
  return (
    <form class="beside" onSubmit={submit}>
      <Field
        aria-label={label(control.title)}
        {...(isSecret && PASSWORD)}
        value={typed ?? untouched ?? ''}
        placeholder={limits.filter(Boolean).join(' ')}
        inputMode={(min ?? -1) >= 0 ? 'decimal' : 'text'}
        onInput={({ currentTarget }) => {
          currentTarget.setCustomValidity('')
          // The field of a secret looks untouched when it is empty.
          const isUntouched = currentTarget.value === (isSecret ? '' : untouched)
          setTyped(isUntouched ? undefined : currentTarget.value)
        }}
      />
      <button type="submit">Set</button>
    </form>
  )
}

/** Undefined if there is no text, or the row has only its beginning. */
function wholeTextOf({ control: { value }, row }: InputProps): string | undefined {
  if (typeof value === 'string') return value
  return row === undefined || row.isNull || row.text.endsWith('…') ? undefined : row.text
}

/** The position that the user has chosen while its call is under way, and else the real one. */
function useDraft<Value>(
  real: Value,
  isBusy: boolean,
): [Value, (draft: Value | undefined) => void] {
  const [draft, setDraft] = useState<Value>()
  useEffect(() => {
    const timer = isBusy ? undefined : setTimeout(() => setDraft(undefined), SETTLING_MS)
    return () => clearTimeout(timer)
  }, [isBusy, draft])
  return [draft ?? real, setDraft]
}
