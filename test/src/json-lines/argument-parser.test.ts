/** Data on the command line. */

import t from 'tap'
import { parseData } from '../../../src/json-lines/argument-parser.ts'

const parse = (word) => parseData(word, 1e6)

t.test('JSON is data, and ordinary words are texts without a warning', async (t) => {
  t.strictSame(parse('\ufeff{"copies":2}\r\n'), { value: { copies: 2 } })
  for (const word of [
    '',
    ' open ',
    "it's",
    '007',
    '192.168.1.5',
    '[INFO] started',
    '12:30',
    '-',
    '#ff0000',
    '//nas/share',
  ]) {
    t.strictSame(parse(word), { value: word }, word)
  }
})

t.test('a text that is almost JSON gets a warning', async (t) => {
  for (const word of [
    ...['{"copies":2,}', '{copies:2}', "'{copies:2}'", "{'a':1}", '[1,2', '[a,b]', '{“a”:1}'],
    ...['"open', "'open'", 'False', 'None', '$true', '.5', '21,5', '+5', 'NaN'],
    ...['// winter\n{"a":1}', '/* winter */ [1]', '21 // warm'],
  ]) {
    t.match(parse(word), { value: word, warning: /is not JSON/ }, word)
  }
})

t.test('a long number stays a text, and is refused inside of JSON', async (t) => {
  for (const word of ['89490200001234567891', '1234567890.98765432101', '12345e678']) {
    t.match(parse(word), { value: word, warning: /lose digits/ }, word)
    t.throws(() => parse(`{"id":${word}}`), /put it in double quotes/)
  }
})
