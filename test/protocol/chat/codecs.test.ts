import t from 'tap'
import { utf8 } from '../../../protocol/base/bytes.ts'
import { decodeEarlier } from '../../../protocol/chat/earlier.ts'
import { decodeStatus } from '../../../protocol/chat/topics.ts'

const LINE = { uuid: 'a'.repeat(32), name: 'ada', text: 'hello', ageMs: 0 }
const TOPIC = { type: 'topic', room: 'CHAT', text: 'x', by: 'eve', version: 1, isNew: true }
const framesOf = (message) => [utf8(JSON.stringify(message))]
const linesOf = (...lines) => ({ type: 'lines', room: 'CHAT', lines })

t.test('each message about earlier lines is read, without unknown fields', async (t) => {
  const room = 'CHAT'
  const messages = [
    { type: 'ask', room },
    { type: 'has', room, count: 2 },
    { type: 'get', room },
    linesOf(LINE),
  ]
  for (const message of messages) {
    t.strictSame(decodeEarlier(framesOf({ ...message, later: 1 })), message)
  }
})

t.test('earlier lines that are malformed or too long are ignored', async (t) => {
  const faults = [{ ageMs: -1 }, { uuid: '\x1b[2J' }, { name: 7 }, { text: 'x'.repeat(70_000) }]
  const messages = [
    { type: 'ask' },
    { type: 'has', room: 'CHAT' },
    { type: 'has', room: 'CHAT', count: 'many' },
    linesOf(null),
    ...faults.map((fault) => linesOf(LINE, { ...LINE, ...fault })),
  ]
  for (const message of messages) t.equal(decodeEarlier(framesOf(message)), undefined)
})

t.test('a topic, an absence and a return are read', async (t) => {
  const away = { type: 'away', reason: '🙂'.repeat(400), isNew: false }
  for (const message of [TOPIC, away, { ...away, reason: undefined }]) {
    t.strictSame(decodeStatus(framesOf(message)), message)
  }
})

t.test('a topic or an absence with a wrong field is ignored', async (t) => {
  const faults = [
    { version: -1 },
    { text: 'x'.repeat(401) },
    { by: 7 },
    { type: 'away', reason: 7 },
  ]
  for (const fault of faults) t.equal(decodeStatus(framesOf({ ...TOPIC, ...fault })), undefined)
})

t.test('a message without a JSON object is ignored', async (t) => {
  for (const frames of [[], [utf8('{')], framesOf(null), framesOf([])]) {
    t.equal(decodeStatus(frames), undefined)
    t.equal(decodeEarlier(frames), undefined)
  }
})
