/** The conversion of fields with a secret. */

import t from 'tap'
import { convertedJsonFor } from '../../../protocol/log/fields.ts'

const SECRET = 'pass"word'
const hide = (text) => text.replaceAll(SECRET, '$KEY').replaceAll('471108', '$PIN')

t.test('each key and value is hidden before it is escaped (log.md 5.10)', async (t) => {
  const fields = {
    [SECRET]: [`is ${SECRET}`, 471_108, 7, new Map([[SECRET, true]])],
    bytes: [Buffer.from(SECRET), Buffer.from('a')],
    error: Object.assign(new Error(SECRET), { stack: SECRET }),
  }
  t.strictSame(JSON.parse(convertedJsonFor(fields, hide)), {
    $KEY: ['is $KEY', '$PIN', 7, { $KEY: true }],
    bytes: ['[9 bytes with a secret]', '[1 bytes: 61]'],
    error: { name: 'Error', message: '$KEY', stack: '$KEY' },
  })
})

t.test('a credential is masked by its key, at any depth (log.md 5.11)', async (t) => {
  const field = (key, value) => (key === 'token' ? '[hidden]' : value)
  const mask = Object.assign((text) => text, { field })
  const fields = { token: { id: 1 }, list: [new Map([['token', 7]])], tokenCount: 2 }
  t.strictSame(JSON.parse(convertedJsonFor(fields, mask)), {
    token: '[hidden]',
    list: [{ token: '[hidden]' }],
    tokenCount: 2,
  })
})

t.test(
  'the rules can leave a field out, and reach the summary of an error (log.md 5.13)',
  async (t) => {
    const replaced = new Map([
      ['sql', undefined],
      ['message', '[hidden]'],
    ])
    const field = (key, value) => (replaced.has(key) ? replaced.get(key) : value)
    const mask = Object.assign((text) => text, { field })
    const error = Object.assign(new Error(SECRET), { stack: undefined, sql: SECRET })
    t.strictSame(JSON.parse(convertedJsonFor({ error, deep: [[[[[[[error]]]]]]] }, mask)), {
      error: { name: 'Error', message: '[hidden]' },
      deep: [[[[[[['[hidden]']]]]]]],
    })
  },
)
