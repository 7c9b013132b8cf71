// Lets staff choose a day, a week, a month, a year or two dates.

import type { VNode } from 'preact'
import { IconButton } from '../shared-components.tsx'
import {
  type DayRange,
  dayAt,
  EARLIEST_DAY,
  isDay,
  LATEST_DAY,
  rangeAround,
  shifted,
  UNITS,
  type Unit,
  unitOf,
} from './day-range.ts'

const TITLES = { day: 'Day', week: 'Week', month: 'Month', year: 'Year' } as const

export function RangePicker(props: {
  readonly range: DayRange
  readonly choose: (range: DayRange) => void
}): VNode {
  const { range, choose } = props
  const today = dayAt(Date.now())
  const days = [range.first, range.last].filter(isDay)
  // The buttons start from what is left of an impossible range.
  const base = { first: days[0] ?? today, last: days.at(-1) ?? today }
  const chooseUnit = (unit: Unit): void =>
    choose(rangeAround(unit, base.last < today ? base.last : today))

  return (
    <>
      <fieldset aria-label="Length of time">
        {UNITS.map((unit) => (
          <button
            key={unit}
            type="button"
            aria-pressed={days.length === 2 && unit === unitOf(range)}
            onClick={() => chooseUnit(unit)}
          >
            {TITLES[unit]}
          </button>
        ))}
      </fieldset>
      <div class="days">
        <IconButton name="earlier" title="Earlier" onClick={() => choose(shifted(base, -1))} />
        <Day name="First day" day={range.first} choose={(first) => choose({ ...range, first })} />
        <Day name="Last day" day={range.last} choose={(last) => choose({ ...range, last })} />
        <IconButton name="later" title="Later" onClick={() => choose(shifted(base, 1))} />
      </div>
    </>
  )
}

/** The page draws often, so the field gets its day only when that changes, and when it is left. */
function Day(props: {
  readonly name: string
  readonly day: string
  readonly choose: (day: string) => void
}): VNode {
  const { name, day, choose } = props
  return (
    <input
      ref={(input) => {
        if (input && input !== document.activeElement && input.value !== day) input.value = day
      }}
      type="date"
      aria-label={name}
      required
      min={EARLIEST_DAY}
      max={LATEST_DAY}
      onInput={({ currentTarget }) => choose(currentTarget.value)}
    />
  )
}
