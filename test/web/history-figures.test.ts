/** The figures that a plot of History draws and names. */

import t from 'tap'
import { extremesOf, figuresAt, seriesOf } from '../../web/page/history/history-figures.ts'

const LINE = { mins: [1], means: [2], maxes: [4], sums: [6], counts: [3] }

for (const [figures, drawn, extremes, pointed] of [
  [undefined, [2, 1, 4], '1 to 4', '2 (1 to 4), sum 6'],
  [['min', 'mean', 'max'], [2, 1, 4], '1 to 4', '2 (1 to 4)'],
  [['mean'], [2], '2', 'mean 2'],
  [['min', 'max'], [4, 1, 4], '1 to 4', 'min 1, max 4'],
  [['max'], [4], '4', 'max 4'],
  [['sum'], [6], '6', 'sum 6'],
]) {
  t.test(`a field with the figures [${figures ?? 'all'}] shows only those`, async (t) => {
    const field = { isBoolean: false, figures }
    const { numbers, band } = seriesOf(LINE, field)
    t.same([numbers, ...Object.values(band ?? {})].flat(), drawn)
    t.equal(extremesOf(LINE, field), extremes)
    t.equal(figuresAt(0, LINE, field).replaceAll('\u00a0', ' '), pointed)
  })
}
