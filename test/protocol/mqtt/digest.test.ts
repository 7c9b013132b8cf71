import t from 'tap'
import { utf8 } from '../../../protocol/base/bytes.ts'
import {
  decodeDigest,
  decodeResend,
  digestOf,
  encodeDigest,
  encodeResend,
  hashOfMessage,
  PARTS,
  partOf,
  RetainedHashes,
} from '../../../protocol/mqtt/digest.ts'
import { EMPTY, encodeSiteOnline, encodeStatus } from '../../../protocol/mqtt/payloads.ts'

const NODE = 'lyre/barn/node/stable'
const body = (text, userProperties?) => ({ payload: utf8(text), properties: { userProperties } })

t.test('a hash covers the topic, the time of sending and the payload (mqtt.md 7.1)', async (t) => {
  // Worked with a script in Python.
  t.equal(hashOfMessage('a/b', body('1', { 'sent-at': '7' })), 2087388124)
  t.not(hashOfMessage('a/b', body('1')), 2087388124)
})

t.test('the values of a node are in the part that its name gives (mqtt.md 7.2)', async (t) => {
  t.equal(partOf('stable'), 5)
  const digest = digestOf([{ name: 'stable', info: 1, values: 5 }])
  t.same(
    digest.flatMap((sum, part) => (sum === 0 ? [] : [[part, sum]])),
    [
      [0, 860773269],
      [5, 5],
    ],
  )
})

t.test('a digest travels with online, and a broken one counts as none (mqtt.md 7.3)', async (t) => {
  const digest = PARTS.map((part) => (part === 2 ? 2 ** 32 - 1 : 0))
  t.equal(encodeDigest(digest), ',,1z141z3,,,,,,,,,,,,,,')
  t.same(decodeDigest(encodeSiteOnline('a', 1, encodeDigest(digest))), digest)
  for (const text of ['1,2', '!'.padEnd(17, ',')]) {
    t.equal(decodeDigest(encodeSiteOnline('a', 1, text)), undefined)
  }
  t.equal(decodeDigest(encodeStatus(true)), undefined)
})

t.test('a request names parts, or all of them if it is empty (mqtt.md 7.4)', async (t) => {
  t.same(decodeResend(encodeResend([0, 16])), [0, 16])
  t.same(decodeResend(EMPTY), PARTS)
  for (const text of ['[17]', '{}']) t.throws(() => decodeResend(body(text)), /mqtt.md 7.4/)
})

t.test('a ledger sums the last messages of the nodes that are online', async (t) => {
  const retainedHashes = new RetainedHashes()
  const retain = (rest, message) => retainedHashes.handleRetained(`${NODE}/${rest}`, message)

  retain('info', body('{}'))
  retain('value/a', body('1'))
  retain('value/a', body('2'))
  retain('value/b', body('3'))
  retain('value/b', EMPTY)
  retainedHashes.handleRetained('lyre/barn/status', encodeStatus(true))
  t.same(retainedHashes.digest(), digestOf([]))

  retain('status', encodeStatus(true))
  const info = hashOfMessage(`${NODE}/info`, body('{}'))
  const values = hashOfMessage(`${NODE}/value/a`, body('2'))
  t.same(retainedHashes.digest(), digestOf([{ name: 'stable', info, values }]))

  const has = (rest, message) => retainedHashes.has('stable', `${NODE}/${rest}`, message)
  t.same(
    [has('value/a', body('2')), has('value/a', EMPTY), has('value/b', EMPTY)],
    [true, false, true],
  )

  retain('value/a', EMPTY)
  retain('status', encodeStatus(false))
  retainedHashes.prune(() => true)
  t.ok(has('info', body('{}')))
  retainedHashes.prune(() => false)
  t.notOk(has('info', body('{}')))
})
