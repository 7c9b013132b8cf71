// The plot of one field of an archive: a line for each writer, in a band from minimum to maximum.

import type { VNode } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import type { History, HistoryField, HistoryLine } from '../../shared/feeds.ts'
import { Clipped } from '../shared-components.tsx'
import { label } from '../text-formatting.ts'
import type { ChartData } from '../values/chart.ts'
import { AllLines, ChartBox, colourOf, Legend, SHORT_LEGEND } from '../values/plot-parts.tsx'

const NUMBERS = new Intl.NumberFormat(undefined, {
  maximumSignificantDigits: 4,
  maximumFractionDigits: 3,
  useGrouping: false,
  roundingPriority: 'morePrecision',
})

interface HistoryPlotProps {
  readonly history: History
  readonly field: HistoryField
  /** The names of the writers without a line. */
  readonly hidden: ReadonlySet<string>
  readonly setHidden: (hidden: ReadonlySet<string>) => void
  readonly select: (fromAt: number, toAt: number) => void
}

export function HistoryPlot({
  history,
  field,
  hidden,
  setHidden,
  select,
}: HistoryPlotProps): VNode {
  const [pointed, setPointed] = useState<number>()
  const data = useMemo(() => dataOf(history, field, hidden), [field, hidden])
  const names = field.lines.map(({ writer }) => writer)
  const isWhole = names.every((name) => !hidden.has(name))
  const pointedAt = history.times[pointed ?? -1]
  const title = field.title ?? field.name
  const unit = field.isBoolean ? '% of entries' : field.unit

  const toggle = (name: string): void =>
    setHidden(
      new Set(hidden.has(name) ? [...hidden].filter((it) => it !== name) : [...hidden, name]),
    )

  return (
    <section class="plot" aria-label={`Plot of ${label(title)}`}>
      <div class="title">
        <h3>
          <Clipped text={label(title, 700)} />
          {unit && <span class="unit">{label(unit)}</span>}
        </h3>
        <small>
          {pointedAt === undefined
            ? `by ${history.every}s`
            : new Date(pointedAt).toLocaleString(undefined, {
                dateStyle: 'medium',
                ...(history.every === 'hour' && { timeStyle: 'short' }),
              })}
        </small>
        {names.length > SHORT_LEGEND && (
          <AllLines isWhole={isWhole} toggle={() => setHidden(new Set(isWhole ? names : []))} />
        )}
      </div>
      <ChartBox
        data={data}
        point={(index) => setPointed(index === undefined ? undefined : index >> 1)}
        select={select}
      />
      <Legend
        entries={field.lines.map((line) => ({
          key: line.writer,
          name: line.writer,
          colour: colourOf(history.writers.indexOf(line.writer)),
          isShown: !hidden.has(line.writer),
          value: pointed === undefined ? extremesOf(line, field) : figuresAt(pointed, line, field),
        }))}
        toggle={toggle}
      />
    </section>
  )
}

/** Each interval has a point at both its ends, so the point next to the pointer lies in it. */
function dataOf(
  { times, writers }: History,
  field: HistoryField,
  hidden: ReadonlySet<string>,
): ChartData {
  const twice = (numbers: HistoryLine['means']): (number | null)[] =>
    numbers.flatMap((number) => [number, number])

  return {
    times: times.slice(1).flatMap((until, index) => [times[index]!, until - 1]),
    lines: field.lines
      .filter(({ writer }) => !hidden.has(writer))
      .map(({ writer, mins, means, maxes }) => ({
        colour: colourOf(writers.indexOf(writer)),
        numbers: twice(means),
        ...(!field.isBoolean && { band: { lows: twice(mins), highs: twice(maxes) } }),
      })),
    states: undefined,
    hasIntervals: true,
    decimalSign: NUMBERS.formatToParts(0.5).find(({ type }) => type === 'decimal')?.value,
  }
}

/** The extremes of the whole time. */
function extremesOf({ mins, means, maxes }: HistoryLine, { isBoolean }: HistoryField): string {
  const known = (numbers: HistoryLine['means']): number[] =>
    (isBoolean ? means : numbers).filter((number) => number !== null)
  const least = known(mins).reduce((one, other) => Math.min(one, other), Number.POSITIVE_INFINITY)
  const most = known(maxes).reduce((one, other) => Math.max(one, other), least)
  return least === most
    ? NUMBERS.format(least)
    : `${NUMBERS.format(least)} to ${NUMBERS.format(most)}`
}

/** The figures of one interval. */
function figuresAt(index: number, line: HistoryLine, { isBoolean }: HistoryField): string {
  const count = line.counts[index]
  if (!count) return '–'
  const shown = (numbers: HistoryLine['means']): string =>
    NUMBERS.format(numbers[index] ?? Number.NaN)

  const { mins, means, maxes, sums, counts } = line
  if (isBoolean) return `${shown(sums)} of ${shown(counts)} ${count === 1 ? 'entry' : 'entries'}`
  if (count === 1) return shown(means)
  const extremes = mins[index] === maxes[index] ? '' : ` (${shown(mins)} to ${shown(maxes)})`
  return `${shown(means)}${extremes}, sum\u00a0${shown(sums)}`
}
