// One plot, with its legend.

import type { VNode } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { ValueRow } from '../../shared/values.ts'
import { load } from '../lazy-scripts.ts'
import { Clipped, IconButton, type PaneProps, Quantity } from '../shared-components.tsx'
import {
  CONDITIONS,
  counted,
  dayTime,
  label,
  NO_READING,
  plain,
  type ShownFormat,
} from '../text-formatting.ts'
import { AllLines, ChartBox, colourOf, Legend, SHORT_LEGEND } from './plot-parts.tsx'
import type { Plot } from './plots.ts'

const STATES = [
  ['false', 'true'],
  ['off', 'on'],
]

export function PlotCard({
  pageState,
  viewModel,
  plot,
}: PaneProps & { readonly plot: Plot }): VNode {
  const { table, plots } = pageState
  const element = useRef<HTMLElement>(null)
  const [pointed, setPointed] = useState<number>()

  const select = (fromAt: number, toAt: number): void => {
    const offsetMs = pageState.clockOffsetMs
    plots.zoomTo({ fromAt: fromAt - offsetMs, toAt: toAt - offsetMs }, pageState.viewModel!.now)
    pageState.change({})
  }

  // Scrolls to the top, where a new plot appears. Which of these two elements scrolls depends on
  // the screen size.
  useEffect(() => {
    for (const name of ['.plots', '.values']) element.current?.closest(name)?.scrollTo(0, 0)
  }, [])

  const { key, rows } = plot
  const { times, lines, units } = useMemo(
    () => plots.dataOf(plot, viewModel.now),
    [plots.version, rows],
  )
  const shown = rows.map((row) => plot.shows(table.nameOf(row)))
  const texts = rows.flatMap(({ number, text }) => (number === undefined ? [] : text.toLowerCase()))
  const states = STATES.find(
    (words) => texts.length > 0 && texts.every((text) => words.includes(text)),
  )

  const data = useMemo(
    () => ({
      times: times.map((at) => at + pageState.clockOffsetMs),
      lines: lines.flatMap((numbers, index) =>
        shown[index] ? { colour: colourOf(index), numbers } : [],
      ),
      states,
    }),
    [times, shown.join()],
  )
  const first = times.findIndex((_, index) => lines.some((numbers) => numbers[index] !== null))
  const firstAt = first > 0 ? data.times[first] : undefined

  const lineUnits = useMemo(() => units.map(distinctUnits), [units])
  const shownUnits = lineUnits.filter((_, index) => shown[index])

  const toggle = (name: string): void => {
    if (!plot.exceptions.delete(name)) plot.exceptions.add(name)
    pageState.change({})
  }

  const textOf = (row: ValueRow, index: number): string => {
    const { condition = 'here' } = table.nodes.get(row.node) ?? {}
    if (pointed === undefined) return condition === 'here' ? row.text : CONDITIONS[condition]
    const number = lines[index]?.[pointed] ?? null
    return number === null ? NO_READING : (states?.[number] ?? String(number))
  }

  return (
    <section ref={element} class="plot" aria-label={`Plot of ${label(key)}`}>
      <Title
        pageState={pageState}
        viewModel={viewModel}
        plot={plot}
        pointedAt={times[pointed ?? -1]}
        units={shownUnits.flat()}
      />
      <UnitChange units={shownUnits} />
      {firstAt !== undefined && <p class="since">Data since {dayTime(firstAt)}</p>}
      <ChartBox data={data} point={setPointed} select={select} />
      <Legend
        entries={rows.map((row, index) => ({
          key: row.id,
          name: table.nameOf(row),
          colour: colourOf(index),
          isShown: shown[index] === true,
          value: (
            <Quantity
              text={plain(textOf(row, index), 32)}
              format={formatOf(row, lines[index]!, units[index]!, pointed)}
            />
          ),
        }))}
        toggle={toggle}
      />
      {pageState.hasHistory && (
        <button
          type="button"
          class="to-history"
          onClick={() => pageState.change({ pane: 'history' })}
        >
          Saved readings are in History
        </button>
      )}
    </section>
  )
}

function distinctUnits(units: readonly (string | undefined)[]): string[] {
  return [...new Set(units)].filter((unit) => unit !== undefined)
}

/** The format of the number under the pointer, or else of the present value. */
function formatOf(
  row: ValueRow,
  numbers: readonly (number | null)[],
  units: readonly (string | undefined)[],
  pointed: number | undefined,
): ShownFormat {
  const last = numbers.findLastIndex((number) => number !== null)
  if (pointed === undefined && numbers[last] !== row.number) return row
  const unit = units[pointed ?? last] ?? ''
  // The decimals of a hint belong to its unit.
  const decimals = unit === (row.unit ?? '') ? row.decimals : undefined
  return { unit, decimals, isNumber: row.isNumber || pointed !== undefined }
}

/** @param props `units` has those of each line. */
function UnitChange({ units }: { readonly units: readonly string[][] }): VNode | null {
  const names = units.find(({ length }) => length > 1)?.map((unit) => unit || 'none')
  if (names === undefined) return null
  return <p class="empty warn">The unit changes in this plot: {plain(names.join(', '), 100)}</p>
}

type PlotProps = Pick<PaneProps, 'pageState'> & { readonly plot: Plot }

interface TitleProps extends PlotProps, Pick<PaneProps, 'viewModel'> {
  /** The time under the pointer. */
  readonly pointedAt: number | undefined
  /** Those of the points that are drawn. */
  readonly units: readonly string[]
}

function Title({ pageState, viewModel, plot, pointedAt, units }: TitleProps): VNode {
  const { table, plots } = pageState
  const { key, rows } = plot
  const [warning, setWarning] = useState('')

  const zoomIn = (): void => {
    plots.zoomIn(viewModel.now)
    pageState.change({})
  }

  const save = (): void => {
    setWarning('')
    load('lyre/plot.js')
      .then(({ savePoints }) => savePoints(pageState, plot, plots.period(viewModel.now)))
      .then(setWarning)
      .catch(({ message }) => setWarning(`Nothing was saved: ${message}`))
  }

  const isWhole = rows.every((row) => plot.shows(table.nameOf(row)))
  const toggleAll = (): void => {
    plot.showsAll = !isWhole
    plot.exceptions.clear()
    pageState.change({})
  }

  const [unit] = new Set(units).size === 1 ? units : []
  const titles = new Set(rows.map(({ title }) => title))
  const [title = key] = titles.size === 1 ? titles : []

  return (
    <>
      <div class="title">
        <h3 title={label(key, 700)}>
          <Clipped text={label(title, 700)} />
          {unit && <span class="unit">{plain(unit)}</span>}
        </h3>
        <small>
          {pointedAt === undefined
            ? counted(rows.length, 'node') +
              (plot.restCount > 0 ? ` of ${rows.length + plot.restCount}` : '')
            : dayTime(pointedAt + pageState.clockOffsetMs)}
        </small>
        {rows.length > SHORT_LEGEND && <AllLines isWhole={isWhole} toggle={toggleAll} />}
        <IconButton name="closer" title="Zoom in" onClick={zoomIn} />
        <IconButton name="download" title="Save as CSV" onClick={save} />
        <IconButton
          name="close"
          title="Close the plot"
          onClick={() => {
            plots.toggle(key)
            pageState.change({})
            document.querySelector<HTMLElement>('.rows')?.focus({ preventScroll: true })
          }}
        />
      </div>
      {warning && (
        <p class="empty warn" role="alert">
          {plain(warning)}
        </p>
      )}
    </>
  )
}
