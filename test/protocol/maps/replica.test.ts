/** How nodes tell each other about a map, fetch what they lack, and confirm it. */

import t from 'tap'
import { headOf } from '../../../protocol/maps/entry.ts'
import { KEYS_MAX, PIECE_BYTES } from '../../../protocol/maps/maps.ts'
import { MerkleSync } from '../../../protocol/maps/merkle-sync.ts'
import { MerkleTree } from '../../../protocol/maps/merkle-tree.ts'
import { encodeValue } from '../../../protocol/values/values.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { entryOf, hash, Network } from './copies.ts'

const LARGE = new Uint8Array(65_536)

/** An open holder with a key that no other node has. */
function holderWithKey(network, name) {
  const node = network.add(name)
  node.write(name, 1)
  return node
}

const confirmedBy = (node) => node.replica.holders().map(({ confirmed }) => confirmed)

t.test('a replica is mirrored once a holder has reported the same entries', async (t) => {
  const network = new Network()
  const [writer] = network.addAll('a', 'b')
  network.run(10_000)
  writer.write('k', 1)
  t.notOk(writer.replica.isMirrored)
  network.run(100_000)
  t.ok(writer.replica.isMirrored)
})

t.test(
  'a write costs a PUSH to each peer, and rounds that become rare (maps.md 4.2, 4.4)',
  async (t) => {
    const network = new Network()
    const [a, ...others] = network.addAll('a', 'b', 'c', 'd')
    network.run(200_000)
    network.take()
    const writtenAt = network.now
    network.publish(a, 'k', 1)
    t.same(network.ways(), ['a>b', 'a>c', 'a>d'])
    for (const node of others) t.same(node.all(), { k: 1 })
    network.run(125_000)
    const sent = network.take().filter(({ from }) => from === 'a')
    t.same(
      sent.map(({ at, to }) => `${(at - writtenAt) / 1_000} ${to}`),
      ['1 b', '3 c', '7 d', '15 b', '31 c', '61 d', '91 b', '121 c'],
    )
  },
)

t.test('a holder that has missed a change gets it from any other (maps.md 4.4, 5.1)', async (t) => {
  const network = new Network()
  const [a, b] = network.addAll('a', 'b')
  network.run(200_000)
  network.drops = ({ from, type, isReply }) =>
    from === 'a' && (type === 'push' || (type === 'state' && !isReply))
  network.publish(a, 'k', 1)
  network.run(30_000)
  t.same(b.all(), { k: 1 }, 'the reply to its own round tells it')
})

t.test('holders whose roots differ for good stay quiet (maps.md 5.1)', async (t) => {
  const network = new Network()
  const [a, b] = network.addAll('a', 'b')
  b.banned.add('a')
  network.publish(a, 'k', 1)
  network.run(200_000)
  network.take()
  network.run(30_000)
  t.same(network.ways(), ['a>b', 'a>b', 'b>a', 'b>a'], 'one STATE and one reply each')
})

t.test('large writes go in pieces, and a slow peer gets a STATE later (maps.md 4.2)', async (t) => {
  const network = new Network()
  const [a, b] = network.addAll('a', 'b')
  network.drops = ({ type }) => type === 'push'
  a.replica.publish(
    [a.createPending('one', LARGE), a.createPending('two', 2), a.createPending('three', 3)],
    network.now,
  )
  network.deliver()
  t.same(
    network.take().map(({ entries }) => entries.length),
    [1, 2],
  )
  a.replica.handleDrain(b.uuid)
  network.deliver()
  t.same(b.all(), a.all())
})

t.test(
  'nodes without a disk, and those that the source missed, are told (maps.md 4.4)',
  async (t) => {
    const network = new Network()
    const [a, b, c] = network.addAll('a', 'b', 'c')
    const viewer = network.add('b1', { isHolder: false })
    const far = network.add('e')
    network.meet(viewer, a, b, c)
    network.meet(far, b)
    network.drops = ({ type, to }) => type === 'push' && to === viewer.name
    network.publish(a, 'k', 1)
    network.run(1_000)
    t.same([viewer.all(), far.all()], [{ k: 1 }, { k: 1 }])
  },
)

t.test(
  'holders that meet fetch only what differs, in pieces (maps.md 4.3, 5.1, 5.2)',
  async (t) => {
    const network = new Network()
    const a = network.add('a')
    const b = network.add('b')
    for (let at = 0; at < 400; at++) a.write(`k${at}`, 'x'.repeat(400))
    network.meet(a, b)
    t.equal(b.table.allowed.root, a.table.allowed.root)
    t.ok(network.take().every(({ bytes }) => bytes < PIECE_BYTES + 1_000))
    t.ok(b.replica.progressCount > 4)
    a.write('k1', 'changed')
    b.write('other', 1)
    a.replica.handleDrain(b.uuid)
    network.run(1_000)
    const fetched = network.take('entries').flatMap(({ entries }) => entries.map(({ key }) => key))
    t.same(fetched, ['k1', 'other'], 'the peer hears that it lacks something too')
    t.equal(b.table.allowed.root, a.table.allowed.root)
  },
)

t.test('an expiry spreads like a change (maps.md 8.2)', async (t) => {
  const network = new Network()
  const [a, b] = network.addAll('a', 'b')
  const entry = entryOf('k', 1, { expiresMs: 60_000 })
  a.table.restore({ ...entry, expiresAt: network.now + 500 }, network.now)
  b.table.restore(entry, network.now)
  network.run(1_500)
  t.same([a.all(), b.all()], [{}, {}])
})

t.test('an answer has to fit its request (maps.md 5.2)', async (t) => {
  const branches = [Array(16).fill('x'.repeat(16))]
  const pullAt = (level) => {
    const merkleSync = new MerkleSync(new MerkleTree(hash), false)
    while (merkleSync.next(1).level < level) {
      merkleSync.handleAnswer({ type: 'hashes', number: 1, peers: [], branches })
    }
    return merkleSync
  }
  const refuses = (pull, answer) =>
    t.throws(() => pull.handleAnswer({ number: 1, ...answer }), { rule: 'maps.md 5.2' })
  t.equal(pullAt(0).handleAnswer({ type: 'ids', number: 2, leaves: [[]] }), false)
  refuses(pullAt(0), { type: 'ids', leaves: [[]] })
  refuses(pullAt(0), { type: 'hashes', branches: [...branches, ...branches] })
  const merkleSync = pullAt(3)
  const id = 'i'.repeat(20)
  refuses(merkleSync, { type: 'hashes', branches })
  refuses(merkleSync, { type: 'ids', leaves: [Array(2 * KEYS_MAX + 1).fill(id)] })
  merkleSync.handleAnswer({ type: 'ids', number: 1, leaves: [[id, id]] })
  t.has(merkleSync.next(1), { type: 'get', slots: { length: 1 } })
  refuses(merkleSync, { type: 'ids', leaves: [[]] })
  refuses(merkleSync, { type: 'entries', count: 0, entries: [] })
})

t.test('strangers, unknown messages and answers without a request change nothing', async (t) => {
  const network = new Network()
  const [a, b] = network.addAll('a', 'b')
  const stranger = network.add('c')
  const entries = [entryOf('k', 1)]
  network.say(stranger, a, { type: 'push', peers: [], entries })
  network.say(b, a, { type: 'entries', number: 1, count: 1, entries })
  a.replica.handleMessage(b.uuid, [Uint8Array.of(1, 99)], network.now)
  a.replica.handleDrain(stranger.uuid)
  a.replica.handleExit(stranger.uuid, network.now)
  a.replica.handleEnter(b.uuid)
  network.deliver()
  t.same([a.all(), network.ways()], [{}, []])
})

t.test('a descent that stands still goes to the end of the line (maps.md 5.1, 5.3)', async (t) => {
  const network = new Network()
  const a = holderWithKey(network, 'a')
  const b = holderWithKey(network, 'b')
  const node = network.add('c')
  network.drops = ({ from, type }) => from === 'a' && type === 'hashes'
  network.meet(node, a, b)
  t.same([node.all(), node.replica.isBehind], [{}, true])
  network.run(2_000_000)
  t.same(node.all(), { b: 1 })
  const asked = network.take('compare').filter(({ from, to }) => from === 'c' && to === 'a')
  t.same(
    asked.map(({ at }) => at / 1_000),
    [0, 10, 30, 70, 150, 310, 630, 1_270, 1_910],
  )
  network.remove(a)
  t.equal(node.replica.isBehind, false)
})

t.test('a node opens when it has caught up with an open holder (maps.md 4.3, 5.4)', async (t) => {
  const network = new Network()
  const [a, b] = ['a', 'b'].map((name) => network.add(name, { findMs: 3_000 }))
  a.write('a', 1)
  network.meet(a, b)
  network.run(2_999)
  t.same(
    [b.replica.isCaughtUp, b.replica.isOpen],
    [true, false],
    'two restored nodes go on looking',
  )
  network.run(1)
  t.same([a.replica.isOpen, b.replica.isOpen], [true, true])
  const late = network.add('c', { findMs: 3_000, peerCount: 2 })
  network.meet(late, a)
  t.equal(late.replica.isOpen, false, 'a peer has not spoken yet')
  network.meet(late, b)
  t.same([late.replica.isOpen, late.all()], [true, { a: 1 }])
  t.ok(a.replica.holders().every(({ isOpen }) => isOpen))
})

t.test(
  'holders that stop in the middle do not keep a node from opening (maps.md 5.4)',
  async (t) => {
    const network = new Network()
    const holders = [holderWithKey(network, 'a'), holderWithKey(network, 'b')]
    const node = network.add('c', { findMs: 3_000, peerCount: 2 })
    network.drops = ({ type }) => type === 'hashes'
    network.meet(node, ...holders)
    while (!node.replica.isOpen && network.now < 600_000) {
      // Each answers the first request of its turn, a moment later.
      const first = network.take('hashes').find(({ peers }) => peers.length > 0)
      network.run(1)
      if (first) network.say(holders[first.from === 'a' ? 0 : 1], node, first)
      network.run(999)
    }
    t.same([network.now, node.replica.isCaughtUp], [60_000, false])
  },
)

t.test('a peer that has not spoken gets 10 s more than the search (maps.md 5.4)', async (t) => {
  const network = new Network()
  const { replica } = network.add('a', { findMs: 3_000, peerCount: 1 })
  network.run(12_999)
  t.equal(replica.isOpen, false)
  network.run(1)
  t.equal(replica.isOpen, true)
})

t.test('a holder confirms when it has caught up and synced (maps.md 6.1)', async (t) => {
  const network = new Network()
  const [a, b] = network.addAll('a', 'b')
  const ask = (number) => {
    a.write('k', number)
    a.replica.ask(b.uuid, number)
    network.deliver()
  }
  ask(1)
  const { changeCount } = b.table
  ask(2)
  ask(3)
  t.same([b.all(), confirmedBy(a)], [{ k: 3 }, [0]])
  b.replica.handleSaved(changeCount)
  network.deliver()
  t.same(confirmedBy(a), [1], 'a slow disk still answers a peer that keeps asking')
  network.save(b)
  t.same(confirmedBy(a), [3])
})

t.test('the asker learns from a confirmation that its write has lost (maps.md 6.2)', async (t) => {
  const network = new Network()
  const holder = network.add('a')
  const writer = network.add('b', { isHolder: false })
  network.meet(holder, writer)
  holder.write('k', undefined)
  network.save(holder)
  network.publish(writer, 'k', 'late')
  network.drops = ({ type, to }) => type === 'entries' && to === 'b'
  writer.replica.ask(holder.uuid, 1)
  holder.replica.ask(writer.uuid, 1)
  network.save(writer)
  t.same(network.ways('confirmed'), [], 'the holder first saves the loser (maps.md 11.4)')
  network.save(holder)
  t.same([network.ways('confirmed'), confirmedBy(writer)], [['a>b'], [0]])
  network.drops = () => false
  network.run(10_000)
  t.same([confirmedBy(writer), writer.conflicts()], [[1], [[undefined, 'late']]])
})

t.test('a confirmation for an earlier run counts for nothing (maps.md 6.3)', async (t) => {
  const network = new Network()
  const holder = network.add('a')
  const writer = network.add('b', { random: () => 0.5 })
  network.meet(holder, writer)
  network.drops = ({ type }) => type === 'confirm'
  writer.replica.ask(holder.uuid, 1)
  const { root } = holder.table.allowed
  for (const number of [1, 2 ** 51 + 2])
    network.say(holder, writer, { type: 'confirmed', number, root })
  t.same(confirmedBy(writer), [0])
  network.say(holder, writer, { type: 'confirmed', number: 2 ** 51 + 1, root })
  t.same(confirmedBy(writer), [1])
})

t.test('a holder names the first value that it would hide (maps.md 6.4)', async (t) => {
  const network = new Network()
  const objectTo = ({ key }) => (key.startsWith('bad') ? 'too hot' : undefined)
  const holder = network.add('a', { objectTo })
  const writer = network.add('b')
  network.meet(holder, writer)

  const verdictOn = (...keys) => {
    writer.replica.propose(
      [holder.uuid],
      keys.map((key) => ({ key, data: encodeValue(1) })),
    )
    network.deliver()
    return writer.replica.holders()[0].verdict
  }

  t.equal(verdictOn('good'), 'accepted')
  t.same(verdictOn('good', 'bad1', 'bad2'), { key: 'bad1', reason: 'too hot' })

  network.drops = ({ type }) => type === 'check'
  verdictOn('good')
  network.say(holder, writer, { type: 'checked', number: 1 })
  t.same(
    [writer.replica.holders()[0].verdict, holder.all()],
    ['pending', {}],
    'an old answer is none',
  )

  const large = {
    type: 'check',
    number: 1,
    proposals: [{ key: 'k', data: new Uint8Array(65_538) }],
  }
  t.throws(() => network.say(writer, holder, large), /too large/)
})

t.test(
  'a holder that refuses an entry confirms only after a new right (maps.md 6.1)',
  async (t) => {
    const network = new Network()
    const [a, b] = network.addAll('a', 'b', 'c')
    const ask = () => {
      a.replica.ask(b.uuid, 1)
      network.deliver()
      network.save(b)
      return confirmedBy(a)[0]
    }
    b.banned.add('a')
    network.publish(a, 'k', 1)
    t.same([ask(), b.all()], [0, {}])
    network.take()
    t.same([ask(), network.ways('compare')], [0, []], 'it does not fetch the same again')
    b.banned.clear()
    b.replica.handleRights(network.now)
    network.deliver()
    t.same([b.all(), ask()], [{ k: 1 }, 1])
  },
)

t.test('a full node fetches what it has refused once it has room (maps.md 8.3)', async (t) => {
  const network = new Network()
  const [a, b] = network.addAll('a', 'b')
  const filler = entryOf('filler', LARGE)
  for (let at = 0; at < 256; at++) b.table.restore({ ...filler, key: `filler${at}` }, 0)
  network.drops = ({ from, type }) => from === 'b' && type === 'state'
  network.publish(a, 'k', 1)
  t.same([b.table.get('k'), b.replica.isFull], [undefined, true])
  network.publish(b, 'filler0', undefined)
  network.run(1_000)
  t.same([b.table.get('k')?.key, b.replica.isFull], ['k', false])
})

t.test('stranded entries reach only a node that reviews them (maps.md 7.3)', async (t) => {
  const network = new Network()
  const a = network.add('a')
  const b = network.add('b')
  const [owner, viewer] = ['c', 'd'].map((name) => network.add(name, { isHolder: false }))
  for (const node of [a, b, owner, viewer]) node.banned.add('eve')
  a.table.restore(entryOf('k', 1, { writer: 'eve' }), 0)
  network.meet(a, b, owner)
  network.meet(owner, viewer)
  network.run(2_000)
  t.same([b.all(), owner.all()], [{}, {}])
  a.write('new', 2)
  network.say(a, owner, { type: 'state', isHolder: true, isOpen: true, root: a.table.allowed.root })
  owner.replica.review(network.now)
  network.run(2_000)
  t.same([owner.all(), owner.table.stranded.size, viewer.all()], [{ k: 1, new: 2 }, 1, {}])
  t.has(owner.replica.holders(), wholeList([{ isUnderReview: false }]))
})

t.test(
  'a writer starts from the counters of stranded entries, fetched once (maps.md 7.5)',
  async (t) => {
    const network = new Network()
    const a = network.add('a')
    const b = network.add('b')
    const heads = { k: { deletes: 2, writes: 7 }, blocked: { deletes: 0xffff_ffff } }
    for (const node of [a, b]) {
      node.banned.add('eve')
      for (const [key, head] of Object.entries(heads))
        node.table.restore(entryOf(key, 1, { writer: 'eve', ...head }), 0)
    }
    const writer = network.add('c', { isHolder: false, findMs: 3_000, peerCount: 2 })
    network.meet(writer, a, b)
    t.same([writer.replica.isOpen, writer.all(), network.ways('get')], [true, {}, ['c>a']])
    t.has(
      [writer.createPending('k', 2), writer.createPending('blocked', 2)].map(headOf),
      wholeList([
        { deletes: 2, writes: 8 },
        { deletes: 0, writes: 1 },
      ]),
    )
  },
)

t.test('a node without a disk notices that no holder has what it has', async (t) => {
  const network = new Network()
  const holder = holderWithKey(network, 'a')
  const viewer = network.add('b', { isHolder: false })
  network.meet(holder, viewer)
  t.same([holder.replica.isAhead, viewer.replica.isAhead], [false, false])
  network.remove(holder)
  network.meet(network.add('c'), viewer)
  t.equal(viewer.replica.isAhead, true)
})

t.test('a node opens although its stranded entries change meanwhile (maps.md 7.5)', async (t) => {
  const network = new Network()
  const [a, b] = ['a', 'b'].map((name) => network.add(name, { findMs: 3_000 }))
  for (const node of [a, b]) {
    node.banned.add('eve')
    node.table.restore(entryOf('k', 1, { writer: 'eve' }), 0)
  }
  network.meet(a, b)
  b.write('k', 2)
  network.drops = ({ from }) => from === 'a'
  network.run(3_000)
  t.equal(b.replica.isOpen, true)
})
