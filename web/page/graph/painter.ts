// Draws the shapes of one frame. States differ in shape as well as in colour.

import type { ViewNode } from '../../shared/view-model.ts'

export interface Point {
  readonly left: number
  readonly top: number
}

/** How a shape is drawn. `colour` is the name of a CSS variable. */
export interface Stroke {
  readonly colour: string
  readonly alpha?: number
  readonly width?: number
  readonly dash?: readonly number[]
}

interface Box extends Point {
  readonly width: number
  readonly height: number
}

const COLOURS = {
  here: 'accent',
  evasive: 'warn',
  silent: 'bad',
  asleep: 'warn',
  crashed: 'bad',
  unpowered: 'bad',
  gone: 'faint',
} as const
const SIGNS = {
  here: '',
  evasive: '?',
  silent: '!',
  asleep: 'z',
  crashed: '×',
  unpowered: '×',
  gone: '',
} as const

export class Painter {
  readonly #context: CanvasRenderingContext2D
  readonly #style: CSSStyleDeclaration
  readonly #colours = new Map<string, string>()
  readonly #width: number
  readonly #family: string
  /** The areas already drawn, which labels must not overlap. */
  readonly #taken: Box[] = []

  /** Clears the canvas. */
  constructor(canvas: HTMLCanvasElement) {
    const ratio = Math.min(2, devicePixelRatio)
    const width = Math.round(canvas.clientWidth * ratio)
    const height = Math.round(canvas.clientHeight * ratio)
    if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height })
    this.#width = canvas.clientWidth
    this.#style = getComputedStyle(canvas)
    this.#family = this.#style.fontFamily
    this.#context = Object.assign(canvas.getContext('2d')!, {
      textAlign: 'center',
      textBaseline: 'middle',
    })
    this.#context.setTransform(ratio, 0, 0, ratio, 0, 0)
    this.#context.clearRect(0, 0, width / ratio, height / ratio)
  }

  lines(pairs: readonly (readonly [Point, Point])[], stroke: Stroke): void {
    const context = this.#use(stroke)
    // Browsers draw many short paths faster than one that crosses itself.
    for (const [from, to] of pairs) {
      context.beginPath()
      context.moveTo(from.left, from.top)
      context.lineTo(to.left, to.top)
      context.stroke()
    }
  }

  /** Draws a circle: as an outline if `stroke` has a width, and otherwise filled. */
  circle({ left, top }: Point, radius: number, stroke: Stroke): void {
    const context = this.#use(stroke)
    context.arc(left, top, radius, 0, 2 * Math.PI)
    if (stroke.width === undefined) context.fill()
    else context.stroke()
  }

  /** Fills a polygon, and a margin around it. */
  island(corners: readonly Point[], margin: number, colour: string): void {
    for (const corner of corners) this.circle(corner, margin, { colour })
    const context = this.#use({ colour, width: 2 * margin })
    context.lineJoin = 'round'
    for (const { left, top } of corners) context.lineTo(left, top)
    context.closePath()
    context.fill()
    context.stroke()
  }

  node(at: Point, { kind, condition, death }: ViewNode, radius: number): void {
    const colour = kind === 'host' ? 'ink' : death ? 'bad' : COLOURS[condition]
    const sign = SIGNS[condition]
    const size = sign === '' ? radius : Math.max(7, radius)
    if (kind === 'browser')
      this.#box({ ...at, width: 1.5 * size, height: 2.3 * size }, size / 3, colour)
    else this.circle(at, size, { colour })
    if (condition === 'gone') this.circle(at, size - 1.5, { colour: 'page' })
    if (sign !== '')
      this.#write(sign, at, { font: `700 ${Math.round(1.4 * size)}px`, colour: 'page' })
    else if (kind === 'browser')
      this.#box(
        { left: at.left, top: at.top + 0.8 * size, width: size / 2, height: size / 8 },
        1,
        'page',
      )
    this.#taken.push({ left: at.left, top: at.top, width: 2 * size, height: 2 * size })
  }

  /** Draws text on a rounded background: a group, or a message. */
  plate(
    text: string,
    at: Point,
    { ground, colour, size }: { ground: string; colour: string; size: number },
  ): void {
    const font = `600 ${size}px`
    const box = this.#measure(text, at, font, { padding: 1.5 * size, height: 2 * size })
    this.#box(box, size, ground)
    this.#write(text, box, { font, colour })
    this.#taken.push(box)
  }

  /** Writes a name next to its node, if it fits or if `isNeeded`. */
  name(text: string, { left, top }: Point, radius: number, isNeeded: boolean): void {
    const font = `${isNeeded ? 600 : 400} ${radius > 12 ? 14 : 12}px`
    const below = this.#measure(text, { left, top: top + radius + 13 }, font, {
      padding: 6,
      height: 16,
    })
    const beside = [1, -1]
      .map((side) => ({ ...below, top, left: left + side * (radius + 3 + below.width / 2) }))
      .filter((box) => box.left > box.width / 2 && box.left < this.#width - box.width / 2)
    const free = [below, { ...below, top: top - radius - 12 }, ...beside].find(
      (box) => !this.#taken.some((other) => overlap(box, other)),
    )
    if (free === undefined && !isNeeded) return
    const box = free ?? below
    this.#box(box, 4, 'page')
    this.#write(text, box, { font, colour: 'ink' })
    this.#taken.push(box)
  }

  #measure(
    text: string,
    { left, top }: Point,
    font: string,
    { padding, height }: { padding: number; height: number },
  ): Box {
    this.#context.font = `${font} ${this.#family}`
    const width = this.#context.measureText(text).width + padding
    return {
      left: Math.max(width / 2, Math.min(left, this.#width - width / 2)),
      top: Math.max(height / 2, top),
      width,
      height,
    }
  }

  #write(
    text: string,
    { left, top }: Point,
    { font, colour }: { font: string; colour: string },
  ): void {
    this.#context.font = `${font} ${this.#family}`
    this.#use({ colour }).fillText(text, left, top + 0.5)
  }

  #box({ left, top, width, height }: Box, corner: number, colour: string): void {
    const context = this.#use({ colour })
    context.roundRect(left - width / 2, top - height / 2, width, height, corner)
    context.fill()
  }

  #use({ colour, alpha = 1, width = 1, dash = [] }: Stroke): CanvasRenderingContext2D {
    const value = this.#colours.get(colour) ?? this.#style.getPropertyValue(`--${colour}`)
    this.#colours.set(colour, value)
    const context = Object.assign(this.#context, {
      fillStyle: value,
      strokeStyle: value,
      globalAlpha: alpha,
      lineWidth: width,
    })
    context.setLineDash(dash)
    context.beginPath()
    return context
  }
}

function overlap(one: Box, other: Box): boolean {
  return (
    2 * Math.abs(one.left - other.left) < one.width + other.width &&
    2 * Math.abs(one.top - other.top) < one.height + other.height
  )
}
