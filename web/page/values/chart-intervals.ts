// Makes each interval of a chart easy to see and to tap. An interval is a pair of equal points.

import UPlot from 'uplot'

const DOT_RADIUS = 2.5

/**
 * Draws a dot for each interval that stands alone, or whose piece of line is shorter than a dot.
 */
export function drawDots(plot: UPlot, colours: readonly string[]): void {
  const { ctx } = plot
  const [times, ...lines] = plot.data
  const radius = DOT_RADIUS * UPlot.pxRatio
  const xOf = (index: number): number => plot.valToPos(times[index]!, 'x', true)

  ctx.save()
  for (const [line, heights] of lines.entries()) {
    ctx.fillStyle = colours[line] ?? ''
    for (const [first, last] of piecesOf(heights)) {
      if (last > first + 1 && xOf(last) - xOf(first) > 2 * radius) continue
      for (let index = first; index < last; index += 2) {
        const x = (xOf(index) + xOf(index + 1)) / 2
        ctx.beginPath()
        ctx.arc(x, plot.valToPos(heights[index]!, 'y', true), radius, 0, 2 * Math.PI)
        ctx.fill()
      }
    }
  }
  ctx.restore()
}

/** The index of the point next to a time at which some line has a value. */
export function nearestFilled(plot: UPlot, time: number): number | null {
  const [times, ...lines] = plot.data
  let nearest: number | null = null
  let nearestMs = Number.POSITIVE_INFINITY
  for (let index = 0; index < times.length; index++) {
    const ms = Math.abs(times[index]! - time)
    if (ms >= nearestMs || lines.every((heights) => heights[index] === null)) continue
    nearest = index
    nearestMs = ms
  }
  return nearest
}

/** The stretches of a line between its holes. */
function* piecesOf(heights: ArrayLike<unknown>): Generator<[first: number, last: number]> {
  let first = 0
  for (let index = 0; index <= heights.length; index++) {
    if (typeof heights[index] === 'number') continue
    if (index > first) yield [first, index - 1]
    first = index + 1
  }
}
