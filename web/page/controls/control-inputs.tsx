// The elements with which a user changes a value.

import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { Control, ControlOption, ControlValue, NumberInput } from '../../shared/controls.ts'
import type { ValueRow } from '../../shared/values.ts'
import { readNumber } from '../fields/field-texts.ts'
import { formatted, label } from '../text-formatting.ts'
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
  readonly control: Control
  /** The real state. Undefined if the node has not set the value. */
  readonly row: ValueRow | undefined
  readonly isBusy: boolean
  readonly send: (...args: ControlValue[]) => void
}

export function Input(props: InputProps): VNode {
  const { input, title } = props.control
  switch (input.kind) {
    case 'switch':
      // A switch could show neither position for an unknown state.
      if (props.row?.number === undefined) return <Choice {...props} options={OFF_AND_ON} />
      return <Switch {...props} />
    case 'choice':
      return <Choice {...props} options={input.options} />
    case 'slider':
      return <Slider {...props} range={input} />
    case 'number':
      return <Entry {...props} range={input} />
    case 'text':
      return <Entry {...props} />
    case 'button':
      return (
        <button type="button" onClick={({ detail }) => detail < 2 && props.send()}>
          <bdi>{label(title)}</bdi>
        </button>
      )
  }
}

function Caption({ control, state }: { readonly control: Control; readonly state: string }): VNode {
  return (
    <span class="caption">
      <bdi>{label(control.title)}</bdi> <b>{state}</b>
    </span>
  )
}

function stateOf({ row }: InputProps): string {
  return row === undefined || row.text === 'null'
    ? 'unknown'
    : formatted(row.text, row).join(' ').trim()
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
  const current = options.findIndex(({ value }) => String(value) === row?.text)
  const [shown, setDraft] = useDraft(current, props.isBusy)
  const titles = options.map(({ title }) => formatted(label(title), control).join(' ').trim())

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

function Slider(props: InputProps & { readonly range: NumberInput }): VNode {
  const { control, row, range, send } = props
  const [shown, setDraft] = useDraft(row?.number ?? range.min ?? 0, props.isBusy)
  const [touch] = useState(() => new SliderTouch())

  return (
    <>
      <Caption control={control} state={stateOf(props)} />
      <div class="beside">
        <small>{range.min}</small>
        <input
          type="range"
          aria-label={label(control.title)}
          aria-valuetext={formatted(String(shown), control).join(' ')}
          min={range.min}
          max={range.max}
          step={range.step}
          value={shown}
          onInput={({ currentTarget: { valueAsNumber } }) => {
            setDraft(valueAsNumber)
            touch.input(() => send(valueAsNumber))
          }}
          onPointerDown={(event) => touch.start(event)}
          onPointerMove={(event) => touch.move(event)}
          onPointerUp={() => touch.accept()}
          onPointerCancel={() => {
            touch.cancel()
            setDraft(undefined)
          }}
        />
        <small>{range.max}</small>
      </div>
    </>
  )
}

/** A field for a string, or for a number if it has a range. `type=number` reads 21,5 as 215. */
function Entry(props: InputProps & { readonly range?: NumberInput }): VNode {
  const { control, range, send } = props
  const submit = (event: Event): void => {
    event.preventDefault()
    const field = (event.currentTarget as HTMLFormElement).elements[0] as HTMLInputElement
    if (range === undefined) {
      send(field.value)
      return
    }

    // The steps of a hint count from its minimum. If that is no multiple, the device checks them.
    const step = Number.isInteger((range.min ?? 0) / (range.step ?? 1)) ? range.step : undefined
    const { value, mistake } = readNumber(
      { ...range, kind: 'number', isInteger: false, step },
      field.value.trim(),
    )
    field.setCustomValidity(mistake ?? '')
    if (field.reportValidity()) send(value as number)
  }

  const { min, max } = range ?? {}
  const limits = [min !== undefined && `from ${min}`, max !== undefined && `up to ${max}`]
  return (
    <>
      <Caption control={control} state={stateOf(props)} />
      <form class="beside" onSubmit={submit}>
        <input
          aria-label={label(control.title)}
          placeholder={limits.filter(Boolean).join(' ')}
          inputMode={(min ?? -1) >= 0 ? 'decimal' : 'text'}
          onInput={({ currentTarget }) => currentTarget.setCustomValidity('')}
        />
        <button type="submit">Set</button>
      </form>
    </>
  )
}

/** The position that the user has chosen while its call is under way, and else the real one. */
function useDraft(real: number, isBusy: boolean): [number, (draft: number | undefined) => void] {
  const [draft, setDraft] = useState<number>()
  useEffect(() => {
    const timer = isBusy ? undefined : setTimeout(() => setDraft(undefined), SETTLING_MS)
    return () => clearTimeout(timer)
  }, [isBusy, draft])
  return [draft ?? real, setDraft]
}
