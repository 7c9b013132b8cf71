/** The width of texts, and where rows break. */

import t from 'tap'
import { breakRows, textWidth, wrapLine } from '../../../cli/terminal/text-width.ts'

t.test('East Asian characters and emoji take two columns, marks none', async (t) => {
  for (const [text, width] of [
    ['hello', 5],
    ['日本語', 6],
    ['한글', 4],
    ['\ufe10\u2329', 4],
    ['😀', 2],
    ['👩‍👩‍👧', 2],
    ['e\u0301', 1],
    ['❤\ufe0f', 2],
    ['⏎⇥…', 3],
  ] as const) {
    t.equal(textWidth(text), width, text)
  }
})

t.test('rows fit the width, and the cursor is before its character', async (t) => {
  const broken = breakRows('ab日本c', { columns: 3, cursor: 3 })
  t.same(
    broken.rows.map(({ text }) => text),
    ['ab', '日', '本c'],
  )
  t.match(broken, { row: 2, column: 0 })
  t.match(breakRows('abc', { columns: 3, cursor: 3 }), { row: 1, column: 0 })
  t.match(breakRows('', { columns: 3, cursor: 0 }), { row: 0, column: 0 })
})

t.test('rows break between words, or within a word that is too long', async (t) => {
  const rowsOf = (text: string, columns: number) =>
    breakRows(text, { columns, cursor: 0 }).rows.map((row) => row.text)
  t.same(rowsOf('CHAT> good morning ada', 12), ['CHAT> good ', 'morning ada'])
  t.same(rowsOf('see aaaaaaaaaaaaaa b', 8), ['see ', 'aaaaaaaa', 'aaaaaa b'])
  t.match(breakRows('good morning', { columns: 8, cursor: 7 }), { row: 1, column: 2 })
})

t.test('a printed line is indented from its second row on, in its colours', async (t) => {
  const shape = { columns: 14, indent: 2 }
  t.equal(wrapLine('good morning to all of you', shape), 'good morning\n  to all of\n  you')
  t.equal(
    wrapLine('\x1b[2m14:02\x1b[22m \x1b[31mada\x1b[39m: hello', shape),
    '\x1b[2m14:02\x1b[22m \x1b[31mada\x1b[39m:\n  hello',
  )
  t.equal(wrapLine('\x1b[1m12345678901234\x1b[22m', shape), '\x1b[1m12345678901234\x1b[22m')
  t.equal(wrapLine('日本語日本語日本語', shape), '日本語日本語日\n  本語')
})

t.test('characters stay whole anywhere in a long text', async (t) => {
  for (let shift = 0; shift < 20; shift++) {
    t.equal(textWidth('x'.repeat(shift) + '👨‍👩‍👧🇩🇪e\u0301👍🏽'.repeat(100)), shift + 700)
  }
})

t.test('a printed URL stays one piece, unlike another long word', async (t) => {
  const rowsOf = (line: string) => wrapLine(line, { columns: 14, indent: 2 }).split('\n  ')
  const url = 'https://example.org/日本語?pump=1'
  t.same(rowsOf(url), [url])
  t.same(rowsOf(`see (${url}) for all of it`), ['see', `(${url})`, 'for all of', 'it'])
  t.same(rowsOf(`${url} ${url}`), [url, url])
  t.same(rowsOf(`\x1b[31mada\x1b[39m: ${url}`), ['\x1b[31mada\x1b[39m:', url])
  t.same(rowsOf('a tcp://b c and more'), ['a tcp://b c', 'and more'])
  t.same(rowsOf('x'.repeat(16)), ['x'.repeat(14), 'xx'])
})
