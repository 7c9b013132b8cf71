// Chooses the figures that the plot of a field draws and its legend names.

import type { Figure } from '../../../protocol/descriptions/fields.ts'
import type { HistoryField, HistoryLine } from '../../shared/feeds.ts'

type Series = HistoryLine['means']

export const NUMBERS = new Intl.NumberFormat(undefined, {
  maximumSignificantDigits: 4,
  maximumFractionDigits: 3,
  useGrouping: false,
  roundingPriority: 'morePrecision',
})

/** The line is the mean, or else the sum or an extreme. The extremes form a band around it. */
export function seriesOf(
  { mins, means, maxes, sums }: HistoryLine,
  field: HistoryField,
): { readonly numbers: Series; readonly band?: { readonly lows: Series; readonly highs: Series } } {
  if (field.isBoolean) return { numbers: means }
  if (!shows(field, 'mean') && shows(field, 'sum')) return { numbers: sums }

  const extreme = shows(field, 'max') ? maxes : mins
  const numbers = shows(field, 'mean') ? means : extreme
  const lows = shows(field, 'min') ? mins : numbers
  const highs = shows(field, 'max') ? maxes : numbers
  return lows === highs ? { numbers } : { numbers, band: { lows, highs } }
}

/** The extremes of the whole time. */
export function extremesOf(line: HistoryLine, field: HistoryField): string {
  const { numbers, band: { lows, highs } = { lows: numbers, highs: numbers } } = seriesOf(
    line,
    field,
  )
  const known = (series: Series): number[] => series.filter((number) => number !== null)
  const least = known(lows).reduce((one, other) => Math.min(one, other), Number.POSITIVE_INFINITY)
  const most = known(highs).reduce((one, other) => Math.max(one, other), least)
  return least === most
    ? NUMBERS.format(least)
    : `${NUMBERS.format(least)} to ${NUMBERS.format(most)}`
}

/** The figures of one interval. */
export function figuresAt(index: number, line: HistoryLine, field: HistoryField): string {
  const count = line.counts[index]
  if (!count) return '–'
  const shown = (series: Series): string => NUMBERS.format(series[index] ?? Number.NaN)

  const { mins, means, maxes, sums, counts } = line
  if (field.isBoolean)
    return `${shown(sums)} of ${shown(counts)} ${count === 1 ? 'entry' : 'entries'}`
  if (count === 1) return shown(means)

  const named = (figure: Figure, series: Series): string[] =>
    shows(field, figure) ? [`${figure}\u00a0${shown(series)}`] : []
  const hasRange = shows(field, 'min') && shows(field, 'mean') && shows(field, 'max')
  const range = mins[index] === maxes[index] ? '' : ` (${shown(mins)} to ${shown(maxes)})`
  const levels = hasRange
    ? [shown(means) + range]
    : [...named('min', mins), ...named('mean', means), ...named('max', maxes)]
  return [...levels, ...named('sum', sums)].join(', ')
}

function shows({ figures }: HistoryField, figure: Figure): boolean {
  return figures?.includes(figure) ?? true
}
