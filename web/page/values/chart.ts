// Draws a plot with uPlot. This is a bundle of its own, which the page loads for its first plot.

import UPlot from 'uplot'
import { localized } from '../text-formatting.ts'
import { ticksFor } from './axis-ticks.ts'
import { drawDots, nearestFilled } from './chart-intervals.ts'

export { savePoints } from './csv-download.ts'

const DAY_MS = 86_400_000
const FONT = '11px Inter, system-ui, sans-serif'
/** With more lines than this, a plot draws thin lines and no markers at the cursor. */
const FEW = 12
const BAND_OPACITY = 0.18
/** A shorter drag is a click. */
const DRAG_PIXELS_MIN = 8

export interface ChartLine {
  /** The name of a variable in the style sheet. */
  readonly colour: string
  readonly numbers: Numbers
  /** The area behind the line. */
  readonly band?: Band
}

type Numbers = readonly (number | null)[]

interface Band {
  readonly lows: Numbers
  readonly highs: Numbers
}

export interface ChartData {
  /** Wall-clock timestamps. */
  readonly times: number[]
  readonly lines: readonly ChartLine[]
  /** The words for 0 and 1, if the values are booleans or on/off. */
  readonly states: readonly string[] | undefined
  /** Whether each pair of times is an interval. The pointer then takes the nearest with a value. */
  readonly hasIntervals?: boolean
}

/** What a user does with a chart. */
export interface ChartHandlers {
  /** Called with the index of the timestamp under the pointer. */
  point(index: number | undefined): void
  /** Called with the wall-clock range that the user has selected by dragging. */
  select(fromAt: number, toAt: number): void
}

export class Chart {
  readonly #element: HTMLElement
  readonly #handlers: ChartHandlers
  readonly #observer = new ResizeObserver(() => this.#plot?.setSize(this.#size()))
  readonly #scheme = matchMedia('(prefers-color-scheme: dark)')
  #plot: UPlot | undefined
  #colours = ''
  #hasIntervals = false
  #labels: readonly string[] = []
  /** For each line, as positions on the axis. */
  #bands: readonly (Band | undefined)[] = []

  constructor(element: HTMLElement, handlers: ChartHandlers) {
    this.#element = element
    this.#handlers = handlers
    this.#observer.observe(element)
    // uPlot tracks only the mouse, so this moves its cursor for touch and pen.
    element.onpointermove = element.onpointerdown = ({ pointerType, clientX }) => {
      const left = clientX - (this.#plot?.over.getBoundingClientRect().left ?? 0)
      if (pointerType !== 'mouse') this.#plot?.setCursor({ left: Math.max(0, left), top: 1 })
    }
    element.onpointerleave = ({ pointerType }) => {
      // The figures of a tapped interval stay, while a live plot returns to its present values.
      if (pointerType === 'mouse' || !this.#hasIntervals)
        this.#plot?.setCursor({ left: -10, top: -10 })
    }
  }

  /**
   * Passes uPlot axis positions instead of raw values, because its own axes fail for very large,
   * very small and nearly equal values.
   */
  draw(data: ChartData): void {
    const { times, lines, states, hasIntervals = false } = data
    // A canvas keeps its colours, and the data of a past period never changes.
    this.#scheme.onchange = () => this.draw(data)
    this.#hasIntervals = hasIntervals
    let least = Number.POSITIVE_INFINITY
    let most = Number.NEGATIVE_INFINITY
    for (const numbers of lines.flatMap(({ numbers, band }) =>
      band ? [band.lows, band.highs] : [numbers],
    )) {
      for (const number of numbers) {
        if (number === null) continue
        least = Math.min(least, number)
        most = Math.max(most, number)
      }
    }

    const isSwitch = states !== undefined && least >= 0 && most <= 1
    const { labels, heightOf } = isSwitch
      ? { labels: states, heightOf: Number }
      : least > most
        ? { labels: ['', ''], heightOf: Number }
        : ticksFor(least, most)
    this.#labels = labels.map(localized)
    const heightsOf = (numbers: Numbers): (number | null)[] =>
      numbers.map((number) => (number === null ? null : heightOf(number)))
    const heights = lines.map(({ numbers }) => heightsOf(numbers))
    this.#bands = lines.map(
      ({ band }) => band && { lows: heightsOf(band.lows), highs: heightsOf(band.highs) },
    )

    const style = getComputedStyle(this.#element)
    const colours = ['soft', 'rule', ...lines.map(({ colour }) => colour)].map((name) =>
      style.getPropertyValue(`--${name}`),
    )
    if (colours.join() === this.#colours) {
      this.#plot?.setData([times, ...heights])
      return
    }

    this.#colours = colours.join()
    this.#plot?.destroy()
    this.#plot = new UPlot(this.#options(colours), [times, ...heights], this.#element)
  }

  close(): void {
    this.#observer.disconnect()
    this.#scheme.onchange = null
    this.#plot?.destroy()
  }

  #size(): { width: number; height: number } {
    return { width: Math.max(120, this.#element.clientWidth), height: this.#element.clientHeight }
  }

  #options([stroke = '', rule = '', ...colours]: readonly string[]): UPlot.Options {
    const isFew = colours.length <= FEW
    const axis = { stroke, font: FONT, grid: { stroke: rule, width: 1 }, ticks: { show: false } }
    let pointed: number | null = null

    return {
      ...this.#size(),
      ms: 1,
      padding: [6, 18, 0, 0],
      legend: { show: false },
      cursor: {
        y: false,
        drag: { setScale: false, dist: DRAG_PIXELS_MIN },
        dataIdx: (plot, series, closest, time) => {
          // uPlot asks for the times first, and then for each line.
          if (series === 0) pointed = this.#hasIntervals ? nearestFilled(plot, time) : closest
          return pointed
        },
        ...(!isFew && { points: { show: false } }),
      },
      scales: { y: { range: () => [-0.06, this.#labels.length - 0.94] } },
      series: [
        {},
        ...colours.map((colour) => {
          return { stroke: colour, width: isFew ? 1.5 : 1, paths: stepsOf, points: { show: false } }
        }),
      ],
      axes: [
        {
          ...axis,
          size: 22,
          // Leave more room between ticks once they are 30 seconds apart or less, because their
          // labels then include seconds.
          space: (_, _axis, from, to, width) => ((width * 30_000) / (to - from) < 42 ? 42 : 64),
          values: (_, times, _axis, _space, stepMs) => times.map((at) => timeLabel(at, stepMs)),
        },
        {
          ...axis,
          space: 1,
          size: () => 16 + 7 * Math.max(5, ...this.#labels.map(({ length }) => length)),
          splits: () => this.#labels.map((_, index) => index),
          values: () => [...this.#labels],
        },
      ],
      hooks: {
        drawAxes: [(plot) => drawBands(plot, this.#bands, colours)],
        draw: [(plot) => this.#hasIntervals && drawDots(plot, colours)],
        setCursor: [({ cursor }) => this.#handlers.point(cursor.idxs?.[0] ?? undefined)],
        setSelect: [(plot) => this.#handleSelect(plot)],
      },
    }
  }

  #handleSelect(plot: UPlot): void {
    const { left, width } = plot.select
    if (width === 0) return
    this.#handlers.select(plot.posToVal(left, 'x'), plot.posToVal(left + width, 'x'))
    plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false)
  }
}

/**
 * A value holds until the next one is set. The steps of uPlot would also draw a vertical line at
 * the end of each gap.
 */
function stepsOf(plot: UPlot, series: number): UPlot.Series.Paths {
  const stroke = new Path2D()
  const times = plot.data[0]
  const heights = plot.data[series] ?? []
  const xOf = (index: number): number =>
    Math.round(plot.valToPos(times[Math.min(index, times.length - 1)]!, 'x', true))
  const yOf = (height: number): number => Math.round(plot.valToPos(height, 'y', true))
  let held: number | null = null
  for (let index = 0; index <= heights.length; index++) {
    const height = heights[index] ?? null
    if (height === held) continue
    if (held !== null) stroke.lineTo(xOf(index), yOf(held))
    if (height !== null) stroke[held === null ? 'moveTo' : 'lineTo'](xOf(index), yOf(height))
    held = height
  }
  return { stroke }
}

function drawBands(
  plot: UPlot,
  bands: readonly (Band | undefined)[],
  colours: readonly string[],
): void {
  const { ctx } = plot
  const times = plot.data[0]
  const xOf = (index: number): number =>
    Math.round(plot.valToPos(times[Math.min(index, times.length - 1)]!, 'x', true))

  ctx.save()
  ctx.globalAlpha = BAND_OPACITY
  for (const [line, band] of bands.entries()) {
    ctx.fillStyle = colours[line] ?? ''
    for (const [index, low] of band?.lows.entries() ?? []) {
      if (low === null) continue
      const top = plot.valToPos(band?.highs[index] ?? low, 'y', true)
      // A step that is narrower than a pixel may be the peak, unless the last one has drawn it.
      const isRepeated =
        band?.lows[index - 1] === low && band.highs[index - 1] === band.highs[index]
      const width = Math.max(xOf(index + 1) - xOf(index), isRepeated ? 0 : 1)
      ctx.fillRect(xOf(index), top, width, plot.valToPos(low, 'y', true) - top)
    }
  }
  ctx.restore()
}

function timeLabel(at: number, stepMs: number): string {
  const date = new Date(at)
  const time = date.toTimeString().slice(0, stepMs < 60_000 ? 8 : 5)
  if (stepMs < 1_000) return `${time.slice(3)}.${Math.floor(date.getMilliseconds() / 100)}`
  return stepMs >= DAY_MS || time === '00:00' ? date.toDateString().slice(4, 10) : time
}
