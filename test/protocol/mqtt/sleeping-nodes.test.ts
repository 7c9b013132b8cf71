import t from 'tap'
import { utf8 } from '../../../protocol/base/bytes.ts'
import { EMPTY, encodeValue } from '../../../protocol/mqtt/payloads.ts'
import {
  decodeSleeper,
  encodeClock,
  encodeKeptStatus,
  isAsleep,
} from '../../../protocol/mqtt/sleeping-nodes.ts'

/** It was sent at 1,000 on the clock of their bridge, half a second old. */
const STORED = new Map([
  ['long', encodeValue({ value: 1, group: undefined, keepMs: 60_000, ageMs: 500 }, 1_000)],
  ['broken', { payload: utf8('{') }],
])

function storedFor(seconds, { payload, properties }) {
  const messageExpiryInterval = properties.messageExpiryInterval - seconds
  return { payload, properties: { ...properties, messageExpiryInterval } }
}

function read(status, clock) {
  const { goneMs, values } = decodeSleeper(status, STORED, clock)
  return [goneMs, ...Array.from(values, ([key, { ageMs }]) => `${key} ${ageMs}`)]
}

const ASLEEP = encodeKeptStatus('a', 100, 3_000)
const AWAKE = encodeKeptStatus('a', undefined, 3_000)

t.test(
  'the clock of its site tells how long a node has slept (mqtt.md 2.7, mqtt.md 2.8)',
  async (t) => {
    t.same(read(ASLEEP, storedFor(10, encodeClock('a', 5_000))), [12_100, 'long 14500'])
    t.same([isAsleep(ASLEEP), isAsleep(AWAKE)], [true, false])
  },
)

t.test(
  'a node that was here counts as gone since the first missed tick (mqtt.md 2.8)',
  async (t) => {
    t.same(read(AWAKE, storedFor(30, encodeClock('a', 5_000))), [10_000, 'long 34500'])
  },
)

t.test(
  'without the clock of its bridge, no time has passed for a node (mqtt.md 2.8)',
  async (t) => {
    t.same(read(ASLEEP, storedFor(10, encodeClock('b', 5_000))), [100, 'long 2500'])
    t.same(read(AWAKE, EMPTY), [0, 'long 2500'])
  },
)
