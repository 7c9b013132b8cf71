// The time that zoomed plots show, and the buttons that change it.

import type { VNode } from 'preact'
import { IconButton, type PaneProps } from '../shared-components.tsx'
import { dayTime } from '../text-formatting.ts'

/** Renders nothing unless the plots are zoomed. */
export function ZoomBar({ pageState, viewModel }: PaneProps): VNode | null {
  const { plots, clockOffsetMs } = pageState
  if (plots.zoom === undefined || plots.all.length === 0) return null

  const { fromAt, toAt } = plots.zoom
  const move = (from: number, to: number) => (): void => {
    plots.move([from, to], viewModel.now)
    pageState.change({})
  }
  const follow = (): void => {
    plots.zoomTo(undefined, viewModel.now)
    pageState.change({})
  }

  return (
    <fieldset class="zoom" aria-label="Zoom">
      <IconButton name="earlier" title="Earlier" onClick={move(-0.5, -0.5)} />
      <span>
        {dayTime(fromAt + clockOffsetMs)} – {dayTime(toAt + clockOffsetMs)}
      </span>
      <IconButton name="later" title="Later" onClick={move(0.5, 0.5)} />
      <IconButton name="wider" title="Zoom out" onClick={move(-0.5, 0.5)} />
      <button type="button" onClick={follow}>
        Now
      </button>
    </fieldset>
  )
}
