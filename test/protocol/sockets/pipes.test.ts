import t from 'tap'
import { keepFrames } from '../../../protocol/sockets/pipe.ts'
import { patternOf, textOf } from '../../support/patterns.ts'

t.test('a pipe is full at its mark, and 0 is no limit (sockets.md 2.1)', async (t) => {
  const { pattern, options, send } = patternOf('PUSH', { sendHighWaterMark: 2 })
  const pipe = pattern.attach()!
  t.equal(send('a', 'b', 'c'), 'sent sent EAGAIN')
  t.notOk(pattern.isWritable)
  options.sendHighWaterMark = 0
  t.equal(send('c'), 'sent')
  t.equal(pipe.unsentCount, 3)
  t.same(Array.from(pipe.takeUnsent(), textOf), ['a', 'b', 'c'])
  t.equal(pipe.unsentCount, 0)
})

t.test('a connection pauses at the mark until half is read (sockets.md 2.2)', async (t) => {
  const { pattern, peer } = patternOf('PULL', { receiveHighWaterMark: 4 })
  const one = peer()
  one.say('a', 'b', 'c')
  t.notOk(one.pipe.mustPause())
  one.say('d')
  t.ok(one.pipe.mustPause())
  const counts = [1, 2, 3].map(() => pattern.receive() && one.resumeCount)
  t.same(counts, [0, 1, 1])
  one.say('e', 'f', 'g')
  t.ok(one.pipe.mustPause())
  pattern.detach(one.pipe)
  t.equal(one.resumeCount, 2, 'a pipe that lingers reads on')
  t.notOk(one.pipe.mustPause())
})

t.test('with conflate, each queue keeps its newest message (sockets.md 2.3)', async (t) => {
  const marks = { sendHighWaterMark: 1, receiveHighWaterMark: 1 }
  const { pattern, peer, send, receiveAll } = patternOf('DEALER', { conflate: true, ...marks })
  const pipe = pattern.attach()
  t.equal(send('a', 'b|c'), 'sent sent')
  const one = peer('', pipe)
  one.say('d', 'e|f')
  t.notOk(one.pipe.mustPause())
  t.same([one.got, receiveAll()], [['b|c'], ['e|f']])
})

t.test('small frames that wait are copies (sockets.md 2.4)', async (t) => {
  const frames = [new Uint8Array(128), new Uint8Array(129)]
  const kept = Array.from({ length: 100 }, (_, index) => {
    frames[0]!.fill(index)
    return keepFrames(frames)
  })
  t.ok(kept.every(([small], index) => small!.every((byte) => byte === index)))
  t.equal(kept[0]![1], frames[1])
})

t.test('messages outlive their peer, but not a disconnect (sockets.md 2.5)', async (t) => {
  const { pattern, peer, receiveAll } = patternOf('PULL')
  const gone = peer()
  const dropped = peer()
  dropped.say('a')
  gone.say('b')
  gone.lose()
  pattern.detach(gone.pipe)
  pattern.discard(dropped.pipe)
  t.ok(pattern.isReadable)
  t.same(receiveAll(), ['b'])
  t.same([pattern.isReadable, pattern.receiveFailure], [false, 'EAGAIN'])
})

t.test('unsent messages leave over the next connection (sockets.md 2.6)', async (t) => {
  const { peer, send } = patternOf('PUSH')
  const first = peer()
  send('a')
  first.isBlocked = true
  send('b')
  first.pipe.flush()
  first.isBlocked = false
  send('c')
  first.lose()
  first.pipe.flush()
  t.same([first.got, peer('', first.pipe).got], [['a'], ['b', 'c']])
})

t.test('pipes are read in turn (sockets.md 3.1)', async (t) => {
  const { peer, receiveAll } = patternOf('PULL')
  peer().say('a1', 'a2', 'a3')
  peer().say('b1', 'b2')
  t.same(receiveAll(), ['a1', 'b1', 'a2', 'b2', 'a3'])
})

t.test('pipes get messages in turn, unless they are full (sockets.md 3.2)', async (t) => {
  const { pattern, peer, send } = patternOf('PUSH', { sendHighWaterMark: 1 })
  t.equal(send('0'), 'EAGAIN')
  const a = peer()
  const b = peer()
  const c = peer()
  b.isBlocked = true
  send('1', '2', '3', '4', '5', '6')
  pattern.detach(a.pipe)
  pattern.detach(a.pipe)
  send('7')
  t.same([a.got, b.got, c.got], [['1', '4', '6'], [], ['3', '5', '7']])
  pattern.detach(b.pipe)
  send('8')
  t.equal(c.got.at(-1), '8')
})

t.test('a withdrawn pipe gets no turn (sockets.md 3.2)', async (t) => {
  const { pattern, peer, send } = patternOf('PUSH')
  pattern.setWithdrawn(peer().pipe, true)
  t.same([send('1'), pattern.isWritable, pattern.takesPeer], ['EAGAIN', false, true])
})

t.test('a PAIR has one peer at a time (sockets.md 3.3)', async (t) => {
  const { pattern, peer, tryPeer } = patternOf('PAIR')
  const { pipe } = peer()
  t.notOk(tryPeer())
  pattern.detach(pipe)
  t.ok(tryPeer())
})

t.test('types with one direction ignore the other (sockets.md 3.4)', async (t) => {
  for (const type of ['PUSH', 'PUB'] as const) {
    const { peer, receiveAll } = patternOf(type)
    peer().say('a')
    t.same(receiveAll(), [], type)
  }
  for (const type of ['PULL', 'SUB'] as const) {
    const { pattern, peer, send } = patternOf(type)
    t.same([peer().subscribe('a'), pattern.isWritable, send('a')], [true, false, 'ENOTSUP'], type)
  }
})
