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
