/** The message in which a node tells its status. */

import t from 'tap'
import { utf8 } from '../../../protocol/base/bytes.ts'
import {
  channelOfAcknowledgement,
  decodeStatus,
  encodeStatus,
  STATUS_BYTES_MAX,
  taggedName,
  wholeTextOf,
} from '../../../protocol/status/status.ts'
import { wholeList } from '../../support/list-patterns.ts'

const PROBLEM = {
  code: 'feed-gap',
  subject: 'a',
  text: 'lost',
  severity: 'problem',
  ageMs: 5,
  count: 147,
}
const STATUS = {
  uptimeMs: 7,
  version: '9c1e07b2',
  peerCount: 3,
  problems: [PROBLEM],
  omittedCount: 0,
}
const decode = (json: unknown) => decodeStatus(utf8(JSON.stringify(json)))

t.test('a status is JSON, whose unknown fields are ignored (status.md 3.2)', async (t) => {
  t.same(JSON.parse(Buffer.from(encodeStatus(STATUS)).toString()), STATUS)
  t.strictSame(decode({ ...STATUS, later: 1 }), STATUS)
  t.equal(decode({ ...STATUS, version: 7 }).version, null)
})

t.test('the problems that do not fit are counted (status.md 3.1)', async (t) => {
  const problems = Array(100).fill({ ...PROBLEM, text: 'ä'.repeat(400) })
  for (const bytesMax of [1_000, 1_000_000]) {
    const bytes = encodeStatus({ ...STATUS, problems, omittedCount: 5 }, bytesMax)
    const status = decodeStatus(bytes)
    t.ok(bytes.length <= Math.min(bytesMax, STATUS_BYTES_MAX) && status.problems.length > 0)
    t.equal(status.problems.length + status.omittedCount, 105)
  }
})

t.test('a status that is too large is refused before it is parsed (status.md 3.1)', async (t) => {
  t.throws(() => decode({ ...STATUS, version: 'x'.repeat(STATUS_BYTES_MAX) }), {
    rule: 'status.md 3.1',
  })
  t.throws(() => decodeStatus(utf8('['.repeat(2_000))), { rule: 'status.md 3.1' })
})

t.test('anything else is refused (status.md 3.2)', async (t) => {
  for (const json of [null, [], { ...STATUS, uptimeMs: -1 }, { ...STATUS, problems: {} }]) {
    t.throws(() => decode(json), { rule: 'status.md 3.2' })
  }
  t.throws(() => decodeStatus(utf8('{')), { rule: 'status.md 3.2' })
})

t.test('a strange problem is cut or counted (status.md 3.3)', async (t) => {
  const strange = { ...PROBLEM, text: 'x'.repeat(2_000), severity: 'fatal', count: 'many' }
  const problems = [
    null,
    { ...PROBLEM, ageMs: 'old' },
    strange,
    { ...PROBLEM, severity: 'warning' },
  ]
  t.has(decode({ ...STATUS, problems }), {
    problems: wholeList([
      { text: 'x'.repeat(1_000), severity: 'problem', count: null },
      { severity: 'warning' },
    ]),
    omittedCount: 2,
  })
})

t.test('a text names its subject once, and a tag tells twins apart', async (t) => {
  const subject = taggedName('pi', 'abcdef012')
  t.equal(wholeTextOf({ subject, text: 'pi (abcdef) is gone' }), 'pi (abcdef) is gone')
  t.equal(wholeTextOf({ subject: '2', text: 'no answer on I2C' }), '2: no answer on I2C')
})

t.test('an acknowledgement names the node and the sum of its losses', async (t) => {
  const problems = [3, null, 4].map((count) => ({ ...PROBLEM, count }))
  t.match(channelOfAcknowledgement('AB', problems), /\/seen\/AB\/7$/)
})
