import t from 'tap'
import { bytesOf, patternOf } from '../../support/patterns.ts'

t.test('a REQ alternates and takes only its reply (sockets.md 4.1 and 4.2)', async (t) => {
  const { pattern, peer, send, receiveAll } = patternOf('REQ')
  t.same([send('a'), pattern.receiveFailure], ['EAGAIN', 'EFSM'])
  const asked = peer()
  const other = peer()
  asked.say('|early')
  t.ok(pattern.isWritable)
  t.equal(send('a', 'b'), 'sent EFSM')
  t.same([asked.got, pattern.isWritable, pattern.receiveFailure], [['|a'], false, 'EAGAIN'])
  other.say('|stranger')
  asked.say('', 'no|envelope')
  t.notOk(pattern.isReadable)
  asked.say('|reply|more', '|again')
  t.same(receiveAll(), ['reply|more'])
  t.equal(send('b'), 'sent')
})

t.test('a relaxed REQ forgets its earlier request (sockets.md 4.3 and 4.4)', async (t) => {
  const { peer, send, receiveAll } = patternOf('REQ', { relaxed: true, correlate: true })
  const server = peer()
  send('a')
  server.say(server.got[0]!)
  send('b')
  t.same(server.got, ['\0\0\0\x01||a', '\0\0\0\x02||b'])
  server.say(...server.got)
  t.same(receiveAll(), ['b'])
})

t.test('a REP answers with the envelope of the request (sockets.md 4.1 and 4.5)', async (t) => {
  const { pattern, peer, send, receiveAll } = patternOf('REP')
  const one = peer()
  const other = peer()
  one.say('no envelope', 'no body|', 'x|y||a||b')
  other.say('|c')
  t.same([send('early'), pattern.isReadable, pattern.receiveFailure], ['EFSM', true, 'EAGAIN'])
  t.same(receiveAll(), ['a||b'])
  t.same([pattern.isReadable, pattern.isWritable, pattern.receiveFailure], [false, true, 'EFSM'])
  send('A')
  t.same(receiveAll(), ['c'])
  send('C')
  t.same([one.got, other.got], [['x|y||A'], ['|C']])
})

t.test('a reply for a full or absent peer is dropped (sockets.md 4.6)', async (t) => {
  const { pattern, peer, send, receiveAll } = patternOf('REP', { sendHighWaterMark: 1 })
  const one = peer()
  one.isBlocked = true
  one.say('|a', '|b', '|c')
  for (const _ of 'ab') t.equal(receiveAll() && send('reply'), 'sent')
  t.equal(one.pipe.unsentCount, 1)
  one.pipe.dropUnsent()
  pattern.detach(one.pipe)
  t.equal(receiveAll() && send('reply'), 'sent')
  t.equal(one.pipe.unsentCount, 0)
})

t.test('a ROUTER names the sender of each message (sockets.md 5.1)', async (t) => {
  const { pattern, peer, receiveAll } = patternOf('ROUTER')
  peer('\0\0\0\0\x01').say('a')
  const nameless = peer()
  nameless.say('b')
  peer('ignored', pattern.attach(bytesOf('given'))).say('c')
  nameless.lose()
  peer('', nameless.pipe).say('d')
  t.same(receiveAll(), ['\0\0\0\0\x01|a', '\0\0\0\0\x02|b', 'given|c', '\0\0\0\0\x02|d'])
})

t.test('a ROUTER drops what it cannot route, unless mandatory (sockets.md 5.2)', async (t) => {
  const { pattern, options, peer, send } = patternOf('ROUTER', { sendHighWaterMark: 1 })
  const bob = peer('bob')
  t.equal(send('bob|a|b', 'eve|c', 'bob', `${'e'.repeat(256)}|d`), 'sent sent sent sent')
  t.same([bob.got, pattern.isWritable], [['a|b'], true])
  options.mandatory = true
  bob.isBlocked = true
  t.ok(pattern.isWritable)
  t.equal(send('eve|c', 'bob|d', 'bob|e'), 'EHOSTUNREACH sent EAGAIN')
  t.notOk(pattern.isWritable)
  pattern.detach(bob.pipe)
  t.equal(send('bob|e'), 'EHOSTUNREACH')
})

t.test('an id stays with its peer, unless there is handover (sockets.md 5.3)', async (t) => {
  const { options, peer, tryPeer, send, dismissed } = patternOf('ROUTER')
  const first = peer('bob')
  t.notOk(tryPeer('bob'))
  options.handover = true
  const second = peer('bob')
  send('bob|a')
  t.same([first.got, second.got, dismissed.length], [[], ['a'], 1])
  t.equal(dismissed[0], first.pipe)
})

t.test('after a handover, a peer is read to its end (sockets.md 5.3)', async (t) => {
  const { peer, receiveAll, dismissed } = patternOf('ROUTER', { handover: true })
  const first = peer('bob')
  first.say('a')
  peer('bob')
  first.say('b')
  t.same([receiveAll(), dismissed.length], [['bob|a', 'bob|b'], 0])
  peer('bob')
  t.equal(dismissed.length, 2)
})

t.test('a dialled peer gets its id back after a handover (sockets.md 5.3)', async (t) => {
  const { pattern, peer, send, dismissed } = patternOf('ROUTER', { handover: true })
  const ann = peer('ann')
  const dialled = peer('bob')
  ann.pipe.isDialled = dialled.pipe.isDialled = true
  peer('ann')
  peer('bob')
  const second = peer('bob')
  send('bob|first')
  t.same(second.got, ['first'])
  second.lose()
  pattern.detach(second.pipe)
  send('bob|a')
  peer('bob')
  dialled.lose()
  const again = peer('bob', dialled.pipe)
  send('bob|b')
  t.same([ann.got, dialled.got, again.got, dismissed.length], [[], ['a'], ['b'], 2])
})

t.test('unsent messages reach only the peer that they name (sockets.md 5.4)', async (t) => {
  const { peer, send } = patternOf('ROUTER')
  const { pipe, lose } = peer('bob')
  lose()
  send('bob|a')
  t.same(peer('bob', pipe).got, ['a'])
  lose()
  send('bob|b')
  t.same(peer('eve', pipe).got, [])
  lose()
  send('eve|c')
  t.same([peer('eve').got, pipe.unsentCount, pipe.routingId], [[], 0, undefined])
})

t.test('a probe goes before the waiting messages (sockets.md 5.5)', async (t) => {
  const { pattern, peer, send } = patternOf('DEALER', { probeRouter: true })
  const pipe = pattern.attach()
  send('a')
  t.same(peer('', pipe).got, ['', 'a'])
})

t.test(
  'a STREAM reports connections, and closes them with no bytes (sockets.md 5.6)',
  async (t) => {
    const stream = patternOf('STREAM', { sendHighWaterMark: 1 })
    const { pattern, options, peer, send, receiveAll, dismissed } = stream
    const one = peer('', pattern.attach(bytesOf('id')))
    one.say('a')
    one.lose()
    options.notify = false
    peer().say('b')
    t.same(receiveAll(), ['id|', '\0\0\0\0\x01|b', 'id|a', 'id|'])
    t.equal(send('id', 'id|a|b', 'eve|a', 'id|a', 'id|b'), 'EINVAL EINVAL EHOSTUNREACH sent EAGAIN')
    t.equal(send('id|', 'id|'), 'sent EHOSTUNREACH')
    t.same([dismissed.length, pattern.isWritable], [1, true])
  },
)
