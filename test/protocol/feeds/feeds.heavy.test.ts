/** The messages of feeds, and the machines of holders and pullers. */

import t from 'tap'
import { Acks, outcomeOf } from '../../../protocol/feeds/acks.ts'
import { Announcer } from '../../../protocol/feeds/announcer.ts'
import { DeliveryBuffer, runsOf } from '../../../protocol/feeds/delivery-buffer.ts'
import { extendEpochRanges } from '../../../protocol/feeds/epoch-ranges.ts'
import {
  decodeFeedMessage,
  encodeFeedMessage,
  withinCredit,
} from '../../../protocol/feeds/feeds.ts'
import { FetchScheduler } from '../../../protocol/feeds/fetch-scheduler.ts'
import { finishedIn } from '../../../protocol/feeds/history-comparison.ts'
import { KeeperProgress } from '../../../protocol/feeds/keeper-progress.ts'
import { LostEntries } from '../../../protocol/feeds/lost-entries.ts'
import { FragmentAssembler, splitMessage } from '../../../protocol/feeds/message-fragments.ts'
import { FetchProgress, PendingWants } from '../../../protocol/feeds/pending-fetches.ts'
import { Position } from '../../../protocol/feeds/read-position.ts'
import { Bookmark } from '../../../protocol/feeds/reader-bookmark.ts'
import {
  decodePeers,
  decodePosition,
  encodePeers,
  encodePosition,
} from '../../../protocol/feeds/saved-state.ts'
import { wholeList } from '../../support/list-patterns.ts'

const name = (id) => `${id}`.padStart(16, '0')
const hex = (text) => new Uint8Array(Buffer.from(text.replaceAll(' ', ''), 'hex'))
const range = (first, last) => ({ first, last })
const epochRange = (id, first, last) => ({ epoch: name(id), first, last })
const many = (count, make) => Array.from({ length: count }, (_, index) => make(index + 1))
const origin = name(9)
const branchPosition = (epochRanges, ranges, passed = []) => ({ epochRanges, ranges, passed })
const ack = (last, reader = 'r', passed = []) => ({
  reader,
  name: reader,
  origin,
  branchPositions: [branchPosition([epochRange(1, 1, 9)], [range(1, last)], passed)],
})
const log = (more = {}) => ({
  id: name(7),
  origin,
  writer: 'w',
  isOwn: true,
  epochRanges: [epochRange(1, 1, 9)],
  ranges: [range(1, 9)],
  deleted: [],
  lost: [],
  ...more,
})
const stored = (more = {}) => ({ ...log(), damaged: [], since: 1, ...more })
const entry = (more = {}) => ({
  value: Uint8Array.of(1),
  isJson: false,
  to: undefined,
  expiresMs: undefined,
  ...more,
})
const batch = (first, count, more = {}) => ({
  epoch: name(1),
  epochFirst: 1,
  parent: undefined,
  first,
  entries: many(count, () => entry()),
  writtenAt: 5,
  age: { ms: 1, isExact: true },
  ...more,
})
const want = (more = {}) => ({
  type: 'want',
  id: 1,
  isKeeper: false,
  log: name(7),
  from: 300,
  credit: 2,
  ...more,
})
const answer = (batches, more = {}) => ({
  type: 'batch',
  id: 1,
  heldMs: 0,
  epochRange: undefined,
  batches,
  ...more,
})

/** A puller, and functions that return what it asks for. */
function createScheduler(branchPositions = [], isKeeper = false, more = {}) {
  const position = new Position([[origin, branchPositions]])
  const branchPositionsOf = position.branchPositionsOf.bind(position)
  const anchor = position.anchor.bind(position)
  const scheduler = new FetchScheduler(
    { uuid: 'self', isKeeper, branchPositionsOf, anchor, ...more },
    1,
  )
  const poll = (now) =>
    scheduler
      .pollEffects(now)
      .map((it) =>
        it.want ? `${it.peer} ${it.want.credit ? 'from' : 'mark'} ${it.want.from}` : it,
      )
  const have = (peer, logs, removed = []) => scheduler.handleHave(peer, { logs, removed }, 0)
  const reply = (peer, id, batches, now = 0, more = {}) => {
    scheduler.handleAnswer(peer, answer(batches, { id, ...more }), now)
    return poll(now)
  }
  return { scheduler, position, poll, have, reply }
}

const puller = (uuid, name = uuid) => ({ uuid, name, reader: name, isTransient: false })
const takers = (some) => ({ acks: [], readers: [], hasKeeper: false, ...some })

t.test('messages are decoded as they were, or refused (feeds.md 2.1, feeds.md 2.2)', async (t) => {
  t.same(encodeFeedMessage(want()), hex(`03 00 ${name(7)} 01 ac02 02`))

  const next = { epoch: name(2), epochFirst: 4, parent: name(1), age: { ms: 0, isExact: false } }
  const entries = [entry({ isJson: true, to: 'v', expiresMs: 9 })]
  t.strictSame(decodeFeedMessage(encodeFeedMessage(want())), want())
  for (const message of [
    want({ held: [range(1, 2)] }),
    { type: 'hello', isReader: true, isKeeper: false, partBytesMax: 500 },
    { type: 'have', logs: [log({ lost: [range(2, 3)] })], removed: [name(1)] },
    answer([batch(1, 2), batch(3, 1), batch(4, 1, { ...next, entries })]),
    answer([], { epochRange: epochRange(1, 1, 2) }),
    { type: 'done', isRelayed: true, ack: ack(3) },
    {
      type: 'done',
      isRelayed: true,
      ack: { ...ack(3), reader: `r\n${name(4)}`, isForgotten: true },
    },
    { type: 'done', isRelayed: false, ack: { ...ack(3), isTransient: true } },
  ])
    t.strictSame(decodeFeedMessage(Uint8Array.of(...encodeFeedMessage(message), 0)), message)

  t.equal(decodeFeedMessage(hex('09')), undefined)
  const wrong = [
    answer([batch(1, 0)]),
    answer([batch(1, 2_049)]),
    answer([batch(2 ** 50, 2)]),
    answer([batch(1, 1), batch(2, 1, { epoch: name(2) })]),
    { type: 'have', logs: [log({ epochRanges: [] })], removed: [] },
  ]
  for (const bytes of [
    ...wrong.map(encodeFeedMessage),
    hex(`0500 60${'ff'.repeat(96)}`),
    hex(`0100${'80'.repeat(9)}`),
  ]) {
    t.throws(() => decodeFeedMessage(bytes), { rule: 'feeds.md 2.1' })
  }
})

t.test('parts are joined up to a limit (feeds.md 2.3)', async (t) => {
  const assembler = new FragmentAssembler()
  const join = (parts) => parts.map((part) => assembler.handlePart(part)).at(-1)
  t.same(join(splitMessage(hex('010203'), 1)), hex('010203'))
  t.same(join(splitMessage(hex('01'), 9)), hex('01'))
  t.equal(join([hex(''), hex('0201')]), undefined)
  t.throws(() => join(splitMessage(new Uint8Array(600_000), 65_536)), { rule: 'feeds.md 2.3' })
})

t.test('writers tell at once, and keepers in turns (feeds.md 3.1, feeds.md 6.2)', async (t) => {
  let logs = [log(), log({ id: name(8), isOwn: false })]
  let own = []
  let relayed = []
  let isFree = true
  const sent = []
  const announcer = new Announcer({
    logs: () => logs,
    own: () => own,
    relayed: () => relayed,
    roleOf: (peer) => ({ a: 'writer', b: 'holder' })[peer],
    isFree: () => isFree,
    send: (peer, it) => sent.push(`${peer} ${it.type} ${it.logs?.length ?? it.isRelayed}`),
  })

  const after = (act) => {
    act()
    return sent.splice(0)
  }

  for (const peer of ['a', 'b', 'c']) announcer.handleHello(peer, peer !== 'c')
  t.same(
    after(() => announcer.announceLogs()),
    ['a have 2', 'b have 2'],
  )

  logs = logs.map((it) => ({ ...it, epochRanges: [epochRange(1, 1, 10)] }))
  t.same(
    after(() => announcer.announceLogs()),
    [],
  )
  t.same(
    after(() => announcer.handleTimeout(0)),
    ['a have 1'],
  )
  t.same(
    after(() => announcer.handleTimeout(announcer.pollTimeout())),
    ['b have 1'],
  )
  t.same(
    after(() => ['a', 'c'].map((peer) => announcer.announceLog(peer, name(7)))),
    ['a have 1'],
  )

  own = [ack(1)]
  t.same(
    after(() => announcer.sendAcks()),
    ['a done false'],
  )
  t.same(
    after(() => announcer.sendAcks(['b', 'x'], true)),
    ['b done false'],
  )

  logs = logs.slice(0, 1)
  announcer.handleLog(name(8))
  relayed = many(99, (index) => ack(1, `r${index}`))
  t.has(
    after(() => announcer.handleTimeout(1_000)),
    ['a have 0', 'a done true'],
  )

  announcer.handleExit('b')
  isFree = false
  t.same(
    after(() => announcer.handleTimeout(9_000)),
    [],
  )
  t.equal(announcer.pollTimeout(), Number.POSITIVE_INFINITY)
})

t.test('a WANT waits for its entries, and limits them (feeds.md 3.2, feeds.md 3.3)', async (t) => {
  const tips = { [name(7)]: 9 }
  const wants = new PendingWants((id) => tips[id])
  for (const it of [want({ log: name(1) }), want(), want({ id: 2, from: 10 })])
    wants.handleWant('a', it, 0)
  t.equal(wants.take('a'), undefined)

  tips[name(7)] = 400
  t.same([[...wants.peers], wants.take('a').id, wants.take('a')], [['a'], 2, undefined])
  wants.handleExit('a')
  t.equal(wants.take('a'), undefined)

  const counts = (credit) =>
    withinCredit([batch(1, 2), batch(3, 1)], credit).map((it) => it.entries.length)
  t.same([1, 100, 999].map(counts), [[1], [2], [2, 1]])

  const progress = new FetchProgress()
  for (const it of [want(), want({ from: 999, credit: 0 }), want({ from: 5, isKeeper: true })])
    progress.handleWant(puller('a', 'valve'), it)
  t.same(
    [undefined, 'valve', 'fan'].map((to) => progress.reachIn(log(), [], takers({ to })).number),
    [299, 299, 4],
  )
  t.same(
    ['a', 'b'].map((peer) => progress.hasPeerReached(peer, true, name(7), 4)),
    [true, false],
  )
})

t.test('a position grows with branches, not with epochs (feeds.md 4.1)', async (t) => {
  const position = new Position()
  for (let at = 1; at <= 3_000; at++) {
    position.open(
      origin,
      [epochRange(at - 1, at - 1, at - 1), epochRange(at, at, at)].slice(at > 1 ? 0 : 1),
      epochRange(at, at, at),
    )(range(at, at), at === 5)
  }
  t.has(
    position.all(),
    wholeList([[origin, [{ epochRanges: { length: 96 }, ranges: [range(1, 3_000)] }]]]),
  )
  const branch = (id) => [epochRange(2_990, 2_990, 2_990), epochRange(`a${id}`, 2_991, 3_005)]
  t.same(finishedIn(position.branchPositionsOf(origin), branch(0)), [range(1, 2_990)])
  for (const id of many(5, String))
    position.open(origin, branch(id), branch(id)[1])(range(2_991, 2_991), false)
  t.has(position.branchPositionsOf(origin).at(-1), {
    ranges: wholeList([range(1, 2_991)]),
    passed: wholeList([range(5, 5)]),
  })
  t.same([position.isChanged, position.takeChanged(), position.isChanged], [true, [origin], false])
  t.ok(new Position(many(9_000, (id) => [name(id), ack(1).branchPositions])).all().length < 6_000)
})

t.test('a reader that was away asks for its mark first (feeds.md 4.2)', async (t) => {
  const { have, poll, reply } = createScheduler([
    branchPosition([epochRange(2, 3, 4)], [range(1, 4)]),
  ])
  have('w', [log({ epochRanges: [epochRange(5, 9, 9)] })])
  t.same(poll(0), ['w mark 4'])
  t.same(reply('w', 1, [], 0, { epochRange: epochRange(2, 3, 5) }), ['w from 5'])
})

t.test(
  'a copy that is behind is doubted, then remembered (feeds.md 4.3, feeds.md 4.4)',
  async (t) => {
    const { scheduler, position, have, poll, reply } = createScheduler([
      branchPosition([epochRange(5, 50, 50)], [range(1, 50)]),
    ])
    have('k', [log({ isOwn: false })])
    t.same(
      [poll(0), poll(3_000), scheduler.pollTimeout(), poll(90_000)],
      [[], [], 90_000, ['k from 1']],
    )
    reply('k', 1, [batch(1, 9)], 90_000)
    scheduler.finish(scheduler.take())
    poll(90_000)
    t.same(finishedIn(position.branchPositionsOf(origin), log().epochRanges), [range(1, 9)])
  },
)

t.test('a keeper fetches damage again, but not what it deleted (feeds.md 4.5)', async (t) => {
  const keeperProgress = new KeeperProgress([])
  t.notOk(keeperProgress.handleLog(stored({ ranges: [] })))
  t.ok(keeperProgress.handleLog(stored({ damaged: [range(4, 4)] })))
  keeperProgress.handleEnd(stored({}).id)
  const { scheduler, have, poll } = createScheduler(keeperProgress.branchPositionsOf(origin), true)
  have('w', [log()])
  scheduler.handleLoss(origin)
  t.same(poll(0), ['w from 4'])
})

t.test(
  'a reader keeps the order, prefers the writer, and turns to others (feeds.md 5.1)',
  async (t) => {
    const { scheduler, have, poll, reply } = createScheduler()
    have('k', [
      log({
        isOwn: false,
        epochRanges: [epochRange(1, 1, 5), epochRange(3, 9, 9)],
        ranges: [range(3, 9)],
      }),
    ])

    t.same([poll(0), poll(3_000)], [[], ['k mark 6']])
    t.same(reply('k', 1, [], 3_000, { epochRange: epochRange(2, 6, 8) }), ['k from 6'])
    t.same(poll(10_000), [{ type: 'missing', writer: 'w', count: 2 }])

    have('k', [log({ id: name(8), isOwn: false })], [name(7), name(1)])
    have('w', [log()])
    t.same(
      ['w', 'k', 'x'].map((peer) => scheduler.roleOf(peer, origin)),
      ['writer', 'holder', undefined],
    )
    t.same(
      [poll(10_000), reply('x', 3, []), reply('w', 3, [], 10_000)],
      [['w from 1'], [], ['k from 1']],
    )
    t.same(poll(13_000), ['w from 1'])

    reply(
      'w',
      5,
      [batch(1, 8), batch(9, 1), batch(10, 1, { epoch: name(2), epochFirst: 10, parent: name(1) })],
      13_000,
    )
    scheduler.handleExit('w', 13_000)
    t.same(
      [...runsOf(scheduler.take())].map((run) => run.epochRange),
      [epochRange(1, 1, 9), epochRange(2, 10, 10)],
    )
  },
)

t.test('a gap is what the writer and all present holders lack (feeds.md 5.2)', async (t) => {
  const { scheduler, have, poll } = createScheduler()
  const gone = { ranges: [range(8, 9)], deleted: [range(1, 3)] }
  have('w', [log(gone)])
  have('w', [log({ ...gone, lost: [range(4, 7)] })])
  have('k', [log({ isOwn: false, ranges: [range(6, 9)] })])
  t.same([poll(0), scheduler.take()], [[], undefined])
  for (const gap of [
    { count: 3, cause: 'retention' },
    { count: 2, cause: 'damage' },
  ]) {
    poll(3_000)
    t.has(scheduler.take().gap, gap)
    scheduler.finish(scheduler.take())
  }
})

t.test('a gap waits for the earlier entries of its epoch (feeds.md 5.2)', async (t) => {
  const { scheduler, have, poll, reply } = createScheduler()
  have('w', [log({ ranges: [range(8, 9)], deleted: [range(1, 7)] })])
  have('k', [log({ isOwn: false, epochRanges: [epochRange(1, 1, 3)], ranges: [range(1, 3)] })])
  t.same(poll(0), ['k from 1'])
  t.same([poll(10_000), scheduler.take()], [[], undefined], 'the keeper is slow')
  reply('k', 1, [batch(1, 3)], 10_000)
  t.equal(scheduler.take().batches[0].first, 1)
})

t.test('damage is declared when the keepers are here, or late (feeds.md 5.3)', async (t) => {
  const lostEntries = new LostEntries()
  const carrier = new LostEntries()
  const logs = [
    stored({ ranges: [range(5, 9)], damaged: [range(4, 4)] }),
    stored({
      id: name(8),
      since: 10,
      epochRanges: [epochRange(2, 10, 10)],
      ranges: [range(10, 10)],
    }),
  ]

  lostEntries.handleKeeper('barn', 'k')
  lostEntries.handleExit('k')
  t.same(
    lostEntries.describe(logs, 0).map((it) => [it.deleted, it.lost]),
    [
      [[range(1, 3)], []],
      [[], []],
    ],
  )

  const [word] = lostEntries.describe(logs, lostEntries.pollTimeout())
  t.same(
    [log(), word, { ...word, isOwn: false }].map((it) => carrier.handleLog(it)),
    [false, true, false],
  )

  const copies = [stored({ isOwn: false, ranges: [range(5, 9)] })]
  t.has(
    carrier.describe(copies, 0),
    wholeList([{ deleted: wholeList([range(1, 3)]), lost: wholeList([range(4, 4)]) }]),
  )
  t.equal(carrier.describe(copies, 0)[0], carrier.describe(copies, 1)[0])
})

t.test('a late answer is asked for once more (feeds.md 5.4)', async (t) => {
  const { scheduler, have, poll, reply } = createScheduler(ack(9).branchPositions)
  have('w', [log()])
  const batches = [batch(10, 1, { entries: [entry({ expiresMs: 5 })] })]
  t.same(
    [poll(0), reply('w', 1, batches, 5_000), reply('w', 2, batches, 9_000)],
    [['w from 10'], ['w from 10'], []],
  )
  t.equal(scheduler.take().measuredAt, 5_000)
})

t.test('logs and waiting entries are bounded (feeds.md 6.1)', async (t) => {
  const { scheduler, have, poll, reply } = createScheduler()
  const logs = many(2_000, (id) => log({ id: name(id), origin: name(id) }))
  t.notOk(createScheduler().have('w', logs))
  have('w', logs.slice(0, 12))
  t.equal(poll(0).length, 2)
  for (let id = 1; id <= 12; id++) reply('w', id, [batch(1, 2_048)])
  let count = 0
  for (; scheduler.take(); count++) scheduler.finish(scheduler.take(), false)
  t.same([count, poll(0).length], [8, 2])
})

t.test(
  'receipts confirm only what a handler got (feeds.md 7.1, feeds.md 7.2, feeds.md 7.3)',
  async (t) => {
    const acks = new Acks()
    acks.put(ack(2), false)
    t.same([acks.put(ack(5, 'r', [range(2, 2)]), true), acks.put(ack(4), true)], [true, false])
    t.same(
      [1, 2, 6].map((at) => outcomeOf(acks.of(origin, 'r'), log().epochRanges, at)),
      ['handled', 'passed', undefined],
    )
    t.same(
      [...acks.backlogs([log(), log({ origin: name(1) })]).values()],
      [{ name: 'r', backlog: 13 }],
    )
    many(9_000, (id) => acks.put(ack(1, `r${id}`), false))
    t.ok(acks.of(origin).length < 5_000)
  },
)

t.test('saved state has a version and a limit (feeds.md 4.6, feeds.md 8.1)', async (t) => {
  const branchPositions = `01 01 ${name(1)} 0008 01 0002 00`
  const part = { name: 'r', skipped: undefined, origins: [[origin, ack(3).branchPositions]] }
  const position = { parts: [part], start: undefined, isForgotten: false }
  const sample = hex(`01 0172 01 01 ${origin} ${branchPositions}`)
  t.same(
    [encodePosition(position), decodePosition(sample)],
    [Uint8Array.of(...sample, 0, 0, 0), position],
  )
  t.same(decodePeers(hex(`01 01 016b 00 01 0172 0172 ${origin} ${branchPositions}`)), {
    keepers: ['k'],
    declarations: [],
    acks: [ack(3)],
  })
  const flagged = { keepers: [], declarations: [], acks: [{ ...ack(3), isTransient: true }] }
  t.same(decodePeers(hex(`01 00 00 01 0172 0172 ${origin} ${branchPositions} 01`)), flagged)
  t.throws(() => decodePeers(hex('02')), { rule: 'feeds.md 8.1' })
})

t.test('a transient reader has no backlog while it is absent (feeds.md 7.4)', async (t) => {
  const done = `05 00 0172 0172 ${origin} 01 01 ${name(1)} 0008 01 0002 00`
  t.strictSame(decodeFeedMessage(hex(done)).ack, ack(3), 'a receipt without flags')
  const acks = new Acks()
  acks.put(decodeFeedMessage(hex(`${done} 01`)).ack, false)
  const readers = (...present) => [...acks.backlogs([log()], new Set(present)).keys()]
  t.same([readers('r'), readers()], [['r'], []])
})

t.test('a transient reader hides no other reader of its name (feeds.md 7.5)', async (t) => {
  const acks = new Acks()
  const backlog = (...present) => acks.backlogs([log()], new Set(present)).get('r')?.backlog
  const outcome = () => outcomeOf(acks.of(origin), log().epochRanges, 5)
  const { branchPositions } = ack(7)
  const passed = branchPositions.map((branchPosition) => ({
    ...branchPosition,
    passed: branchPosition.ranges,
  }))
  acks.put(ack(3), false)
  acks.put({ ...ack(7), branchPositions: passed, isTransient: true }, false)
  t.same([backlog(), backlog('r'), outcome()], [6, 2, 'passed'])
  t.ok(acks.put(ack(4), true), 'a carried receipt is compared with its own kind')
  t.same([backlog(), backlog('r'), outcome()], [5, 5, undefined])
})

t.test('a writer that stays for less than the grace gets its gap reported', async (t) => {
  const { scheduler, poll } = createScheduler()
  const have = { logs: [log({ ranges: [range(8, 9)], deleted: [range(1, 7)] })], removed: [] }
  scheduler.handleHave('w', have, 0)
  scheduler.handleExit('w', 500)
  scheduler.handleHave('w2', have, 60_000)
  poll(60_000)
  t.equal(scheduler.take()?.gap.count, 7)
})

t.test('a peer that has stopped pulling gets receipts, but no logs', async (t) => {
  const sent = []
  const logs = [log()]
  const own = [ack(1)]
  const announcer = new Announcer({
    logs: () => logs,
    own: () => own,
    relayed: () => [],
    roleOf: () => 'holder',
    isFree: () => true,
    send: (_, { type }) => sent.push(type),
  })
  for (const isPuller of [true, true, false]) {
    announcer.handleHello('a', isPuller)
    announcer.announceLogs()
    announcer.announceLog('a', name(7))
  }
  announcer.sendAcks()
  announcer.handleTimeout(0)
  t.same(sent, ['have', 'have', 'done'])
})

t.test('a known tip needs no anchor, and an origin cannot fill the position', async (t) => {
  const position = new Position([[origin, ack(9).branchPositions]])
  t.same(
    [origin, name(1)].map((it) => position.anchor(it, epochRange(1, 1, 9), [range(1, 9)])),
    [false, true],
  )
  const holes = many(200, (at) => range(2 * at, 2 * at))
  const heavy = new Position([
    [origin, many(99, (id) => branchPosition([epochRange(id, 1, 400)], holes))],
  ])
  t.equal(heavy.branchPositionsOf(origin).length, 39)
})

t.test('a holder that forgets a mark or sends nothing holds back no gap', async (t) => {
  const { scheduler, have, poll, reply } = createScheduler()
  have('k', [log({ isOwn: false, ranges: [range(1, 3)] })])
  t.notOk(have('k', [log({ origin: name(1) })]), 'a log keeps its origin')
  have('w', [
    log({ epochRanges: [epochRange(2, 9, 9)], ranges: [range(4, 8)], deleted: [range(1, 3)] }),
  ])
  poll(0)
  reply('k', 1, [], 0)
  poll(1_000)
  reply('k', 2, [], 1_000)
  t.same(poll(3_000), ['w mark 4'])
  t.same(reply('w', 3, [], 3_000), ['k from 1'])
  reply('k', 4, [], 3_000)
  t.has(scheduler.take().gap, { count: 3 })
})

t.test('a node reads its own copy first, and a keeper follows a log without entries', async (t) => {
  const reader = createScheduler()
  const keeper = createScheduler([], true)
  for (const peer of ['w', 'self']) reader.have(peer, [log({ isOwn: peer === 'w' })])
  keeper.have('w', [log({ ranges: [], deleted: [range(1, 9)] })])
  t.same([reader.poll(0), keeper.poll(0)], [['self from 1'], ['w from 10']])
})

t.test('probes end, also if the position has many long branches (feeds.md 4.2)', async (t) => {
  const branch = (id) =>
    many(96, (at) => epochRange(1_000 * id + at, 9 * at + 2 * id, 9 * at + 2 * id + 1))
  const { have, poll, reply } = createScheduler(
    many(2, (id) => branchPosition(branch(id), [range(1, 900)])),
  )
  have('w', [log({ epochRanges: [epochRange(5, 999, 999)], ranges: [range(1, 999)] })])
  let [asked] = poll(0)
  for (let id = 1; id <= 2 * 2 * 96 && asked.includes('mark'); id++) {
    const number = Number(asked.split(' ')[2])
    asked = reply('w', id, [], 0, { epochRange: epochRange(9_000 + number, number, number) })[0]
  }
  t.equal(asked, 'w from 1')
})

t.test('a waiting entry weighs as much as the message that it holds on to', async (t) => {
  const deliveries = new DeliveryBuffer()
  const value = new Uint8Array(512 * 1_024).subarray(0, 1)
  many(8, () => deliveries.add({ batches: [batch(1, 1, { entries: [entry({ value })] })] }))
  t.ok(deliveries.isFull)
})

t.test('a copy in which a writer has used an epoch twice can still be announced', async (t) => {
  const epochRanges = [epochRange(1, 1, 3), epochRange(2, 4, 6), epochRange(1, 7, 9)].reduce(
    extendEpochRanges,
    [],
  )
  const have = { type: 'have', logs: [log({ epochRanges })], removed: [] }
  t.same(decodeFeedMessage(encodeFeedMessage(have)), have)
})

t.test('a backlog counts each log of an origin, and needs no work for other origins', async (t) => {
  const acks = new Acks()
  many(100, (id) => acks.put(ack(2, `r${id}`), false))
  let looks = 0
  const other = {
    ...log({ origin: name(1) }),
    get ranges() {
      looks++
      return [range(1, 5)]
    },
  }
  t.same(acks.backlogs([log(), log(), other]).get('r7'), { name: 'r7', backlog: 19 })
  t.equal(looks, 1)
})

t.test('after its wait, a reader goes on behind missing entries (feeds.md 5.5)', async (t) => {
  const { scheduler, have, poll, reply } = createScheduler([], false, { orderWaitMs: 5_000 })
  have('k', [log({ isOwn: false, ranges: [range(6, 9)] })])
  t.same([poll(0), poll(3_000), scheduler.isBusy(3_000), poll(5_000)], [[], [], true, ['k from 6']])
  reply('k', 1, [batch(6, 4)], 5_000)
  t.ok(scheduler.isBusy(5_000))
  scheduler.finish(scheduler.take())
  scheduler.warnNow(5_000)
  t.same(
    [poll(5_000), scheduler.isBusy(5_000)],
    [[{ type: 'missing', writer: 'w', count: 5 }], false],
  )
  scheduler.warnNow(5_000)
  have('w', [log()])
  t.same(poll(6_000), ['w from 1'])
})

t.test('a puller fetches nothing until it has found its entry (feeds.md 4.8)', async (t) => {
  const epochRanges = []
  const sought = { epoch: name(2), number: 4, found: (_, it) => epochRanges.push(it) }
  const { have, poll, reply } = createScheduler([], false, { sought })
  have('w', [log({ epochRanges: [epochRange(5, 9, 9)] })])
  have('x', [log({ origin: name(1) })])
  t.same(poll(0), ['w mark 4'])
  t.same(reply('w', 1, [], 0, { epochRange: epochRange(2, 3, 5) }).sort(), ['w from 1', 'x from 1'])
  t.same(epochRanges, [epochRange(2, 3, 5)])
})

t.test('only transient receipts and words give way when saved (feeds.md 8.2)', async (t) => {
  const lasting = many(64, (id) => ack(id, `r${id}`))
  const transient = many(64, (id) => ({ ...ack(id), isTransient: true }))
  const peers = {
    keepers: many(64, String),
    declarations: [log()],
    acks: [...lasting, ...transient],
  }
  const acks = [...lasting, ...transient.slice(-8)]
  t.same(decodePeers(encodePeers(peers, 400)), { ...peers, acks })
  t.same(decodePeers(encodePeers(peers, 0)), { ...peers, declarations: [], acks: lasting })
})

t.test('transient receipts give way first, and others are reported (feeds.md 7.1)', async (t) => {
  const dropped = []
  const acks = new Acks(({ name }) => dropped.push(name))
  acks.put(ack(1, 'audit'), false)
  for (const id of many(5_000, String)) acks.put({ ...ack(1, id), isTransient: true }, false)
  t.same([acks.of(origin, 'audit').length, dropped], [1, []])
  for (const id of many(5_000, String)) acks.put(ack(1, id), false)
  t.equal(dropped[0], 'audit')
})

t.test('a BATCH names the writer wherever it changes (feeds.md 3.4)', async (t) => {
  const batches = ['a', 'a', 'b'].map((writer, at) => batch(at + 1, 1, { writer }))
  const plain = encodeFeedMessage(answer(many(3, (first) => batch(first, 1))))
  const named = Uint8Array.of(...plain, ...hex('02 00 0161 02 0162'))
  t.same(encodeFeedMessage(answer(batches)), named)
  t.same(decodeFeedMessage(named).batches, batches)
  t.equal(decodeFeedMessage(plain).batches[0].writer, undefined)
  const long = many(2_000, (at) => batch(at, 1, { writer: `${at}`.padEnd(255) }))
  t.ok(encodeFeedMessage(answer(withinCredit(long, 2 ** 18))).length < 2 ** 18)
})

t.test('a WANT tells a writer what its puller has (feeds.md 7.9)', async (t) => {
  const bytes = hex(`03 00 ${name(7)} 01 ac02 02 01 0102`)
  t.same(encodeFeedMessage(want({ held: [range(2, 4)] })), bytes)
  t.same(decodeFeedMessage(bytes), want({ held: [range(2, 4)] }))
  const keeperProgress = new KeeperProgress([stored({ isOwn: false, ranges: [range(5, 9)] })])
  const heldOf = ({ log, epochRanges }) => keeperProgress.heldOf(log.origin, epochRanges)
  const { scheduler, have } = createScheduler([], true, { heldOf })
  have('w', [log()])
  t.same(scheduler.pollEffects(0)[0].want.held, [range(5, 9)])
})

t.test(
  'an entry is fetched if a reader has got it or a keeper has it (feeds.md 7.10)',
  async (t) => {
    const progress = new FetchProgress()
    const reached = (needed, acks = []) => progress.reachIn(log(), needed, takers({ acks })).number
    const ask = (peer, isKeeper, ...held) =>
      progress.handleWant(puller(peer), want({ from: 10, isKeeper, held }))
    ask('guest', false)
    t.same([reached([]), reached([], [ack(9, 'r', [range(1, 9)])])], [0, 0])
    t.equal(reached([range(1, 9)], [ack(9, 'r', [range(7, 7)])]), 6)
    ask('barn', true, range(1, 9))
    t.same([reached([range(1, 9)]), progress.keeperWithout(name(7), 1)], [9, undefined])
    ask('barn', true, range(5, 9))
    t.same([reached([range(3, 9)]), reached([range(5, 9)])], [2, 9])
    t.equal(progress.keeperWithout(name(7), 3), 'barn')
    ask('logger', false, range(1, 4))
    t.equal(reached([range(1, 9)]), 9)
  },
)

t.test('a full position forgets transient writers first (feeds.md 4.10)', async (t) => {
  const dropped = []
  const watcher = { isPresent: (it) => it === name(1), onDrop: (it) => dropped.push(it) }
  const fill = (position, first, last, isTransient) => {
    position.watcher = watcher
    for (let id = first; id <= last; id++) {
      position.open(name(id), [epochRange(1, 1, 1)], epochRange(1, 1, 1))(range(1, 1), false)
      if (isTransient) position.handleTransient(name(id))
    }
  }
  const before = new Bookmark()
  fill(before.use('r'), 1, 2, false)
  fill(before.use('r'), 3, 5_000, true)
  const position = new Bookmark(decodePosition(encodePosition(before.saved))).use('r')
  fill(position, 5_001, 6_000, false)
  const known = () => [1, 2, 3].filter((id) => position.branchPositionsOf(name(id)).length > 0)
  t.same([known(), dropped], [[1, 2], []])
  fill(position, 6_001, 12_000, false)
  t.same([known(), dropped[0]], [[1], name(2)])
  const hello = { type: 'hello', isReader: false, isKeeper: false, partBytesMax: 9 }
  t.ok(decodeFeedMessage(encodeFeedMessage({ ...hello, isTransient: true })).isTransient)
})

t.test(
  'a wait for keepers is saved, and forgets those that stay away (feeds.md 5.3)',
  async (t) => {
    const logs = [stored({ ranges: [range(2, 9)], damaged: [range(1, 1)] })]
    const saved = { keepers: ['barn'], declarations: [], acks: [], waitEndsAt: 7_000 }
    const { waitEndsAt } = decodePeers(encodePeers(saved, 0))
    const vain = new LostEntries(waitEndsAt)
    const met = new LostEntries(waitEndsAt)
    for (const lostEntries of [vain, met]) lostEntries.handleKeeper('barn')
    vain.describe(logs, 0)
    t.same([vain.pollTimeout(), vain.withheldIn(logs[0])], [7_000, [range(1, 1)]])
    t.same([vain.describe(logs, 7_000)[0].lost, vain.keepers], [[range(1, 1)], []])
    met.handleKeeper('barn', 'k')
    t.equal(met.waitEndsAt, Number.POSITIVE_INFINITY)
  },
)

t.test('a reader that begins now looks behind a hole (feeds.md 4.9)', async (t) => {
  for (const [ms, isTaken] of [
    [50, true],
    [1, false],
  ]) {
    const { scheduler, have, poll, reply } = createScheduler([], false, { startAt: 0 })
    have('k', [log({ isOwn: false, ranges: [range(6, 9)] })])
    t.same(poll(0), ['k from 6'])
    t.same(reply('k', 1, [batch(6, 4, { age: { ms, isExact: true } })], 10), [])
    t.equal(scheduler.take() !== undefined, isTaken)
  }
})

t.test('a holder that owes entries keeps a reader busy, and is reported after that', async (t) => {
  const { scheduler, have, poll } = createScheduler()
  const missing = { type: 'missing', writer: 'w', count: 9 }
  have('w', [log()])
  poll(0)
  t.same([scheduler.isBusy(10_000), scheduler.isBusy(60_000)], [true, false])
  scheduler.warnNow(60_000)
  t.same(poll(60_000), [missing])
  scheduler.handleExit('w', 60_000)
  poll(60_000)
  scheduler.warnNow(60_000)
  t.same(poll(60_000), [missing])
})

t.test('a number that a puller once had counts as taken (feeds.md 7.12)', async (t) => {
  const progress = new FetchProgress()
  for (const held of [[range(4, 5)], [range(8, 9)]])
    progress.handleWant(puller('k'), want({ isKeeper: true, held }))
  t.same(progress.untakenIn(log(), [range(1, 9)], [ack(2)]), [range(3, 3), range(6, 7)])
})
