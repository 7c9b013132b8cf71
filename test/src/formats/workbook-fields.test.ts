/** The cells that a workbook has for the fields of a feed. */

import t from 'tap'
import { figureCellsOf, readingCellOf } from '../../../src/formats/workbook-fields.ts'

const NUMBER = { name: 'a', isBoolean: false }

t.test('a reading has a format that shows all its digits', async (t) => {
  const cells = ['20', '4.10', '123456789012345', 123_456_789_012, 20].map(readingCellOf)
  t.strictSame(cells, [
    { number: 20, format: 0 },
    { number: 4.1, format: 2 },
    { number: 123_456_789_012_345, format: 0 },
    { number: 123_456_789_012, format: 0 },
    20,
  ])
})

t.test(
  'a figure with more than six decimals is exact, and has the format of the mean',
  async (t) => {
    t.strictSame(figureCellsOf([], NUMBER, [2, 1.000001, 2.0000001, 3.0000011]), [
      1.000001,
      { number: 1.50000055, format: 2 },
      { number: 2.0000001, format: 2 },
      { number: 3.0000011, format: 2 },
    ])
  },
)

t.test('a label chooses the figures of its field', async (t) => {
  const cellsWith = (figures, column = NUMBER) =>
    figureCellsOf([{ name: 'a', title: 'A', figures }], column, [2, 0, 1, 1])
  const boolean = { ...NUMBER, isBoolean: true }
  t.strictSame(cellsWith(['min', 'max']), [0, 1])
  t.strictSame(cellsWith(['min', 'max'], boolean), [{ number: 0.5, format: 'share' }])
  t.strictSame([cellsWith([]), cellsWith([], boolean)], [[], []])
})
