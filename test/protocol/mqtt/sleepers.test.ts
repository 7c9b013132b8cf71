import t from 'tap'
import { utf8 } from '../../../protocol/base/bytes.ts'
import { encodeStatus, encodeValue } from '../../../protocol/mqtt/payloads.ts'
import { decodeSleeper, encodeKeptStatus } from '../../../protocol/mqtt/sleepers.ts'

/** Both were sent at 1,000 on the clock of their bridge, half a second old. */
const STORED = new Map([
  ['long', encodeValue({ value: 1, group: undefined, keepMs: 60_000, ageMs: 500 }, 1_000)],
  ['short', encodeValue({ value: 2, group: undefined, keepMs: 9_000, ageMs: 500 }, 1_000)],
  ['broken', { payload: utf8('{') }],
])

function storedFor(seconds, { payload, properties }) {
  const messageExpiryInterval = properties.messageExpiryInterval - seconds
  return { payload, properties: { ...properties, messageExpiryInterval } }
}

function read(status) {
  const { goneMs, values } = decodeSleeper(status, STORED)
  return [goneMs, ...Array.from(values, ([key, { ageMs }]) => `${key} ${ageMs}`)]
}

t.test('the expiry of its status tells how long a node has slept (mqtt.md 2.7)', async (t) => {
  t.same(read(storedFor(10, encodeKeptStatus(100, 3_000))), [10_100, 'long 12500'])
})

t.test('a node that was here counts as gone since its youngest value (mqtt.md 2.7)', async (t) => {
  t.same(read(storedFor(10, encodeKeptStatus(undefined, 3_000))), [12_500, 'long 12500'])
})

t.test('the values of an earlier bridge go on with the age that they were sent with', async (t) => {
  t.same(read(encodeStatus(true)), [500, 'long 500', 'short 500'])
})
