/** Member lists, barriers and the end of a wait, at one peer machine whose peers the test plays. */

import t from 'tap'
import { fromHex, toHex } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import { idleGroupOf, MEMBERS_GROUP, STARTING_GROUP } from '../../../protocol/channels/channels.ts'
import { decodeMembers, encodeMembers } from '../../../protocol/peers/members.ts'
import { endpointOf, helloOf, Machine, uuidOf } from '../../support/harmony.ts'
import { wholeList } from '../../support/list-patterns.ts'

const BEACON = 'beacon:5670'

function member(peer, standing = 'member', endpoint = endpointOf(peer)) {
  return { uuid: uuidOf(peer), standing, endpoint, name: `p${peer}`, isAnnounced: true }
}

/** A node with Lyre peers 1 to `count`, which entered three seconds ago. */
class Node extends Machine {
  sent = []
  contacts = 'answered'
  /** The peers that give signs of life, and answer PINGs of ZMTP. */
  alive = new Set()
  #pinged = new Set()

  constructor(count, { ways = [BEACON], hello = {}, hosts = {}, ...options } = {}) {
    super(options)
    this.harmony.start(endpointOf(0), [{ endpoint: endpointOf(0), bits: 16 }])
    this.harmony.handleSearch({ ways, ms: 2_000 }, 0)
    for (let peer = 1; peer <= count; peer++) {
      const endpoint = peer in hosts ? `tcp://10.0.0.${hosts[peer]}:${peer}` : endpointOf(peer)
      this.discover(peer, endpoint)
      const session = { continues: false, told: 0, read: 0, token: `token ${peer}` }
      this.tokens.set(peer, session.token)
      this.up(peer, uuidOf(peer), { session })
      this.up(-peer, uuidOf(peer), { address: `10.0.0.${hosts[peer] ?? peer}`, session })
      this.say(-peer, helloOf(peer, { endpoint, ...hello[peer] }))
      this.alive.add(peer)
    }
    if (count > 0) this.pass(3_000)
  }

  effects() {
    const deeds = super.effects()
    this.sent.push(...deeds)
    for (const { type, connection } of deeds) if (type === 'zmtp-ping') this.#pinged.add(connection)
    return deeds
  }

  /** Lets time pass, and steps the wait meanwhile. */
  pass(ms) {
    for (const end = this.now + ms; this.now < end; ) {
      for (const peer of this.alive) {
        this.harmony.handleActivity(-peer, this.now)
        if (this.#pinged.delete(peer)) this.pong(peer)
      }
      this.at(this.now + 100)
      if (this.sync) this.step()
    }
    return this.state
  }

  begin({ group = '', listens = 'now', ...more } = {}) {
    this.sent = []
    this.sync = this.harmony.sync({ group, listens, ...more }, this.now)
    return this.step()
  }

  step() {
    const { missing, ...state } = this.sync.step(this.contacts, this.now)
    this.settle()
    this.state = { ...state, missing: missing.map(({ name }) => name) }
    return this.state
  }

  /** The connections over which messages of this type have left since the last call. */
  take(type) {
    const fits = ({ command }) => command?.type === type
    const connections = this.sent.filter(fits).map(({ connection }) => connection)
    this.sent = this.sent.filter((deed) => !fits(deed))
    return connections
  }

  get dials() {
    return this.diagnostics().peers.filter(({ source }) => source === 'list')
  }

  tell(peer, message) {
    const content = [message instanceof Uint8Array ? message : encodeMembers(message)]
    this.say(-peer, { type: 'shout', group: MEMBERS_GROUP, content })
  }

  list(peer, members = [], more = {}) {
    const flags = { hasSearched: true, isSettled: true }
    this.tell(peer, { type: 'list', group: '', ways: [BEACON], ...flags, members, ...more })
    return this.step()
  }

  answer(...peers) {
    for (const peer of peers) this.say(-peer, { type: 'ping-ok' })
    return this.step()
  }

  /** Lets a first wait run out of time, so that the next one is a later wait. */
  search(group = '') {
    this.begin({ group, listens: 'once', timeoutMs: 0 })
    for (const peer of this.take('ping')) this.say(-peer, { type: 'ping-ok' })
    this.sync.close()
    this.sync = undefined
  }

  /** Peer 1 asks this node. */
  ask(question = {}) {
    this.sent = []
    this.tell(1, { type: 'question', group: '', bytesMax: 100_000, ...question })
    const sent = this.sent.find(({ command }) => command?.group === MEMBERS_GROUP)
    return sent && decodeMembers(sent.command.content)
  }
}

const DONE = { isComplete: true, missing: [], isFinal: true }

t.test('the messages have the bytes of the grammar (members.md 1.2)', async (t) => {
  const question = { type: 'question', group: 'G', bytesMax: 256 }
  const members = [
    { uuid: uuidOf(1), standing: 'outside', endpoint: '', name: '', isAnnounced: false },
    { uuid: uuidOf(2), standing: 'member', endpoint: 'tcp://a:1', name: 'b', isAnnounced: true },
  ]
  const list = {
    type: 'list',
    group: '',
    ways: ['g'],
    hasSearched: true,
    isSettled: false,
    members,
  }
  const listHex = `02000101016700000002${uuidOf(1)}03${uuidOf(2)}84097463703a2f2f613a310162`

  for (const [message, hex] of [
    [question, '01014700000100'],
    [list, listHex],
    [
      { ...list, members: [], guests: [{ uuid: uuidOf(2), isOnlooker: true }] },
      `0200050101670000000000000001${uuidOf(2)}01`,
    ],
  ]) {
    t.equal(toHex(encodeMembers(message)), hex)
    t.strictSame(decodeMembers([fromHex(`${hex}ff`), fromHex('00')]), message)
    t.throws(() => decodeMembers([fromHex(hex.slice(0, -2))]), WireError)
  }

  const unknownStanding = fromHex(`0200000000000001${uuidOf(1)}05`)
  for (const frames of [[], [fromHex('0300')], [unknownStanding], [new Uint8Array(262_145)]]) {
    t.throws(() => decodeMembers(frames), WireError)
  }

  const node = new Node(1)
  node.tell(1, fromHex('03'))
  t.equal(node.count('members-refused'), 1)
})

t.test('a list with a damaged byte is read or refused (members.md 1.2)', async (t) => {
  const list = { type: 'list', group: '', ways: [BEACON], members: [member(2), member(3)] }
  const bytes = encodeMembers({ ...list, hasSearched: true, isSettled: true })
  const node = new Node(1)
  for (const index of bytes.keys()) {
    for (const value of [0, 0x7f, 0xff]) {
      node.begin()
      node.tell(1, bytes.with(index, value))
      node.step()
      node.sync.close()
    }
  }
  t.ok(node.count('members-refused') > 0)
  t.ok(node.harmony.peer(uuidOf(1)), 'its sender stays')
})

t.test('a witness lists what it knows of each node (members.md 1.1, 2.4 and 2.5)', async (t) => {
  const groups = { groups: ['G'] }
  const node = new Node(4, { hello: { 2: groups, 4: groups } })
  node.discover(5, endpointOf(5), 'manual')
  node.enterLyre(5, groups)
  node.alive.add(5).delete(4)
  node.discover(6)
  node.pass(6_000)
  node.discover(7)
  node.discover(8, endpointOf(8), 'gossip')
  node.seed(endpointOf(9))
  const { members } = node.ask({ group: 'G' })
  t.strictSame(
    members.map(({ uuid, standing }) => `${uuid[3]} ${standing}`),
    ['2 member', '3 outside', '4 evasive', '5 outside', '6 unreachable', '7 entering'],
  )
  t.strictSame(members[0], member(2))
  t.equal(node.diagnostics().messages.sent, 0)
})

t.test('a list is left out if it has no room (members.md 1.3 and 1.4)', async (t) => {
  const node = new Node(2, { limits: { messageBytesMax: 1_064 } })
  t.equal(node.ask({ bytesMax: 20 }), undefined)
  node.begin()
  const [question] = node.sent.filter(({ command }) => command?.type === 'shout')
  t.equal(decodeMembers(question.command.content).bytesMax, 1_000)
  node.stalled.add(1)
  for (let count = 0; count < 10; count++) node.ask()
  t.equal(node.count('members-unanswered'), 3)
})

t.test('a witness says whether it has searched (members.md 2.1)', async (t) => {
  const node = new Node(1)
  t.has(node.ask(), { ways: wholeList([BEACON]), hasSearched: true })
  node.harmony.handleSearch({ ways: [BEACON], ms: 2_000 }, node.now)
  t.strictSame([node.ask().hasSearched, node.harmony.isSearching(node.now)], [false, true])
})

t.test('a witness is none for a node on its own machine (members.md 2.1)', async (t) => {
  const ask = (count) => new Node(count, { hosts: { 1: 0 } }).ask().hasSearched
  t.strictSame([ask(1), ask(2)], [true, false])
})

t.test('a member that only asks counts as outside (members.md 2.6)', async (t) => {
  const node = new Node(2, { hello: { 2: { groups: ['G', idleGroupOf('G')] } } })
  t.has(node.ask({ group: 'G' }).members, wholeList([{ standing: 'outside' }]))
  t.strictSame(node.begin({ group: 'G' }).missing, [])
})

t.test('an observer counts as outside, except in a channel (members.md 2.6)', async (t) => {
  const groups = ['G', '~lyre/c']
  const node = new Node(2, { hello: { 2: { groups, headers: { 'lyre-observer': 'yes' } } } })
  t.strictSame(
    groups.map((group) => node.ask({ group }).members[0].standing),
    ['outside', 'member'],
  )
})

t.test('each network of a node needs a witness of its own (members.md 3.1 and 5.1)', async (t) => {
  const node = new Node(3, { hosts: { 3: 200 } })
  const homes = [0, 128].map((host) => ({ endpoint: endpointOf(host), bits: 25 }))
  node.harmony.move(endpointOf(0), homes, node.now)
  node.begin()
  t.strictSame(node.take('shout'), [1, 2, 3])
  node.list(1)
  node.list(3, [], { hasSearched: false })
  t.notOk(node.answer(1, 2, 3).isFinal)
  node.begin()
  for (const peer of [1, 3]) node.list(peer)
  t.strictSame(node.answer(1, 2, 3), DONE)
})

t.test('a wait for a name awaits only nodes that may have it (members.md 5.2)', async (t) => {
  const node = new Node(3)
  node.discover(4)
  node.begin({ name: 'p5' })
  t.strictSame(node.list(1, [member(5), member(6)]).missing, [endpointOf(4), 'p5'])
})

t.test('a uuid can stand for the name of a wait (members.md 5.2)', async (t) => {
  const node = new Node(3)
  node.begin({ name: uuidOf(5) })
  t.strictSame(node.list(1, [member(5), member(6)]).missing, ['p5'])
})

t.test('two witnesses are on two machines (members.md 3.1)', async (t) => {
  const node = new Node(3, { hosts: { 2: 1 } })
  node.begin()
  t.strictSame(node.take('shout'), [1, 3])
})

t.test('the network of a seed is named, but not its clients (members.md 3.7)', async (t) => {
  const node = new Node(0, { ways: [] })
  const far = (peer) => `tcp://10.1.0.${peer}:49152`
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  node.seed(far(1))
  node.up(1, uuidOf(1), { session })
  node.up(-1, uuidOf(1), { address: '10.1.0.1', session })
  node.say(-1, helloOf(1, { endpoint: far(1) }))
  node.seed(far(2))
  node.begin()
  const silent = (peer) => ({ ...member(peer, 'member', far(peer)), isAnnounced: false })
  node.list(1, [silent(2), silent(3), member(4, 'member', far(4)), member(5, 'entering', far(5))])
  t.strictSame(node.answer(1), { isComplete: false, missing: ['p2', 'p4'], isFinal: true })
  t.strictSame(node.dials, [])
})

t.test('a witness whose peers have just changed is not settled (members.md 2.2)', async (t) => {
  const node = new Node(1)
  t.strictSame([node.ask().isSettled, node.harmony.isMeeting], [true, false])
  node.discover(2)
  t.strictSame([node.ask().isSettled, node.harmony.isMeeting], [false, true], 'one is entering')
  node.enterLyre(2)
  t.notOk(node.ask().isSettled, 'one has entered')
  node.pass(2_000)
  t.ok(node.ask().isSettled)
  node.pass(5_000)
  t.notOk(node.ask().isSettled, 'one is evasive')
})

t.test('a peer that has finished its search unsettles no witness (members.md 2.2)', async (t) => {
  const node = new Node(1)
  node.enterLyre(2, { groups: [STARTING_GROUP] })
  t.notOk(node.ask().isSettled)
  node.say(-2, { type: 'leave', group: STARTING_GROUP, status: 1 })
  t.ok(node.ask().isSettled)
})

t.test('a witness misses a machine until it is back, or for a day (members.md 2.3)', async (t) => {
  const lose = () => {
    const node = new Node(2)
    node.alive.delete(2)
    node.pass(40_000)
    t.has(node.ask(), { isSettled: false, members: { length: 0 } })
    return node
  }
  const back = lose()
  back.harmony.move(endpointOf(2), [{ endpoint: endpointOf(2), bits: 16 }], back.now)
  t.ok(back.ask().isSettled, 'a node runs at its address')
  const gone = lose()
  for (let ms = 0; ms < 86_400_000; ms += 1_000) {
    gone.harmony.handleActivity(-1, gone.now)
    gone.now += 1_000
    gone.harmony.handleTimeout(gone.now)
    gone.harmony.handleConnection(1, { type: 'pong', roundTripMs: 0 }, gone.now)
  }
  t.ok(gone.ask().isSettled)
})

t.test('two witnesses and all barriers end a wait (members.md 3.1, 4.1 and 5.1)', async (t) => {
  const node = new Node(3)
  node.enter(4)
  t.strictSame(node.begin(), { isComplete: false, missing: ['p1', 'p2', 'p3'], isFinal: false })
  t.strictSame(
    [node.take('shout'), node.take('ping')],
    [
      [1, 2],
      [1, 2, 3],
    ],
  )
  node.list(1, [member(0), member(2), member(3)])
  node.list(2)
  t.strictSame(node.answer(1, 2).missing, ['p3'])
  t.strictSame(node.answer(3), DONE)
  node.sync.close()
})

t.test(
  'peers without a list and newcomers are no witnesses (members.md 3.1 and 5.1)',
  async (t) => {
    const node = new Node(9)
    node.begin()
    node.list(1, [], { hasSearched: false })
    for (let round = 0; round < 8; round++) node.answer(...node.take('ping'))
    t.strictSame(node.take('shout'), [1, 2, 3, 4, 5, 6, 7, 8])
    t.has(node.pass(1_900), { isComplete: false, isFinal: false })
    t.strictSame(node.pass(100), DONE)
  },
)

t.test(
  'a node listens unless the witnesses vouch for each of its ways (members.md 5.1)',
  async (t) => {
    const isFinal = (list, options, ways = [BEACON]) => {
      const node = new Node(1, { ways })
      node.begin(options)
      node.list(1, [], list)
      return node.answer(1).isFinal
    }
    t.ok(isFinal({}))
    t.notOk(isFinal({ isSettled: false }))
    t.notOk(isFinal({}, {}, [BEACON, 'scan:5670']))
    t.ok(isFinal({}, {}, []), 'a node without discovery has nothing to listen for')
    t.ok(isFinal({ isSettled: false }, { listens: 'start' }))
    t.strictSame(new Node(0).begin({ listens: 'never' }), DONE)
    t.notOk(new Node(0).begin({ listens: 'start' }).isFinal)
  },
)

t.test('only members of the group matter, and the witnesses (members.md 5.2)', async (t) => {
  const node = new Node(4, { hello: { 3: { groups: ['G'] } } })
  node.discover(5)
  t.strictSame(node.begin({ group: 'G' }).missing, ['p3', endpointOf(5)])
  t.strictSame(node.take('ping'), [1, 2, 3])
  node.list(1, [member(5, 'outside')], { group: 'G' })
  t.has(node.answer(1, 3), { missing: { length: 0 }, isFinal: false })
  node.list(2, [member(6)], { group: 'G' })
  t.match(
    node.sync.step('answered', node.now).missing,
    wholeList([{ name: 'p6', groups: wholeList(['G']) }]),
  )
})

t.test('a list counts only if it was asked for and shares a way (members.md 3.2)', async (t) => {
  const node = new Node(3)
  node.begin()
  node.list(3, [member(4)])
  node.list(1, [member(5)], { group: 'G' })
  node.list(1, [member(6)], { ways: ['beacon:5671'] })
  t.strictSame(node.dials, [])
  node.list(1, [member(7, 'unreachable'), member(8)])
  node.list(2, [member(7), member(8, 'unreachable')])
  node.list(2, [member(9)])
  t.strictSame(node.answer(1, 2, 3).missing.sort(), ['p7', 'p8'])
})

t.test('a list makes a node dial only its neighbours (members.md 3.3 and 3.4)', async (t) => {
  const node = new Node(1)
  node.begin()
  const far = ['tcp://10.1.0.2:1', 'tcp://127.0.0.1:22', 'tcp://example.org:1', 'nonsense']
  const near = Array.from({ length: 200 }, (_, index) => member(10 + index))
  node.list(1, [...far.map((endpoint, index) => member(2 + index, 'member', endpoint)), ...near])
  t.strictSame(
    node.dials.map(({ endpoint }) => endpoint),
    near.slice(0, 128).map(({ endpoint }) => endpoint),
  )
  t.equal(node.answer(1).missing.length, 200)
})

t.test('with gossip, listed nodes are awaited but not dialled (members.md 3.5)', async (t) => {
  const stateAfter = (ways) => {
    const node = new Node(1, { ways: ['gossip'] })
    node.begin()
    node.list(1, [member(2), member(3, 'entering')], { ways })
    t.strictSame(node.dials, [])
    return node.answer(1)
  }
  t.has(stateAfter(['gossip']), { missing: wholeList(['p2']), isFinal: false })
  t.strictSame(stateAfter(['gossip', BEACON]), { isComplete: false, missing: [], isFinal: false })
})

t.test('a node that has left is not missing (members.md 3.6)', async (t) => {
  const node = new Node(2)
  node.begin()
  node.list(1, [member(2), member(3), member(4, 'entering')])
  node.say(-2, { type: 'goodbye' })
  t.strictSame(node.answer(1).missing, ['p3', 'p4'])
  node.take('shout')
  node.pass(1_000)
  t.strictSame(node.take('shout'), [1])
  t.strictSame(node.list(1, [member(2)]), DONE)
  t.strictSame(node.dials, [])
})

t.test('a reaction needs another round, but at most three (members.md 4.2)', async (t) => {
  const node = new Node(1, { ways: [] })
  node.begin()
  const rounds = [1, 2, 3].map(() => node.whisper(1, 'more') && node.answer(1).isFinal)
  t.strictSame(rounds, [false, false, true])
})

t.test(
  'a barrier waits for an earlier PING before it sends its own (members.md 4.3)',
  async (t) => {
    const node = new Node(1, { ways: [] })
    node.begin()
    node.begin()
    t.strictSame(node.take('ping'), [])
    t.notOk(node.answer(1).isFinal)
    t.strictSame(node.take('ping'), [1])
    t.strictSame(node.answer(1), DONE)
  },
)

t.test('a peer that enters again has to pass again (members.md 4.4)', async (t) => {
  const node = new Node(1, { ways: [] })
  node.begin()
  t.strictSame(node.answer(1), DONE)
  node.say(-1, { type: 'ping' }, 99)
  node.pass(200)
  const session = { continues: false, told: 0, read: 0, token: 'again' }
  node.up(2, uuidOf(1), { session })
  node.up(-2, uuidOf(1), { address: '10.0.0.1', session })
  node.say(-2, {
    type: 'hello',
    endpoint: endpointOf(1),
    groups: [],
    status: 0,
    name: 'p1',
    headers: {},
  })
  t.has(node.step(), { missing: wholeList(['p1']), isFinal: false })
})

t.test('a node that was heard is missing while it can still enter (members.md 5.2)', async (t) => {
  const missingAfter = (act, members = []) => {
    const node = new Node(1)
    node.begin()
    act(node)
    node.list(1, members)
    return node.answer(1).missing.length > 0
  }

  const failing = (source, ms) => (node) => {
    node.discover(2, endpointOf(2), source)
    node.lost(2)
    node.pass(ms)
  }

  t.ok(missingAfter((node) => node.discover(2)))
  t.ok(missingAfter(failing('beacon', 0)), 'its beacon is fresh')
  t.notOk(missingAfter(failing('beacon', 3_000)), 'its beacons have ended')
  t.ok(missingAfter(failing('manual', 3_000)), 'the program has required it')
  t.notOk(missingAfter(failing('beacon', 0), [member(2, 'unreachable')]))
  t.ok(
    missingAfter((node) => node.greet(-2, 2), [member(2, 'unreachable')]),
    'it has greeted',
  )
  t.notOk(
    missingAfter((node) => node.discover(2, endpointOf(2), 'gossip')),
    'no witness has it',
  )
  t.notOk(missingAfter((node) => node.seed(endpointOf(2))))
  const refusing = (node) => [node.discover(2), node.link(2, { type: 'refused', reason: 'key' })]
  t.notOk(missingAfter(refusing))
})

t.test('a node that has failed is named without a wait (members.md 5.3)', async (t) => {
  const node = new Node(2)
  node.enter(3)
  node.alive.delete(2)
  node.discover(4)
  node.pass(6_000)
  node.begin()
  node.list(1, [member(4), member(5, 'evasive')])
  t.strictSame(node.answer(1), {
    isComplete: false,
    missing: ['p2', 'p3', 'p4', 'p5'],
    isFinal: true,
  })
})

t.test('listening begins when the node can hear (members.md 5.4)', async (t) => {
  const node = new Node(0)
  node.contacts = 'pending'
  node.begin()
  t.notOk(node.pass(5_000).isFinal)
  node.contacts = 'answered'
  t.notOk(node.pass(1_900).isFinal)
  node.now += 20_000
  t.notOk(node.step().isFinal, 'the process stood still')
  t.strictSame(node.pass(2_000), DONE)
  node.contacts = 'failed'
  t.strictSame(node.step(), { isComplete: false, missing: [], isFinal: true })
})

t.test('a wait ends without progress, and in any case (members.md 5.5)', async (t) => {
  const stuck = new Node(1)
  stuck.begin()
  stuck.list(1, [member(2)])
  stuck.answer(1)
  t.notOk(stuck.pass(9_900).isFinal)
  t.strictSame(stuck.pass(300), { isComplete: false, missing: ['p2'], isFinal: true })

  stuck.pass(60_000)
  stuck.begin()
  stuck.list(1, [member(2)])
  t.has(
    stuck.answer(1),
    { missing: wholeList(['p2']), isFinal: true },
    'a later wait only names it',
  )

  const sending = new Node(1, { ways: [] })
  sending.begin()
  t.notOk(sending.pass(59_900).isFinal)
  t.strictSame(sending.pass(100), { isComplete: false, missing: ['p1'], isFinal: true })

  const busy = new Node(1, { ways: [] })
  busy.begin()
  busy.pass(13_000)
  busy.discover(2)
  t.strictSame(busy.answer(1), { isComplete: false, missing: [endpointOf(2)], isFinal: true })
})

t.test('a node whose HELLO lacks the group is not missing (members.md 5.6)', async (t) => {
  const node = new Node(0)
  const missing = () => ['G', 'H', ''].map((group) => node.begin({ group }).missing.length)
  node.greet(-1, 1, { groups: ['H'] })
  t.strictSame(missing(), [0, 1, 1])
  node.pass(60_000)
  node.discover(1)
  t.strictSame(missing(), [0, 1, 1], 'also when it is discovered again')
})

t.test('a node whose port has closed is not missing (members.md 5.7)', async (t) => {
  const node = new Node(1)
  node.discover(2)
  node.link(2, { type: 'lost', reason: 'refused', nobodyListens: true })
  node.begin()
  t.strictSame(node.answer(1).missing, [endpointOf(2)], 'without a witness, it may be a firewall')
  t.strictSame(node.list(1), DONE)
})

t.test('a witness marks a visitor as a guest for another visitor (members.md 2.7)', async (t) => {
  const visitor = { groups: ['G', '~lyre/c'], headers: { 'lyre-visitor': 'yes' } }
  const node = new Node(3, { hello: { 1: visitor, 2: visitor } })
  t.strictSame(node.ask().guests, [{ uuid: uuidOf(2), isOnlooker: true }])
  t.strictSame(node.ask({ group: '~lyre/c' }).guests, [{ uuid: uuidOf(2), isOnlooker: false }])
  t.equal(node.ask({ group: 'G' }).guests, undefined)
  t.equal(new Node(2, { hello: { 2: visitor } }).ask().guests, undefined)
})

t.test('a node stays unreachable while its beacons go on (members.md 2.8)', async (t) => {
  const node = new Node(1)
  const standings = Array.from({ length: 70 }, () => {
    node.discover(2)
    node.pass(1_000)
    return node.ask().members[0]?.standing
  })
  t.notOk(standings.slice(7).includes('entering'))

  node.pass(60_000)
  node.discover(2)
  t.equal(node.ask().members[0].standing, 'entering', 'after an absence it gets a new chance')
})

t.test('a guest is awaited briefly, and an onlooker is not named (members.md 5.8)', async (t) => {
  for (const ways of [[BEACON], ['gossip']]) {
    const node = new Node(1, { ways })
    const guests = [2, 3].map((peer) => ({ uuid: uuidOf(peer), isOnlooker: peer === 3 }))
    node.begin()
    node.list(1, [member(2), member(3)], { ways, guests })
    node.answer(1)
    t.has(node.pass(1_900), { missing: wholeList(['p2', 'p3']), isFinal: false })
    t.strictSame(node.pass(200), { isComplete: false, missing: ['p2'], isFinal: true })
  }
})

for (const [name, standing, isRefused, waitMs] of [
  ['a member extends a search', 'member', false, 6_000],
  ['a node that the witness cannot reach extends no search', 'unreachable', false, 2_000],
  ['a member whose port refuses extends no search', 'member', true, 2_000],
]) {
  t.test(`${name} (members.md 5.9)`, async (t) => {
    const node = new Node(1)
    const beganAt = node.now
    node.begin({ timeoutMs: 2_000, extendedMs: 6_000 })
    node.list(1, [member(2, standing)])
    if (isRefused) node.link(2, { type: 'lost', reason: 'refused', nobodyListens: true })
    node.answer(1)
    while (!node.state.isFinal) node.pass(100)
    t.equal(Math.max(2_000, node.now - beganAt), waitMs)
  })
}

t.test('a search that finds no member awaits a starting peer (members.md 5.10)', async (t) => {
  const isFinalWith = (groups) => {
    const node = new Node(2, { hello: { 1: { groups }, 2: { groups: [STARTING_GROUP] } } })
    node.begin({ group: 'G' })
    node.list(1, [], { group: 'G' })
    node.list(2, [], { group: 'G' })
    const { isFinal } = node.answer(1, 2)
    node.say(-2, { type: 'leave', group: STARTING_GROUP, status: 1 })
    return [isFinal, node.step().isFinal]
  }
  t.strictSame(isFinalWith([]), [false, true])
  t.strictSame(isFinalWith(['G']), [true, true])
})

t.test('a later wait listens only if more members may turn up (members.md 6.1)', async (t) => {
  const listensAfter = (act, group = '') => {
    const node = new Node(2)
    node.search(group)
    act(node)
    node.begin({ group, listens: 'once' })
    return !node.answer(...node.take('ping')).isFinal
  }
  const expire = (node) => [node.alive.delete(2), node.pass(40_000)]
  const move = (node) => node.harmony.handleSearch({ ways: [BEACON], ms: 0 }, node.now)
  t.notOk(listensAfter(() => {}))
  t.ok(
    listensAfter(() => {}, 'G'),
    'the group is empty',
  )
  t.ok(
    listensAfter((node) => node.enter(3)),
    'a member has just entered',
  )
  t.ok(listensAfter(expire), 'a machine is lost')
  t.ok(listensAfter(move), 'discovery has begun again')
})

t.test('a search that has run out of time ends with discovery (members.md 6.5)', async (t) => {
  const known = { has: () => true, witnesses: [uuidOf(1)] }
  const askAfter = (ms, options, { contacts = 'answered', hasSearched = true } = {}) => {
    const node = new Node(1)
    node.harmony.handleSearch({ ways: [BEACON], ms: 2_000 }, node.now)
    node.contacts = contacts
    node.search()
    node.contacts = 'answered'
    node.pass(ms)
    node.begin({ listens: 'once', ...options })
    node.list(1, [], { isSettled: false, hasSearched })
    node.answer(1)
    return node
  }

  for (const options of [{}, { known }]) {
    t.strictSame(askAfter(2_000, options).state, DONE)
    t.notOk(askAfter(2_000, options, { contacts: 'pending' }).state.isFinal, 'it could not hear')
    const early = askAfter(1_500, options)
    t.notOk(early.pass(400).isFinal)
    t.strictSame(early.pass(100), DONE, 'an early wait listens for the rest of the time')
  }

  const short = { known, timeoutMs: 300 }
  t.strictSame(askAfter(300, short).state, { ...DONE, isComplete: false }, 'members.md 6.6')
  t.notOk(askAfter(300, short, { hasSearched: false }).state.isFinal, 'the witness is new too')
})

t.test('a later wait is content with the list of a member (members.md 6.2)', async (t) => {
  const node = new Node(3, { hello: { 3: { groups: ['G'] } } })
  node.search('G')
  node.discover(4, endpointOf(4), 'gossip')
  node.begin({ group: 'G', listens: 'once' })
  t.strictSame(node.take('shout'), [3, 1])
  node.list(3, [], { group: 'G', isSettled: false })
  t.strictSame(node.answer(3), DONE)
})

t.test('new dials to a failed node delay no later wait (members.md 5.3 and 6.3)', async (t) => {
  const node = new Node(1)
  const ask = (standing) => {
    node.begin({ listens: 'once' })
    node.list(1, [member(2, standing), member(3)])
    return node.answer(1)
  }
  for (const peer of [2, 3]) node.discover(peer)
  node.pass(6_000)
  ask('unreachable')
  node.sync = undefined
  node.pass(60_000)
  for (const peer of [2, 3]) node.discover(peer)
  t.strictSame(ask('entering'), { isComplete: false, missing: ['p3'], isFinal: true })
})

t.test('a later wait awaits only nodes whose answers are unknown (members.md 6.4)', async (t) => {
  const node = new Node(3)
  const known = { has: (uuid) => uuid !== uuidOf(3), witnesses: [uuidOf(2)] }
  node.search()
  node.contacts = 'failed'
  t.strictSame(node.begin({ listens: 'once', known }).missing, ['p3'])
  t.strictSame([node.take('shout'), node.take('ping')], [[2], [2, 3]])
  node.whisper(2, 'call')
  t.strictSame(node.answer(2, 3), DONE)
})

t.test('a node that was being dialled before the wait began is awaited', async (t) => {
  const node = new Node(1)
  node.discover(2)
  node.begin()
  node.list(1, [member(2)])
  node.answer(1)
  t.has(node.pass(2_500), { isComplete: false, isFinal: false })
})
