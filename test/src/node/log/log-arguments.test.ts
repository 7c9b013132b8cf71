/**
 * log() takes what console, pino and winston take, and a stream finds the levels of their texts.
 */

import { inspect } from 'node:util'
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

t.test('the text has all arguments in order if the fields lose one', async (t) => {
  const error = new Error('no oven')
  for (const [values, text, fields] of [
    [['from', { mode: 1 }, 'to', { mode: 2 }], 'from {"mode":1} to {"mode":2}', { mode: 2 }],
    [['at', new Date(0), { door: 4 }], 'at 1970-01-01T00:00:00.000Z {"door":4}', { door: 4 }],
    [['has', new Set([1]), new Map([['a', 2]]), /b/], 'has [1] {"a":2} /b/', {}],
    [['got', { error: 5 }, error], 'got {"error":5} Error: no oven', { error }],
    [[{ a: 1 }, { a: 2 }, { a: 3 }], '{"a":1} {"a":2} {"a":3}', { a: 3 }],
    [['from', undefined, 'to', 3], 'from undefined to 3', undefined],
    [['from', 3, 'to', undefined], 'from 3 to undefined', undefined],
  ])
    t.strictSame(readLogArguments('info', values), { level: 'info', text, fields })
  t.match(readLogArguments('tank', ['has', { level: 5 }]), { text: /^has \{"level":5\}$/ })
})

t.test('no argument fills the placeholder of another', async (t) => {
  for (const [values, text] of [
    [['%s failed %d times', { id: 7 }, 3], '{"id":7} failed 3 times'],
    [['%j has %d%%', [1], 3], '[1] has 3%'],
    [['set %o', { mode: 1 }], 'set {"mode":1}'],
    [['%j and %O', 'a', [1]], '"a" and [1]'],
    [['at %s', new Date(0)], 'at 1970-01-01T00:00:00.000Z'],
    [['%d%% full', 80], '80% full'],
    [['it is %s', undefined], 'it is undefined'],
    [['%s and %s or %s', undefined, 2], 'undefined and 2 or %s'],
    [['%%s is %s', 'a place'], '%s is a place'],
    [['%chot %s', 'color: red', 'oven'], 'hot oven color: red'],
    [[new Error('bad %d'), 3], 'Error: bad %d 3'],
  ])
    t.equal(readLogArguments('info', values).text, text)
})

t.test('objects stay out of the text if the fields have them', async (t) => {
  class Room {
    number = 1
  }
  const broken = {
    get value(): never {
      throw new Error('no value')
    },
  }
  for (const [values, text] of [
    [['hot', { a: [1], b: undefined }, { a: [1], b: 2 }, {}, new Room()], 'hot'],
    [[{ room: 1 }, '%d degrees', 9], '9 degrees'],
    [['%d degrees', 9, { room: 1 }], '9 degrees'],
    [['GET /%d0', { status: 200 }], 'GET /%d0'],
    [['50%off', 3], '50%off 3'],
    [['opened', new Date(0), 'again'], 'opened again'],
    [['hot', { room: 1 }, undefined], 'hot'],
    [['hot', broken, { room: 1 }], 'hot'],
  ])
    t.equal(readLogArguments('info', values).text, text)
})

t.test('a level in colours is understood', async (t) => {
  const red = (text: string): string => `\x1b[31m${text}\x1b[39m`
  const level = red('error')
  t.equal(readLogArguments(level, ['hot']).level, 'error')
  for (const line of [
    JSON.stringify({ level, message: 'hot' }),
    JSON.stringify({ log: { level } }),
    red(JSON.stringify({ level: 'error', message: 'hot' })),
    inspect({ level, message: 'hot' }),
  ]) {
    const levels: string[] = []
    logStream({ log: (level) => levels.push(level) }).write(`${line}\n`)
    t.strictSame(levels, ['error'], JSON.stringify(line))
  }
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
  t.strictSame(levels, ['warning', 'error'])
})
