import t from 'tap'
import { sanitize } from '../../../src/base/wording.ts'

t.test('the lines of a text stay apart, and its last line break goes', async (t) => {
  for (const end of ['\n', '\r\n', '\r', '\u2028']) t.equal(sanitize(`12${end}34${end}`), '12 ⏎ 34')
})
