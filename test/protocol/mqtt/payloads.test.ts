import t from 'tap'
import { fromUtf8, utf8 } from '../../../protocol/base/bytes.ts'
import {
  bridgeOf,
  decodeAnswer,
  decodeCall,
  decodeInfo,
  decodeJson,
  decodeShout,
  decodeValue,
  EMPTY,
  encodeCall,
  encodeExactly,
  encodeJson,
  encodeShout,
  encodeSiteOnline,
  encodeStatus,
  encodeValue,
  FORGOTTEN,
  isForgotten,
  isOnline,
  restamp,
  VALUE_GONE,
} from '../../../protocol/mqtt/payloads.ts'

const body = (text, userProperties?) => ({ payload: utf8(text), properties: { userProperties } })

t.test('the online of a site expires, and names its bridge (mqtt.md 2.2)', async (t) => {
  const online = encodeSiteOnline('abc', 7.4, '1,2')
  t.same(online.properties, {
    messageExpiryInterval: 60,
    userProperties: { bridge: 'abc', 'sent-at': '7', digest: '1,2' },
  })
  t.equal(bridgeOf(online), 'abc')
  t.same([online, encodeStatus(false), EMPTY].map(isOnline), [true, false, false])
})

t.test('an info has a uuid, groups and methods (mqtt.md 2.3)', async (t) => {
  const info = { uuid: '0'.repeat(32), groups: ['G'], methods: { lamp: ['set'] } }
  t.same(decodeInfo(encodeJson(info)), info)
  t.equal(decodeInfo(EMPTY), undefined)
  for (const wrong of [undefined, { ...info, groups: [''] }, { ...info, methods: { lamp: 1 } }]) {
    t.throws(() => decodeInfo(encodeJson(wrong)), /needs the fields/)
  }
})

t.test(
  'a value keeps its type and its options, and ages while it is stored (mqtt.md 3.2, 3.3)',
  async (t) => {
    const terms = { group: 'a\nb', keepMs: 9, ageMs: 5 }
    t.same(encodeValue({ value: 'on', ...terms }, 100), {
      payload: utf8('"on"'),
      properties: {
        contentType: 'application/json',
        userProperties: { 'age-ms': '5', 'sent-at': '100', group: 'a%0Ab', 'keep-ms': '9' },
      },
    })
    for (const value of [null, { a: [1] }, Uint8Array.of(1, 2), Uint8Array.of()]) {
      t.strictSame(decodeValue(encodeValue({ value, ...terms }, 100), 150), {
        value,
        ...terms,
        ageMs: 55,
      })
    }
    t.same(decodeValue(body('1'), 150), { value: 1, group: undefined, keepMs: 0, ageMs: 0 })
    t.equal(
      decodeValue(encodeValue({ value: 1, group: undefined, keepMs: 0, ageMs: 3 }, 0)).ageMs,
      3,
    )
    t.strictSame([decodeValue(VALUE_GONE), decodeValue(EMPTY)], [undefined, undefined])
  },
)

t.test('a shout keeps its frames (mqtt.md 4.1)', async (t) => {
  t.same(encodeShout([utf8('a'), utf8('bc')]), body('abc', { frames: '[1,2]' }))
  for (const frames of [[], [''], ['a', '', 'bc']]) {
    t.same(decodeShout(encodeShout(frames.map(utf8))).map(fromUtf8), frames)
  }
  for (const frames of ['[1]', '3', '[-1,2]'])
    t.throws(() => decodeShout(body('abc', { frames })), /lengths/)
})

t.test(
  'a call is an array with a limited time, and may have bytes (mqtt.md 5.2, 5.3)',
  async (t) => {
    const args = [{ data: Uint8Array.of(255) }, { base64: 'x', other: 1 }]
    const call = encodeCall({ args, timeoutMs: Infinity })
    t.match(fromUtf8(call.payload), '[{"data":{"base64":"/w=="}}')
    t.strictSame(decodeCall(call), { args, timeoutMs: 3_600_000 })
    t.equal(decodeCall(body('[]', { 'timeout-ms': 'soon' })).timeoutMs, 30_000)
    t.throws(() => decodeCall(body('true')), /no JSON array/)
    t.throws(() => decodeCall(body('[{"base64":"!"}]')), /no base64/)
  },
)

t.test('an answer is a result or an error (mqtt.md 5.3)', async (t) => {
  t.same(decodeAnswer(body('{"result":1}')), { result: 1 })
  t.same(decodeAnswer(body('{"error":{"code":"a","message":"b"}}')), {
    error: { code: 'a', message: 'b' },
  })
  t.throws(() => decodeAnswer(body('1')), /no JSON object/)
  t.throws(() => decodeAnswer(body('{"error":"a"}')), /code and message/)
})

t.test('unreadable JSON is refused without its content (mqtt.md 6.1)', async (t) => {
  t.throws(() => decodeJson(body('secret')), { message: 'it is no JSON (mqtt.md 6.1)' })
  t.throws(() => decodeJson(body('['.repeat(2_000))), /levels of nesting/)
})

t.test(
  'objects that look like bytes and missing arguments cross as they are (mqtt.md 5.5)',
  async (t) => {
    const args = [undefined, [Uint8Array.of(1), { base64: 'aGk=' }], null, { base64: 'data:,' }]
    const call = encodeCall({ args, timeoutMs: 1 })
    t.has(call.properties.userProperties, { literal: '1,2', missing: '0' })
    t.strictSame(decodeCall(call).args, args)
    const result = [{ base64: 'aGk=', other: undefined }, Uint8Array.of(2)]
    t.strictSame(decodeAnswer(encodeExactly({ result })).result, [{ base64: 'aGk=' }, result[1]])
    t.throws(() => encodeExactly(Array(9_000).fill({ base64: '' })), /more than 8192 objects/)
  },
)

t.test(
  'a status that is forgotten differs from one that is only deleted (mqtt.md 2.9)',
  async (t) => {
    t.same([FORGOTTEN.payload.length, isForgotten(FORGOTTEN), isForgotten(EMPTY)], [0, true, false])
  },
)

t.test('a value that is sent again has its present age', async (t) => {
  const value = { value: 1, group: undefined, keepMs: 0 }
  const first = encodeValue({ ...value, ageMs: 5 }, 100)
  t.same(restamp(first, 130), encodeValue({ ...value, ageMs: 35 }, 130))
  t.equal(restamp(EMPTY, 130), EMPTY)
})
