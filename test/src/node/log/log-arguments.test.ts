/**
 * log() takes what console, pino and winston take, and a stream finds the levels of their texts.
 */

import t from 'tap'
import { logStream } from '../../../../src/index.ts'
import { levelOfText } from '../../../../src/node/log/foreign-levels.ts'
import { readLogArguments } from '../../../../src/node/log/log-arguments.ts'

t.test('each habit of another logger gives a level, a text and fields', async (t) => {
  const error = new TypeError('no oven')
  const circle = {}
  Object.assign(circle, { circle })
  for (const [[level, ...values], wanted] of [
    [
      ['warn', 'hot', { celsius: 9 }],
      ['warning', 'hot', { celsius: 9 }],
    ],
    [
      ['error', error],
      ['error', 'TypeError: no oven', { error }],
    ],
    [
      ['fatal', 'failed:', error],
      ['error', 'failed:', error],
    ],
    [
      [30, { celsius: 9 }, 'hot'],
      ['info', 'hot', { celsius: 9 }],
    ],
    [
      ['info', { celsius: 9 }],
      ['info', '{"celsius":9}', { celsius: 9 }],
    ],
    [
      ['info', 7, null, [1n], Symbol('x')],
      ['info', '7 null ["1"] Symbol(x)', undefined],
    ],
    [
      ['info', undefined],
      ['info', 'undefined', undefined],
    ],
    [[{ level: 'warn', message: 'hot', room: 1 }], ['warning', 'hot', { room: 1 }]],
    [
      ['toString', 'hot'],
      [undefined, 'hot', { level: 'toString' }],
    ],
    [
      ['it is hot', 9],
      [undefined, 'it is hot 9', undefined],
    ],
    [[error], [undefined, 'TypeError: no oven', { error }]],
  ])
    t.strictSame(Object.values(readLogArguments(level, values)), wanted)
  t.equal(readLogArguments('info', ['%s has %d%', 'bob', 3, 'more']).text, 'bob has 3% more')
  for (const value of [circle, Object.create(null)])
    t.match(readLogArguments('info', [value]), { text: /^\{/ })
})

t.test('a line of a text format has its level, and an ordinary line has none', async (t) => {
  for (const [line, level] of [
    ['error: no oven {"room":1}', 'error'],
    ['\x1b[33mwarn\x1b[39m:    hot', 'warning'],
    ['2027-01-01 10:00:00 [oven] debug: warm', 'debug'],
    ['2027-01-01T10:00:00.000Z [WARN] hot', 'warning'],
    ["{ message: 'hot', level: 'warn' }", 'warning'],
    ['http://oven/ is up', undefined],
    ['2027-01-01 [http] error: upstream is down', 'error'],
    ['2027/01/01 05:00:00 http: panic serving', undefined],
    ['config: loaded', undefined],
    ['there was no error: fine', undefined],
  ])
    t.equal(levelOfText(line), level, JSON.stringify(line))
})

t.test('the level in a line of text never lowers that of its stream', async (t) => {
  const levels = []
  logStream({ log: (level) => levels.push(level) }, { level: 'warning' }).write(
    'debug: a\nerror: b\n',
  )
  t.same(levels, ['warning', 'error'])
})
