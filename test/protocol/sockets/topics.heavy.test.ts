import fc from 'fast-check'
import t from 'tap'
import {
  PEER_TOPICS_BYTES_MAX,
  TOPIC_COST_BYTES,
} from '../../../protocol/sockets/publisher-patterns.ts'
import type { SubscribingPattern } from '../../../protocol/sockets/subscriber-patterns.ts'
import { SOCKET_TOPIC_BYTES_MAX, TopicTree } from '../../../protocol/sockets/topics.ts'
import { holds } from '../../support/holds.ts'
import { bytesOf, framesOf, patternOf } from '../../support/patterns.ts'

function subscriberOf(options = {}) {
  const all = patternOf('SUB', options)
  const change = (type: 'subscribe' | 'cancel') => (topic: string) =>
    (all.pattern as SubscribingPattern).subscribe({ type, topic: bytesOf(topic) })
  return { ...all, subscribe: change('subscribe'), cancel: change('cancel') }
}

t.test('the tree finds exactly the topics that begin a frame (sockets.md 6.1)', async (t) => {
  const word = fc.string({ unit: fc.constantFrom('a', 'b'), maxLength: 4 })
  const steps = fc.array(fc.tuple(fc.boolean(), word, word), { maxLength: 80, size: 'max' })
  holds(t, 'it agrees with a set', steps, (steps) => {
    const tree = new TopicTree<string>()
    const model = new Set<string>()
    return steps.every(([isAdded, topic, frame]) => {
      if (isAdded) tree.set(bytesOf(topic), topic)
      else tree.delete(bytesOf(topic))
      model[isAdded ? 'add' : 'delete'](topic)
      const found: string[] = []
      tree.some(bytesOf(frame), (value) => found.push(value) === 0)
      const expected = [...model].filter((one) => frame.startsWith(one)).sort()
      const exact = model.has(frame) ? frame : undefined
      return `${found}` === `${expected}` && tree.get(bytesOf(frame)) === exact
    })
  })
})

t.test('a message goes once to each peer that wants it (sockets.md 6.1)', async (t) => {
  const { options, peer, send } = patternOf('PUB')
  const one = peer()
  const other = peer()
  one.subscribe('a')
  one.subscribe('ab')
  other.subscribe('b')
  send('abc|b', 'b', 'c')
  options.invertMatching = true
  send('a!', 'c!')
  t.same(one.got, ['abc|b', 'c!'])
  t.same(other.got, ['b', 'a!', 'c!'])
})

t.test('a full subscriber misses messages, unless noDrop is set (sockets.md 6.2)', async (t) => {
  const { pattern, options, peer, send } = patternOf('PUB', { sendHighWaterMark: 1 })
  const slow = peer()
  const fast = peer()
  slow.subscribe('a')
  fast.subscribe('')
  slow.isBlocked = true
  t.same([send('a1', 'a2'), slow.pipe.unsentCount, pattern.isWritable], ['sent sent', 1, true])
  options.noDrop = true
  t.same([send('a3', 'b'), pattern.isWritable], ['EAGAIN sent', false])
  t.same(fast.got, ['a1', 'a2', 'b'])
})

t.test('only the subscriber counts equal subscriptions (sockets.md 6.3)', async (t) => {
  const { peer, subscribe, cancel } = subscriberOf()
  const publisher = peer()
  for (const change of [cancel, subscribe, subscribe, cancel, cancel, cancel]) change('a')
  t.same(publisher.got, ['subscribe a', 'subscribe a', 'cancel a'])
  const pub = patternOf('PUB')
  const one = pub.peer()
  for (const change of [one.cancel, one.subscribe, one.subscribe, one.cancel]) change('a')
  pub.send('a')
  t.same(one.got, [])
})

t.test(
  'a subscriber repeats its topics, and a publisher keeps them (sockets.md 6.4)',
  async (t) => {
    const { pattern, peer, subscribe } = subscriberOf()
    const pipe = pattern.attach()!
    for (const topic of ['a', 'a', '']) subscribe(topic)
    peer('', pipe).lose()
    const { got } = peer('', pipe)
    pattern.detach(pipe)
    subscribe('late')
    t.same(got, ['subscribe a', 'subscribe '])
    const pub = patternOf('PUB')
    const first = pub.peer()
    first.subscribe('')
    first.lose()
    pub.send('a')
    t.same(pub.peer('', first.pipe).got, ['a'])
  },
)

t.test(
  'an XPUB reports topics in order, also of a peer that is gone (sockets.md 6.5)',
  async (t) => {
    for (const [verbosity, expected] of [
      [null, '1a 0a 1a up 0a'],
      ['allSubs', '1a 0a 1a 1a up 0a'],
      ['allSubsUnsubs', '1a 0a 1a 1a up 0a 0a'],
    ] as const) {
      const { pattern, peer, receiveAll } = patternOf('XPUB', {
        verbosity,
        receiveHighWaterMark: 1,
      })
      const one = peer()
      const other = peer()
      for (const change of [one.subscribe, one.cancel, other.subscribe, one.subscribe]) change('a')
      one.say('up')
      t.same([one.pipe.mustPause(), one.pipe.canWrite, pattern.isReadable], [false, true, true])
      one.lose()
      pattern.detach(one.pipe)
      pattern.discard(other.pipe)
      pattern.detach(other.pipe)
      t.equal(receiveAll().join(' ').replaceAll('\0', '0').replaceAll('\x01', '1'), expected)
    }
  },
)

t.test('a SUB drops what it does not want (sockets.md 6.6)', async (t) => {
  const { pattern, options, peer, subscribe, cancel, receiveAll } = subscriberOf()
  const publisher = peer()
  subscribe('a')
  subscribe('b')
  publisher.say('a1', 'c', 'b1', 'a2')
  cancel('a')
  t.ok(pattern.isReadable)
  t.same(receiveAll(), ['b1'])
  options.invertMatching = true
  publisher.say('b2', 'c')
  t.same(receiveAll(), ['c'])
})

t.test('an XSUB subscribes by messages, and drops none (sockets.md 6.6 and 6.7)', async (t) => {
  const { pattern, peer, send, receiveAll } = patternOf('XSUB', { sendHighWaterMark: 1 })
  const publisher = peer()
  const absent = pattern.attach()!
  send('\x01a', '\0a', 'up', '\x01|two')
  t.same(publisher.got, ['subscribe a', 'cancel a', 'up', '\x01|two'])
  publisher.say('b')
  t.same([receiveAll(), absent.unsentCount, pattern.isWritable], [['b'], 1, true])
})

t.test('topics have limits (sockets.md 6.8)', async (t) => {
  const longest = 'a'.repeat(SOCKET_TOPIC_BYTES_MAX)
  t.equal(longest.length, 16_374)
  t.throws(() => subscriberOf().subscribe(`${longest}a`), { code: 'EINVAL' })
  t.equal(patternOf('XSUB').send(`\x01${longest}`, `\x01${longest}a`), 'sent EINVAL')
  const greedy = patternOf('PUB').peer()
  const topicOf = (index: number) => `${index}-${longest}`.slice(0, longest.length)
  let count = 0
  while (greedy.subscribe(topicOf(count))) count++
  t.equal(count, Math.floor(PEER_TOPICS_BYTES_MAX / (longest.length + TOPIC_COST_BYTES)))
  greedy.cancel(topicOf(0))
  t.ok(greedy.subscribe(topicOf(count)))
})

t.test('each connection of an XPUB begins with its welcome (sockets.md 6.9)', async (t) => {
  const { peer } = patternOf('XPUB', { welcomeMessage: bytesOf('hello') })
  t.same([peer().got, peer().got], [['hello'], ['hello']])
})

t.test('publishers and routers know which messages a later peer could have wanted', async (t) => {
  const router = patternOf('ROUTER')
  router.peer('known')
  const misses = ({ pattern }, text) => pattern.mayMiss(framesOf(text))
  t.same([misses(patternOf('PUB'), 'a'), misses(patternOf('PUSH'), 'a')], [true, false])
  t.same([misses(router, 'other|a'), misses(router, 'known|a')], [true, false])
})
