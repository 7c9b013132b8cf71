// The chart and the legend of a plot, for live values and for the history of a feed.

import type { ComponentChildren, VNode } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { importScript } from '../import-script.ts'
import { label } from '../text-formatting.ts'
import type * as chartModule from './chart.ts'
import type { Chart, ChartData, ChartHandlers } from './chart.ts'

/** How many colours the style sheet has for lines. */
const COLOURS = 8
/** A legend with more entries than this gets a button that toggles all lines. */
export const SHORT_LEGEND = 3

/** The name of a variable in the style sheet. */
export function colourOf(index: number): string {
  return `line-${index % COLOURS}`
}

/** It draws again whenever `data` is another object. */
export function ChartBox(props: ChartHandlers & { readonly data: ChartData }): VNode {
  const element = useRef<HTMLDivElement>(null)
  const handlers = useRef<ChartHandlers>(props)
  const [chart, setChart] = useState<Chart | 'failed'>()
  handlers.current = props

  useEffect(() => {
    if (chart !== undefined) return () => chart !== 'failed' && chart.close()
    const latest: ChartHandlers = {
      point: (index) => handlers.current.point(index),
      select: (fromAt, toAt) => handlers.current.select(fromAt, toAt),
    }
    // load() knows the History view, which imports this file.
    importScript<typeof chartModule>('lyre/plot.js').then(
      (module) => element.current && setChart(new module.Chart(element.current, latest)),
      () => setChart('failed'),
    )
    return undefined
  }, [chart])

  useEffect(() => {
    if (chart !== 'failed') chart?.draw(props.data)
  }, [chart, props.data])

  return chart === 'failed' ? (
    <p class="empty" role="alert">
      The plot could not be loaded.{' '}
      <button type="button" onClick={() => setChart(undefined)}>
        Try again
      </button>
    </p>
  ) : (
    <div ref={element} class="chart" role="img" aria-label="A line for each node of the legend" />
  )
}

export interface LegendEntry {
  readonly key: string | number
  readonly name: string
  readonly colour: string
  readonly isShown: boolean
  /** Its value, now or under the pointer. */
  readonly value: ComponentChildren
}

export function Legend(props: {
  readonly entries: readonly LegendEntry[]
  readonly toggle: (name: string) => void
}): VNode {
  const { entries, toggle } = props
  return (
    <div class="lines" role="toolbar" aria-label="Nodes in the plot" onKeyDown={moveFocus}>
      {entries.map(({ key, name, colour, isShown, value }, index) => (
        <button
          key={key}
          type="button"
          style={{ '--line': `var(--${colour})` }}
          tabIndex={index === 0 || entries.length <= SHORT_LEGEND ? 0 : -1}
          aria-pressed={isShown}
          onClick={() => toggle(name)}
        >
          <bdi>{label(name, 20)}</bdi> <b>{value}</b>
        </button>
      ))}
    </div>
  )
}

export function AllLines(props: { readonly isWhole: boolean; readonly toggle: () => void }): VNode {
  return (
    <button type="button" class="all" onClick={props.toggle}>
      {props.isWhole ? 'Hide all' : 'Show all'}
    </button>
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
