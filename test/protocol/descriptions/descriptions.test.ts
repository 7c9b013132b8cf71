/** The message with which a node describes itself. */

import t from 'tap'
import { utf8 } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import { encodeDescription } from '../../../protocol/descriptions/descriptions.ts'
import { decodeDescription, entryOfKey } from '../../../protocol/descriptions/reading.ts'

const DEEP = JSON.parse('['.repeat(30) + ']'.repeat(30))
const MANY = Array.from({ length: 1_025 }, (_, at) => ({ key: `${at}` }))
const messageOf = (values) => [utf8(JSON.stringify({ methods: [], values, settings: [], new: 1 }))]
const sent = (part, bytesMax = 1e6) => decodeDescription([encodeDescription([part], bytesMax)])

t.test('a message beyond a limit is refused (descriptions.md 2.1)', async (t) => {
  const wrong = [MANY, [{ key: 'a', schema: DEEP }], [{ key: 'a'.repeat(262_144) }], 7]
  for (const message of [[], [utf8('{')], [utf8('null')], ...wrong.map(messageOf)]) {
    t.throws(() => decodeDescription(message), WireError)
  }
})

t.test('only what does not fit is left out (descriptions.md 2.2)', async (t) => {
  const good = { map: 'm', key: 'good', schema: DEEP[0], default: false }
  for (const schema of [DEEP, { maximum: 1n }, { title: 'a'.repeat(32_768) }]) {
    const bad = { map: 'm', key: 'bad' }
    t.strictSame(sent({ settings: [{ ...bad, schema }, good] }).settings, [bad, good])
  }

  const values = [{ key: 'a', schema: {} }, { key: 'b' }]
  t.strictSame(sent({ values }, 90).values, [{ key: 'a' }, { key: 'b' }])
  t.has(sent({ values: MANY }), { values: { length: 1_024 }, isPartial: true })
})

t.test('an entry without its names is skipped (descriptions.md 2.3)', async (t) => {
  t.same(decodeDescription(messageOf([null, { key: 1 }, { key: 'a' }])).values, [{ key: 'a' }])
})

t.test('a key has its own entry, or the longest pattern (descriptions.md 3.4)', async (t) => {
  const entries = ['a*', 'ab*', 'ab'].map((key) => ({ key }))
  const found = ['ab', 'abc', 'ac', 'b'].map((key) => entryOfKey(entries, key)?.key)
  t.same(found, ['ab', 'ab*', 'a*', undefined])
})
