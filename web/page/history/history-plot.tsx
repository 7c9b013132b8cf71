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
  maximumFractionDigits: 2,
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

  const toggle = (name: string): void =>
    setHidden(
      new Set(hidden.has(name) ? [...hidden].filter((it) => it !== name) : [...hidden, name]),
    )

  return (
    <section class="plot" aria-label={`Plot of ${label(field.name)}`}>
      <div class="title">
        <h3>
          <Clipped text={label(field.name, 700)} />
          {field.isBoolean && <span class="unit">% true</span>}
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
          value: textOf(line, pointed, field.isBoolean),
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
  }
}

/** The figures under the pointer, or else the extremes of the whole time. */
function textOf(
  { mins, means, maxes }: HistoryLine,
  index: number | undefined,
  isBoolean: boolean,
): string {
  const known = (numbers: HistoryLine['means']): number[] =>
    (index === undefined ? numbers : [numbers[index]]).flatMap((number) => number ?? [])
  const [mean] = known(means)
  if (mean === undefined) return '–'

  const least = known(isBoolean ? means : mins).reduce((one, other) => Math.min(one, other))
  const most = known(isBoolean ? means : maxes).reduce((one, other) => Math.max(one, other))
  const extremes = `${NUMBERS.format(least)} to ${NUMBERS.format(most)}`
  if (least === most) return NUMBERS.format(least)
  return index === undefined ? extremes : `${NUMBERS.format(mean)} (${extremes})`
}
