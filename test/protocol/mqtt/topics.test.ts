import t from 'tap'
import {
  clientIdOf,
  isListedCall,
  isListedValue,
  isNodeOnline,
  isUnnamed,
  listedMethods,
  ownerAmong,
} from '../../../protocol/mqtt/mqtt.ts'
import {
  ANY,
  isFilter,
  isResponseTopic,
  matches,
  parseTopic,
  topicOf,
} from '../../../protocol/mqtt/topics.ts'

t.test('each kind of topic is written and read, and names stay text (mqtt.md 1.1)', async (t) => {
  const site = 'a/b'
  const node = '+#%\0\u0085\uffffü'
  const prefix = 'lyre/a%2Fb/node/%2B%23%25%00%C2%85%EF%BF%BFü'
  for (const [text, topic] of [
    ['lyre/a%2Fb/status', { kind: 'site-status', site }],
    ['lyre/a%2Fb/shout/G', { kind: 'site-shout', site, group: 'G' }],
    ['lyre/a%2Fb/reply/1', { kind: 'reply', site, id: '1' }],
    [`${prefix}/status`, { kind: 'status', site, node }],
    [`${prefix}/info`, { kind: 'info', site, node }],
    [`${prefix}/value/x%2Fy`, { kind: 'value', site, node, key: 'x/y' }],
    [`${prefix}/shout/G`, { kind: 'shout', site, node, group: 'G' }],
    [`${prefix}/call/lamp/set`, { kind: 'call', site, node, service: 'lamp', method: 'set' }],
  ]) {
    t.equal(topicOf(topic), text)
    t.same(parseTopic(text), topic)
  }
  t.equal(
    topicOf({ kind: 'value', site: '\ud800', node: ANY, key: '+' }),
    'lyre/\ufffd/node/+/value/%2B',
  )
})

t.test('other topics are not read (mqtt.md 1.3)', async (t) => {
  for (const text of [
    'lyre',
    'other/a/status',
    'lyre//status',
    'lyre/%zz/status',
    'lyre/a/node/b/value/c/d',
  ]) {
    t.equal(parseTopic(text), undefined, text)
  }
})

t.test('filters are checked and matched as a broker does it (mqtt.md 1.2)', async (t) => {
  for (const filter of ['#', 'a/+/b', 'a//#']) t.ok(isFilter(filter), filter)
  for (const filter of ['', 'a+', '#/a', 'a\n', '/'.repeat(200), 'a'.repeat(30_000)])
    t.notOk(isFilter(filter))
  t.same(
    ['a/#', 'a/+', '+/b', 'a/b/#', 'a', 'a/c', 'a/b/+'].map((filter) => matches(filter, 'a/b')),
    [true, true, true, true, false, false, false],
  )
  t.same([matches('#', '$SYS/a'), matches('$SYS/#', '$SYS/a')], [false, true])
})

t.test(
  'an answer never goes to state, to commands or to the broker itself (mqtt.md 5.4)',
  async (t) => {
    t.same(
      ['answers/1', 'lyre/barn/reply/1'].map((topic) => isResponseTopic(topic)),
      [true, true],
    )
    for (const topic of [
      '',
      'a/+',
      '$CONTROL/x',
      'homeassistant/status',
      'lyre/a/status',
      'lyre/a/shout/G',
      'lyre/a/b',
    ]) {
      t.notOk(isResponseTopic(topic), topic)
    }
  },
)

t.test('a name that Lyre or Zyre has made up is no name (mqtt.md 2.4)', async (t) => {
  const uuid = 'abc123'.padEnd(32, '0')
  t.same(
    ['abc123', 'ABC123', '', 'facade'].map((name) => isUnnamed({ name, uuid })),
    [true, true, true, false],
  )
})

t.test(
  'a wildcard lists neither the values of Lyre, nor hints, nor other groups (mqtt.md 3.1)',
  async (t) => {
    const listed = (values, key, group) => isListedValue({ values, groups: ['G'] }, key, group)
    t.same(
      [listed(['*'], 't'), listed(['t'], 't', 'G'), listed(['lyre/files/*'], 'lyre/files/a')],
      [true, true, true],
    )
    t.same(
      [listed(['l*'], 'lyre/a'), listed(['*'], 'homeassistant/t'), listed(['*'], 't', 'H')],
      [false, false, false],
    )
  },
)

t.test('methods are listed by name or by service (mqtt.md 2.3, 5.1)', async (t) => {
  const calls = ['lamp.set', 'a.b.*', 'old.get', 'old.*']
  t.same([isListedCall(calls, 'a.b', 'c'), isListedCall(calls, 'a', 'b.c')], [true, false])
  const methods = { lamp: ['set', 'wipe'], 'a.b': ['c'], safe: ['open'] }
  t.same(listedMethods(calls, [...Object.keys(methods), 'old'], methods), {
    lamp: ['set'],
    'a.b': ['c'],
    old: ['get'],
  })
})

t.test('a site has one client id (mqtt.md 2.1)', async (t) => {
  t.equal(clientIdOf('a+b'), 'lyre-a%2Bb')
})

t.test('of namesakes, the latest that answers and is not idle crosses (mqtt.md 2.5)', async (t) => {
  const owner = (...kinds) =>
    ownerAmong(
      [...kinds.keys()],
      (index) => (kinds[index] === 'silent' ? 'silent' : 'answering'),
      (index) => kinds[index] === 'idle',
    )
  t.same(
    [
      owner('busy', 'busy', 'silent', 'idle'),
      owner('idle', 'idle', 'silent'),
      owner('silent', 'silent'),
    ],
    [1, 1, 1],
  )
})

t.test('a silent node is offline, unless a value of it is kept (mqtt.md 2.6)', async (t) => {
  t.same(
    [
      isNodeOnline('answering', []),
      isNodeOnline('silent', [{ keepMs: 0 }]),
      isNodeOnline('gone', [{ keepMs: 1 }]),
    ],
    [true, false, true],
  )
})
