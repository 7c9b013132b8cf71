/** The figures of several rounds, as rows of a table. */

import { InvalidArgumentError } from 'commander'

/** Figures by the heads of their columns. */
export type Figures = Record<string, number>

/** Parses a flag such as --rounds. */
export function parseCount(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text)
  throw new InvalidArgumentError('It has to be an integer from 1.')
}

/** The median of each column. */
export function mediansOf(all: readonly Figures[]): Figures {
  const median = (head: string) =>
    all.map((figures) => figures[head] as number).sort((a, b) => a - b)[all.length >> 1] as number
  return Object.fromEntries(Object.keys(all[0] ?? {}).map((head) => [head, median(head)]))
}

/** Keeps three digits of each figure. */
export function rounded(figures: Figures): Figures {
  return Object.fromEntries(
    Object.entries(figures).map(([head, figure]) => [head, Number(figure.toPrecision(3))]),
  )
}
