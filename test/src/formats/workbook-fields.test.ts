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

/** The minimum, mean, maximum and sum of two readings, as a spreadsheet shows them. */
function shown(min: number, max: number): string[] {
  return figureCellsOf([], NUMBER, [2, min, max, min + max]).map((cell) =>
    typeof cell === 'number' ? String(cell) : cell.number.toFixed(cell.format),
  )
}

t.test('a figure with up to six decimals is shown in full, without its noise', async (t) => {
  t.strictSame(shown(1.0256, 1.0346), ['1.0256', '1.0301', '1.0346', '2.0602'])
  t.strictSame(shown(0.1 + 0.2, 4_759.277_000_000_045), ['0.3', '2379.789', '4759.277', '4759.577'])
  t.strictSame(figureCellsOf([], NUMBER, [1, 0, 123_456.123_456, 0])[2], {
    number: 123_456.123_456,
    format: 6,
  })
})

t.test('a longer figure is shown with seven digits, and its cell is exact', async (t) => {
  const float = Math.fround(21.3)
  t.strictSame(shown(float, float), ['21.30000', '21.30000', '21.30000', '42.60000'])
  t.strictSame(figureCellsOf([], NUMBER, [1, float, float, float])[0], { number: float, format: 5 })
  t.strictSame(shown(-4.2e-7, 0), ['-0.0000004200000', '-0.0000002100000', '0', '-0.0000004200000'])
})

t.test('the rest of a subtraction is shown as zero, and does not lengthen the mean', async (t) => {
  t.strictSame(shown(0.1 + 0.2 - 0.3, 20), ['0.00', '10.00', '20', '20'])
  t.strictSame(shown(-0.3, 0.1 + 0.2), ['-0.3', '0.000', '0.3', '0.000'])
  t.equal(shown(4.2e-7, 20)[0], '0.0000004200000')
})

t.test('a mean has at least two decimals, and three digits below 1', async (t) => {
  t.strictSame([shown(1, 2)[1], shown(0.01, 0.02)[1]], ['1.50', '0.0150'])
})

t.test('a label chooses the figures of its field', async (t) => {
  const cellsWith = (figures, column = NUMBER) =>
    figureCellsOf([{ name: 'a', title: 'A', figures }], column, [2, 0, 1, 1])
  const boolean = { ...NUMBER, isBoolean: true }
  t.strictSame(cellsWith(['min', 'max']), [0, 1])
  t.strictSame(cellsWith(['min', 'max'], boolean), [{ number: 0.5, format: 'share' }])
  t.strictSame([cellsWith([]), cellsWith([], boolean)], [[], []])
})

t.test('a text of more than 15 digits stays text', async (t) => {
  t.equal(readingCellOf('1767225600.123456'), '1767225600.123456')
  t.same(readingCellOf('1767225600.12345'), { number: 1767225600.12345, format: 5 })
})
