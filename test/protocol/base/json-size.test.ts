/** JSON is measured without being parsed. */

import t from 'tap'
import { utf8 } from '../../../protocol/base/bytes.ts'
import { jsonExcess, measureJson } from '../../../protocol/base/json-size.ts'

const measure = (json) => measureJson(utf8(json))

t.test('values and depth are counted, but not what stands in texts', async (t) => {
  t.same(measure('7'), { bytes: 1, values: 0, depth: 0 })
  t.same(measure('[1,{"a":2,"b":[3]},[4]]'), { bytes: 23, values: 10, depth: 3 })
  t.match(measure(JSON.stringify(['[{,"[[', '\\', '[,'])), { values: 3, depth: 1 })
  t.match(measure('["never closed, [['), { values: 1, depth: 1 })
})

t.test('the limit that JSON exceeds is named', async (t) => {
  const nested = (depth) => measure('['.repeat(depth) + ']'.repeat(depth))
  t.equal(jsonExcess(nested(1_000), 16_000), undefined)
  t.equal(jsonExcess(nested(1_001), 1e6), 'more than 1000 levels of nesting')
  t.equal(jsonExcess(measure('"abcd"'), 5), '6 bytes of JSON, and the limit is 5')
  t.equal(jsonExcess(measure('[1,2,3]'), 32), '3 values, and the limit is 2')
})
