// Who waits for a busy link: the turns of senders, the policy keep-latest, and long queues.

import t from 'tap'
import { BEHIND_GROUP, READ_GROUP } from '../../../../protocol/channels/channels.ts'
import { Machine, uuidOf } from '../../../support/harmony.ts'

const PEER = uuidOf(1)
const LATEST = new Map([
  ['CAMERA', 'keep-latest'],
  ['POSITION', 'keep-latest'],
])

function whisper(machine, bytes, sender?) {
  const content = [new Uint8Array(bytes)]
  return machine.harmony.whisper(PEER, content, machine.now, undefined, undefined, sender)
}

/** The size of a shout tells it from the others. */
function shout(machine, bytes, group = 'CAMERA') {
  return machine.harmony.shout(group, [new Uint8Array(bytes)], machine.now)
}

/** The messages that leave now, as `CONNECTION:BYTES`. */
function sent(machine) {
  return machine
    .effects()
    .filter(({ command }) => command?.content !== undefined && command.group !== READ_GROUP)
    .map(({ connection, command }) => `${connection}:${command.content[0].length}`)
}

/** The peer confirms all that was written, and its answer is the only input. */
function confirm(machine, connection = 1) {
  const mark = machine.harmony.mailbox(connection).mark()
  machine.harmony.handleConnection(connection, { type: 'pong', roundTripMs: 0, mark }, machine.now)
}

/** Two Lyre peers in all groups, whose links are idle. */
function withMembers(options = {}) {
  const machine = new Machine({ overflow: LATEST, ...options })
  for (const peer of [1, 2]) machine.enterLyre(peer, { groups: ['CAMERA', 'POSITION', 'SAMPLES'] })
  for (const peer of [1, 2]) machine.pong(peer)
  return machine
}

/** Lets peer 1 confirm 25 kB in each step of 100 ms, while `act` sends. */
function overload(machine, ms, act = () => whisper(machine, 100_000)) {
  const mailbox = machine.harmony.mailbox(1)
  machine.pings ??= []
  for (const end = machine.now + ms; machine.now < end; ) {
    act()
    machine.lines()
    machine.pings.push({ at: machine.now, mark: mailbox.mark() })
    machine.at(machine.now + 100)
    machine.harmony.handleActivity(-1, machine.now)
    machine.readBytes = (machine.readBytes ?? 0) + 25_000
    while (machine.pings[0]?.mark.bytes <= machine.readBytes) {
      const { at, mark } = machine.pings.shift()
      machine.link(1, { type: 'pong', roundTripMs: machine.now - at, mark })
    }
  }
}

t.test(
  'a full mailbox holds up only the sender that has filled it (links.md 5.1, 5.3)',
  async (t) => {
    for (const [filler, other] of [
      [undefined, 'feed'],
      ['feed', undefined],
      ['feed', 'values'],
    ]) {
      const machine = withMembers()
      const { harmony } = machine
      machine.stalled.add(1)
      for (let count = 0; count < 11; count++) whisper(machine, 100_000, filler)
      t.strictSame(
        [harmony.flow.mustWait(PEER, filler), harmony.flow.mustWait(PEER, other)],
        [true, false],
      )

      whisper(machine, 300_000, other)
      t.equal(
        harmony.flow.mustWait(PEER, other),
        true,
        'the other one waits once it has had its share',
      )
      t.equal(harmony.flow.isNearLimit(PEER), false)
    }
  },
)

t.test('all senders wait near the limit of a mailbox (links.md 5.4)', async (t) => {
  const machine = withMembers({ limits: { queueMessagesMax: 8 } })
  const { harmony } = machine
  machine.stalled.add(1)
  for (let count = 0; count < 3; count++) whisper(machine, 1)
  t.strictSame([machine.mustWait(PEER), harmony.flow.mustWait(PEER, 'feed')], [true, false])
  for (let count = 0; count < 3; count++) whisper(machine, 1)
  t.strictSame([harmony.flow.mustWait(PEER, 'feed'), harmony.flow.isNearLimit(PEER)], [true, true])
  t.strictSame(
    [harmony.flow.mustWait(uuidOf(9), 'feed'), harmony.flow.isNearLimit(uuidOf(9))],
    [false, false],
  )
})

t.test('the first burst is bounded, although no message waits here (links.md 5.2)', async (t) => {
  const machine = withMembers()
  const { harmony } = machine
  whisper(machine, 600_000)
  t.equal(machine.mustWait(PEER), false)
  whisper(machine, 100_000)
  sent(machine)
  t.strictSame([machine.mustWait(PEER), harmony.flow.mustWait(PEER, 'feed')], [true, false])
  confirm(machine)
  t.equal(machine.mustWait(PEER), false)
})

t.test('a fast link has no bound until a round has been queued (links.md 4.1)', async (t) => {
  const machine = withMembers()
  machine.harmony.mailbox(1).path = { isUnlimited: true }
  whisper(machine, 700_000)
  sent(machine)
  t.equal(machine.mustWait(PEER), false)
  overload(machine, 4_000)
  t.equal(machine.mustWait(PEER), true)
})

t.test('the members of a group share the assumed rate (links.md 4.2)', async (t) => {
  const machine = withMembers()
  shout(machine, 400_000, 'SAMPLES')
  const results = [
    machine.mustWait(undefined, 'SAMPLES'),
    machine.mustWait(),
    machine.mustWait(PEER),
  ]
  t.strictSame(results, [true, true, false])
  t.equal(machine.mustWait(undefined, 'EMPTY'), false)
})

/** Both members owe an answer for more than their bound. */
function withFullLinks() {
  const machine = withMembers()
  shout(machine, 700_000, 'SAMPLES')
  machine.at(100)
  const waits = (everyMember?) => machine.mustWait(undefined, 'SAMPLES', everyMember)
  return { machine, waits }
}

/** Lets time pass in which only member 2 is heard. */
function hearSecond(machine, until) {
  while (machine.now < until) {
    machine.at(machine.now + 100)
    machine.harmony.handleActivity(-2, machine.now)
    confirm(machine, 2)
  }
}

t.test('a paused member is skipped until its mailbox is too long (links.md 5.5)', async (t) => {
  const { machine, waits } = withFullLinks()
  hearSecond(machine, 1_500)
  machine.harmony.flow.beginWait({ group: 'SAMPLES' }, machine.now)
  t.strictSame([waits(), machine.harmony.flow.nextPauseAt(machine.now)], [true, 1_600])
  hearSecond(machine, 1_600)
  t.strictSame([waits(), waits(true)], [false, true])

  machine.stalled.add(1)
  whisper(machine, 2_000_000)
  t.equal(waits(), true)
  hearSecond(machine, 6_000)
  t.equal(machine.harmony.peer(PEER).state, 'silent')
  t.strictSame([waits(), waits(true)], [false, true], 'an evasive member is always skipped')
})

t.test('a member without a connection counts as paused (links.md 5.5)', async (t) => {
  const { machine, waits } = withFullLinks()
  machine.lost(1)
  hearSecond(machine, 1_400)
  t.equal(waits(), true)
  hearSecond(machine, 1_500)
  t.equal(waits(), false)
})

t.test('the wait for a group goes on while no member answers (links.md 5.5)', async (t) => {
  const { machine, waits } = withFullLinks()
  for (const at of [2_000, 20_000]) {
    machine.at(at)
    t.equal(waits(), true)
  }
  t.strictSame([machine.mustWait(), machine.mustWait(undefined, undefined, true)], [false, true])
  machine.at(31_000)
  t.equal(waits(), false, 'until they exit')
})

t.test('the link to a foreign peer has no bound and no warning (links.md 4.1)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  overload(machine, 20_000)
  t.strictSame([machine.mustWait(PEER), machine.harmony.flow.longQueue], [false, undefined])
})

t.test(
  'a busy link gets PINGs between its messages, a burst none (links.md 1.2, 1.3)',
  async (t) => {
    const pingsFor = (machine, count) => {
      let pingCount = 0
      const mailbox = machine.harmony.mailbox(1)
      mailbox.attach({ outputBytes: 0, send() {}, ping: () => mailbox.mark() && pingCount++ })
      for (let index = 0; index < count; index++) whisper(machine, 10_000)
      return pingCount
    }
    t.equal(pingsFor(withMembers(), 100), 0)
    t.equal(pingsFor(withMembers(), 200), 3)

    const busy = withMembers()
    whisper(busy, 200_000)
    busy.at(800)
    busy.link(1, { type: 'pong', roundTripMs: 800, mark: busy.harmony.mailbox(1).mark() })
    t.equal(pingsFor(busy, 20), 4)
  },
)

t.test(
  'only the newest shout waits, and only for a slow member (links.md 6.1, 6.2, 6.3)',
  async (t) => {
    const machine = withMembers()
    const counts = []
    for (const bytes of [100_001, 100_002, 100_003, 100_004]) {
      counts.push(shout(machine, bytes))
      const lines = sent(machine)
      t.strictSame(lines, bytes < 100_002 ? [`1:${bytes}`, `2:${bytes}`] : [`2:${bytes}`])
      confirm(machine, 2)
    }
    t.strictSame(counts, [2, 2, 2, 2])
    t.match(machine.harmony.messages(), { sent: 8, waiting: 1, waitingBytes: 100_004, dropped: 2 })

    whisper(machine, 5)
    t.strictSame(sent(machine), ['1:5'], 'another message overtakes it')
    confirm(machine)
    t.strictSame(sent(machine), ['1:100004'])
    t.match(machine.harmony.messages(), { sent: 9, waiting: 0, waitingBytes: 0, dropped: 2 })
    t.equal(machine.count('keep-latest'), 2)
  },
)

t.test('a group gets its turn in a queue that others keep long (links.md 6.1, 6.3)', async (t) => {
  const machine = withMembers()
  machine.say(-2, { type: 'goodbye' })
  whisper(machine, 500_000)
  for (const bytes of [1_001, 1_002]) shout(machine, bytes)
  for (const bytes of [11, 12]) shout(machine, bytes, 'POSITION')
  t.strictSame(sent(machine), ['1:500000', '1:1001', '1:11'])

  const mark = machine.harmony.mailbox(1).mark()
  whisper(machine, 500_000)
  sent(machine)
  machine.harmony.handleConnection(1, { type: 'pong', roundTripMs: 0, mark: { messages: 0 } }, 0)
  t.strictSame(sent(machine), [], 'not before its former shout is confirmed')
  machine.harmony.handleConnection(1, { type: 'pong', roundTripMs: 0, mark }, 0)
  t.strictSame(sent(machine), ['1:12', '1:1002'])
})

t.test('a large shout leaves just in time only under overload (links.md 6.1)', async (t) => {
  /** How many shouts leave at once after some were replaced. */
  const countAfter = (replacedCount, bytes) => {
    const machine = withMembers()
    machine.say(-2, { type: 'goodbye' })
    for (const size of [200_000, ...Array(replacedCount + 1).fill(1)]) shout(machine, size)
    for (const _ of ['the first shout', 'the waiting shout']) {
      sent(machine)
      confirm(machine)
    }
    for (const _ of [1, 2]) shout(machine, bytes)
    return sent(machine).length
  }
  t.equal(countAfter(20, 120_000), 1)
  t.equal(countAfter(2, 120_000), 2, 'not if the link carries nearly all')
  t.equal(countAfter(20, 40_000), 2, 'not for a small shout')
})

t.test('a member that pauses or has no connection gets no old shouts (links.md 6.1)', async (t) => {
  const machine = withMembers()
  machine.at(1_000)
  machine.lost(2)
  shout(machine, 1)
  t.strictSame(sent(machine), ['1:1'])
  machine.at(1_200)
  for (const bytes of [2, 3]) shout(machine, bytes)
  t.strictSame(sent(machine), [])
  confirm(machine)
  t.strictSame(sent(machine), ['1:3'])

  machine.continue(3, 2)
  machine.at(1_400)
  t.strictSame(machine.pong(3), ['send 3 shout CAMERA 2'])
})

t.test('a peer that answers only PINGs of ZRE gets its shout too (links.md 6.3)', async (t) => {
  const machine = new Machine({ overflow: LATEST })
  machine.discover(1)
  machine.up(1, undefined, { answers: false })
  machine.greet(-1, 1, { groups: ['CAMERA'] })
  for (const bytes of [200_000, 1]) shout(machine, bytes)
  t.strictSame(machine.lines(), ['send 1 shout CAMERA 2', 'send 1 ping 3'])
  t.strictSame(machine.say(-1, { type: 'ping-ok' }), ['send 1 shout CAMERA 4', 'send 1 ping 5'])
})

t.test(
  'a waiting shout leaves at the end, unless its member has left (links.md 6.4)',
  async (t) => {
    const ends = [
      (harmony) => harmony.lastDeliveries.sendWaitingShouts(),
      (harmony) => harmony.stop(),
      (harmony) => {
        harmony.lastDeliveries.sayGoodbye(new Set())
        harmony.handleWake(0)
      },
    ]
    for (const end of ends) {
      const machine = withMembers()
      for (const bytes of [200_000, 7]) shout(machine, bytes)
      sent(machine)
      machine.say(-2, { type: 'leave', group: 'CAMERA', status: 4 })
      end(machine.harmony)
      t.strictSame(sent(machine), ['1:7'])
    }

    const machine = withMembers()
    for (const bytes of [200_000, 7]) shout(machine, bytes)
    sent(machine)
    for (const peer of [1, 2]) machine.say(-peer, { type: 'goodbye' })
    t.match(machine.harmony.messages(), { waiting: 0, waitingBytes: 0, dropped: 2, lost: 2 })
  },
)

t.test('a shout that has waited is a last message like any other (links.md 6.4)', async (t) => {
  for (const leave of [confirm, ({ harmony }) => harmony.lastDeliveries.sendWaitingShouts()]) {
    const machine = withMembers()
    for (const bytes of [200_000, 7]) shout(machine, bytes)
    sent(machine)
    leave(machine)
    const [awaited] = machine.harmony.lastDeliveries.requestConfirmations().awaited()
    t.match(awaited, { name: 'p1', isRecipient: false })
  }
})

t.test('a long queue is noticed before it overflows (links.md 7.1)', async (t) => {
  const machine = withMembers({ limits: { queueMessagesMax: 8 } })
  overload(machine, 5_000)
  const mailbox = machine.harmony.mailbox(1)
  for (let count = 0; count < 7; count++) whisper(machine, 1_000_000)
  t.equal(mailbox.waiting.messages, 7)
  machine.harmony.handleTimeout(machine.now + 1_000)
  t.equal(machine.harmony.flow.longQueue.name, 'p1')
})

t.test('a loop waits only if a shout waits for each member (links.md 6.5)', async (t) => {
  const machine = withMembers()
  const isCongested = () => machine.mustWait(undefined, 'CAMERA')
  for (const bytes of [200_000, 7]) shout(machine, bytes)
  sent(machine)
  t.strictSame([isCongested(), machine.mustWait(PEER)], [true, false])
  confirm(machine, 2)
  t.equal(isCongested(), false)
  t.equal(new Machine({ overflow: LATEST }).mustWait(undefined, 'CAMERA'), false)
})

t.test('waiting shouts count towards the limits, but end no contact (links.md 6.6)', async (t) => {
  for (const limits of [{ queueBytesMax: 1_000 }, { queueTotalBytesMax: 400_000 }]) {
    const machine = withMembers({ limits })
    for (const group of LATEST.keys()) {
      shout(machine, 200_000, group)
      sent(machine)
    }
    t.strictSame([shout(machine, 200_000), shout(machine, 200_000, 'POSITION')], [2, 0])
    t.match(machine.diagnostics().peers[0], { waiting: 1, waitingBytes: 200_000 })
    t.equal(whisper(machine, 10), 1)
  }
})

t.test('a program that keeps adding to a long queue is noticed (links.md 7.1)', async (t) => {
  const flooding = withMembers()
  overload(flooding, 11_000)
  t.equal(flooding.harmony.flow.longQueue, undefined)
  overload(flooding, 3_000)
  t.equal(flooding.harmony.flow.longQueue.name, 'p1')

  const burst = withMembers()
  overload(burst, 3_000)
  overload(burst, 20_000, () => whisper(burst, 100, 'values'))
  t.equal(burst.harmony.flow.longQueue, undefined, 'one that has ended its burst is not')
})

t.test('a single large burst is a cause of a long queue (links.md 7.1)', async (t) => {
  const machine = withMembers()
  machine.pings = Array.from({ length: 100 }, () => {
    whisper(machine, 100_000)
    machine.lines()
    return { at: 0, mark: machine.harmony.mailbox(1).mark() }
  })
  overload(machine, 13_000, () => whisper(machine, 16))
  t.strictSame(Object.keys(machine.harmony.flow.longQueue), ['name', 'queueMs'])
})

t.test('commands that wait behind one large message are noticed (links.md 7.1)', async (t) => {
  const machine = withMembers()
  whisper(machine, 20_000_000)
  const addCommands = (until) => {
    while (machine.now < until) {
      whisper(machine, 16)
      machine.at(machine.now + 250)
      for (const connection of [1, -1]) machine.harmony.handleActivity(connection, machine.now)
    }
  }
  addCommands(14_000)
  t.equal(machine.harmony.flow.longQueue, undefined)
  addCommands(17_000)
  t.equal(machine.harmony.flow.longQueue.messageBytes, 20_000_000)
})

/** A foreign peer that has confirmed the first of several large whispers after a long time. */
function withForeignPeer() {
  const machine = new Machine()
  machine.enter(1)
  const sendOne = () => {
    whisper(machine, 100_000)
    machine.lines()
    return machine.harmony.mailbox(1).mark()
  }
  const marks = Array.from({ length: 8 }, sendOne)
  const confirmAt = (at, mark) => [
    ...machine.at(at),
    ...machine.link(1, { type: 'pong', roundTripMs: at, mark }),
  ]
  return { machine, marks, sendOne, confirmAt }
}

t.test(
  'a foreign peer is alive while our PING waits behind its data (harmony.md 4.17)',
  async (t) => {
    const { machine, marks, confirmAt } = withForeignPeer()
    const lines = marks.flatMap((mark, index) => confirmAt(2_000 * (index + 1), mark))
    t.strictSame(lines, ['send 1 ping 10'])
    t.equal(machine.harmony.peer(PEER).state, 'entered')
  },
)

t.test(
  'a foreign peer whose program hangs expires, although its library confirms (harmony.md 4.17)',
  async (t) => {
    const { marks, sendOne, confirmAt } = withForeignPeer()
    const lines = confirmAt(1_000, marks.at(-1))
    for (let at = 2_000; at <= 30_000; at += 1_000) lines.push(...confirmAt(at, sendOne()))
    t.strictSame(
      [...lines, ...confirmAt(31_000, { messages: 0 })]
        .filter((line) => !line.startsWith('send'))
        .map((line) => line.split(' ')[0]),
      ['evasive', 'silent', 'exit', 'close', 'close'],
    )
  },
)

t.test(
  'a PING of a peer that reports progress renews no connection (harmony.md 5.7)',
  async (t) => {
    const machine = withMembers()
    whisper(machine, 700_000)
    machine.at(2_000)
    machine.harmony.handleActivity(1, machine.now)
    t.strictSame(machine.say(-1, { type: 'ping' }), ['send 1 ping-ok 3'])
  },
)

/** A peer says whether its program is behind. */
function report(machine, peer, isBehind) {
  const content = [Uint8Array.of(Number(isBehind))]
  return machine.say(-peer, { type: 'shout', group: BEHIND_GROUP, content })
}

t.test(
  'a program waits for a peer that is behind, and libraries do not (links.md 8.2)',
  async (t) => {
    const machine = withMembers()
    const { harmony } = machine
    const seen = () => [
      machine.mustWait(),
      machine.mustWait(PEER),
      machine.mustWait(uuidOf(2)),
      machine.mustWait(undefined, 'SAMPLES'),
    ]
    report(machine, 1, true)
    t.strictSame(seen(), [true, true, false, true])
    t.equal(harmony.flow.mustWait(PEER, 'calls'), false)
    report(machine, 1, false)
    t.strictSame(seen(), [false, false, false, false])
  },
)

t.test(
  'an observer gets shouts, but neither counts nor slows anybody (harmony.md 7.16)',
  async (t) => {
    const machine = new Machine({ limits: { queueMessagesMax: 8 } })
    machine.enterLyre(1, {
      groups: ['A'],
      headers: { 'lyre-visitor': 'yes', 'lyre-observer': 'yes' },
    })
    t.equal(shout(machine, 3, 'A'), 0)
    t.strictSame(sent(machine), ['1:3'])

    machine.stalled.add(1)
    for (let count = 0; count < 20; count++) shout(machine, 3, 'A')
    t.equal(machine.mustWait(undefined, 'A'), false)
    t.equal(machine.harmony.peerCount(), 1, 'it misses shouts, and is not dropped')
  },
)

t.test(
  'the latest shout waits for a slow program, but not a stuck one (links.md 8.2)',
  async (t) => {
    const machine = withMembers()
    report(machine, 1, true)
    shout(machine, 3, 'CAMERA')
    t.strictSame(sent(machine), ['2:3'])
    const stuck = { type: 'shout', group: BEHIND_GROUP, content: [Uint8Array.of(2)] }
    t.match(machine.say(-1, stuck).join(), /send 1 shout CAMERA/)
  },
)

t.test('1,024 messages are too many until a link is measured (links.md 5.2)', async (t) => {
  const machine = withMembers()
  machine.enter(3, { groups: ['SAMPLES'] })
  const waitsAfter = (count) => {
    for (let index = 0; index < count; index++) shout(machine, 1, 'SAMPLES')
    machine.lines()
    return [machine.mustWait(PEER), machine.mustWait(uuidOf(3))]
  }
  t.strictSame(waitsAfter(1_024), [false, false])
  t.strictSame(waitsAfter(1), [true, false], 'a foreign peer confirms before it has read')
  for (let index = 0; index < 3_000; index++) whisper(machine, 1, 'library')
  machine.lines()
  t.notOk(machine.harmony.flow.mustWait(PEER, 'library'), 'a library has a window of its own')
  confirm(machine)
  t.strictSame(waitsAfter(2_000), [false, false])
})

t.test('the diagnostics of a peer say why the program has to wait for it', async (t) => {
  const reasonAfter = (act) => {
    const machine = withMembers()
    act(machine)
    return machine.diagnostics().peers[0].waitReason
  }
  const reasons = [
    () => {},
    (machine) => whisper(machine, 900_000),
    (machine) => whisper(machine, 2_000_000),
    (machine) => report(machine, 1, true),
    (machine) => [1, 2].map(() => shout(machine, 100_000, 'CAMERA')),
    (machine) => Object.assign(machine.harmony.flow, { heldBytes: 100_000 }),
  ].map(reasonAfter)
  t.strictSame(reasons, [null, 'link', 'queue-limit', 'slow-program', 'latest-held', 'after-block'])
})
