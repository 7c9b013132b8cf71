// The plot of one field of an archive: a line for each writer, in a band from minimum to maximum.

import type { VNode } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import type { History, HistoryField, HistoryLine } from '../../shared/feeds.ts'
import { Clipped } from '../shared-components.tsx'
import { label } from '../text-formatting.ts'
import type { ChartData } from '../values/chart.ts'
import { AllLines, ChartBox, colourOf, Legend, SHORT_LEGEND } from '../values/plot-parts.tsx'
import { extremesOf, figuresAt, seriesOf } from './history-figures.ts'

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
      .map((line) => {
        const { numbers, band } = seriesOf(line, field)
        return {
          colour: colourOf(writers.indexOf(line.writer)),
          numbers: twice(numbers),
          ...(band && { band: { lows: twice(band.lows), highs: twice(band.highs) } }),
        }
      }),
    states: undefined,
    hasIntervals: true,
  }
}
