// One plot, with its legend.

import type { VNode } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { ValueRow } from '../../shared/values.ts'
import { load } from '../lazy-scripts.ts'
import { Clipped, IconButton, type PaneProps, Quantity } from '../shared-components.tsx'
import { counted, dayTime, label, plain } from '../text-formatting.ts'
import type { Chart } from './chart.ts'
import type { Plot } from './plots.ts'

/** How many colours the style sheet has for lines. */
const COLOURS = 8
/** A legend with more entries than this gets a button that toggles all lines. */
const SHORT_LEGEND = 3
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
  const element = useRef<HTMLDivElement>(null)
  const [chart, setChart] = useState<Chart | 'failed'>()
  const [pointed, setPointed] = useState<number>()

  const select = (fromAt: number, toAt: number): void => {
    const offsetMs = pageState.clockOffsetMs
    plots.zoomTo({ fromAt: fromAt - offsetMs, toAt: toAt - offsetMs }, pageState.viewModel!.now)
    pageState.change({})
  }

  useEffect(() => {
    if (chart !== undefined) return () => chart !== 'failed' && chart.close()
    load('lyre/plot.js').then(
      (module) =>
        element.current &&
        setChart(new module.Chart(element.current, { point: setPointed, select })),
      () => setChart('failed'),
    )
    return undefined
  }, [chart])

  // Scrolls to the top, where a new plot appears. Which of these two elements scrolls depends on
  // the screen size.
  useEffect(() => {
    for (const name of ['.plots', '.values']) element.current?.closest(name)?.scrollTo(0, 0)
  }, [])

  const { key, rows } = plot
  const { times, lines } = useMemo(() => plots.dataOf(plot, viewModel.now), [plots.version, rows])
  const shown = rows.map((row) => plot.shows(table.nameOf(row)))
  const texts = rows.flatMap(({ number, text }) => (number === undefined ? [] : text.toLowerCase()))
  const states = STATES.find(
    (words) => texts.length > 0 && texts.every((text) => words.includes(text)),
  )

  useEffect(() => {
    if (chart === undefined || chart === 'failed') return
    chart.draw({
      times: times.map((at) => at + pageState.clockOffsetMs),
      lines: lines.flatMap((numbers, index) =>
        shown[index] ? { colour: `line-${index % COLOURS}`, numbers } : [],
      ),
      states,
    })
  }, [chart, times, shown.join()])

  const textOf = (row: ValueRow, index: number): string => {
    if (pointed === undefined) return table.nodes.get(row.node)?.death ? 'gone' : row.text
    const number = lines[index]?.[pointed] ?? null
    return number === null ? '–' : (states?.[number] ?? String(number))
  }

  return (
    <section class="plot" aria-label={`Plot of ${label(key)}`}>
      <Title
        pageState={pageState}
        viewModel={viewModel}
        plot={plot}
        pointedAt={times[pointed ?? -1]}
      />
      {chart === 'failed' ? (
        <p class="empty" role="alert">
          The plot could not be loaded.{' '}
          <button type="button" onClick={() => setChart(undefined)}>
            Try again
          </button>
        </p>
      ) : (
        <div
          ref={element}
          class="chart"
          role="img"
          aria-label="A line for each node of the legend"
        />
      )}
      <Legend pageState={pageState} plot={plot} texts={rows.map(textOf)} />
    </section>
  )
}

type PlotProps = Pick<PaneProps, 'pageState'> & { readonly plot: Plot }

interface TitleProps extends PlotProps, Pick<PaneProps, 'viewModel'> {
  /** The time under the pointer. */
  readonly pointedAt: number | undefined
}

function Title({ pageState, viewModel, plot, pointedAt }: TitleProps): VNode {
  const { table, plots } = pageState
  const { key, rows } = plot
  const [failure, setFailure] = useState('')

  const zoomIn = (): void => {
    // The first zoom keeps the right half, so that the latest points stay visible.
    plots.move(plots.zoom ? [0.25, -0.25] : [0.5, 0], viewModel.now)
    pageState.change({})
  }

  const save = (): void => {
    setFailure('')
    load('lyre/plot.js')
      .then(({ savePoints }) => savePoints(pageState, plot, plots.period(viewModel.now)))
      .catch(({ message }) => setFailure(message))
  }

  const units = new Set(rows.map(({ unit }) => unit))
  const [unit] = units.size === 1 ? units : []

  return (
    <>
      <div class="title">
        <h3>
          <Clipped text={label(key, 700)} />
          {unit && <span class="unit">{plain(unit)}</span>}
        </h3>
        <small>
          {pointedAt === undefined
            ? counted(rows.length, 'node') +
              (plot.restCount > 0 ? ` of ${rows.length + plot.restCount}` : '')
            : dayTime(pointedAt + pageState.clockOffsetMs)}
        </small>
        {rows.length > SHORT_LEGEND && (
          <AllLines
            pageState={pageState}
            plot={plot}
            isWhole={rows.every((row) => plot.shows(table.nameOf(row)))}
          />
        )}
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
      {failure && (
        <p class="empty warn" role="alert">
          Nothing was saved: {plain(failure)}
        </p>
      )}
    </>
  )
}

function AllLines({ pageState, plot, isWhole }: PlotProps & { readonly isWhole: boolean }): VNode {
  const toggle = (): void => {
    plot.showsAll = !isWhole
    plot.exceptions.clear()
    pageState.change({})
  }
  return (
    <button type="button" class="all" onClick={toggle}>
      {isWhole ? 'Hide all' : 'Show all'}
    </button>
  )
}

interface LegendProps extends PlotProps {
  /** The value of each line, now or under the pointer. */
  readonly texts: readonly string[]
}

function Legend({ pageState, plot, texts }: LegendProps): VNode {
  const { table } = pageState
  const { rows } = plot
  const shown = rows.map((row) => plot.shows(table.nameOf(row)))

  const toggle = (name: string): void => {
    if (!plot.exceptions.delete(name)) plot.exceptions.add(name)
    pageState.change({})
  }

  return (
    <div class="lines" role="toolbar" aria-label="Nodes in the plot" onKeyDown={moveFocus}>
      {rows.map((row, index) => (
        <button
          key={row.id}
          type="button"
          style={{ '--line': `var(--line-${index % COLOURS})` }}
          tabIndex={index === 0 || rows.length <= SHORT_LEGEND ? 0 : -1}
          aria-pressed={shown[index]}
          onClick={() => toggle(table.nameOf(row))}
        >
          <bdi>{label(table.nameOf(row), 20)}</bdi>{' '}
          <b>
            <Quantity text={plain(texts[index] ?? '', 32)} format={row} />
          </b>
        </button>
      ))}
    </div>
  )
}

/**
 * Moves the focus between entries with the arrow keys, so that the whole legend needs only one tab
 * stop.
 */
function moveFocus({ key, target }: KeyboardEvent): void {
  const { previousElementSibling, nextElementSibling } = target as Element
  const next = { ArrowLeft: previousElementSibling, ArrowRight: nextElementSibling }[key]
  if (next instanceof HTMLElement) next.focus()
}
