/** Coloured output in the records that `lyre log` shows and searches. */

import t from 'tap'
import { LogFormatter } from '../../../../cli/subcommands/log/log-formatter.ts'
import { filterOf } from '../../../../cli/subcommands/log/settings.ts'
import { recordLine } from '../../../support/log-lines.ts'

const shown = (record: Parameters<typeof recordLine>[1]) =>
  new LogFormatter().describe(recordLine(1, record)).split(/ text +/)[1]

t.test('escape sequences leave nothing behind, and take no words with them', async (t) => {
  for (const text of [
    '\x1b[1;31mdisk\x1b[0m is \x1b[38:2::255:0:0mfull\x1b[m',
    '\x1b[2K\x1b[1G\x1b[?25ldisk is full\x1b(B\x1b7',
    '\x9b31mdisk is full',
    '\x1b]8;;file:///disk\x1b\\disk\x1b]8;;\x1b\\ is \x1b]0;title\x07full',
    '\x1b]disk is full\x1b[1;3',
    'disk is full\x1b',
  ])
    t.equal(shown({ text }), 'disk is full', JSON.stringify(text))
  t.equal(shown({ text: 'list[0m] [1;31m' }), 'list[0m] [1;31m')
})

t.test('fields and stacks lose their colours too', async (t) => {
  const fields = { '\x1b[1mwhy': ['\x1b[31mno room\x1b[0m'] }
  t.equal(
    shown({ text: 'Error\n\x1b[90m    at main\x1b[39m', fields }),
    'Error  why=["no room"]\n        at main',
  )
})

t.test('--text finds the words as they are shown', async (t) => {
  const line = recordLine(1, { text: '\x1b[31mERROR\x1b[0m disk' })
  t.same(
    ['error disk', '31m'].map((text) => filterOf({ text })(line)),
    [true, false],
  )
})
