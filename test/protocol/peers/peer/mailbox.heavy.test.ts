// The mailbox of a peer alone: its order, its counts, and what happens to both when a connection
// ends.

import fc from 'fast-check'
import t from 'tap'
import { Mailbox, type Wire } from '../../../../protocol/peers/peer/mailbox.ts'
import {
  createMessageCounts,
  type MessageCounts,
  type QueuedMessage,
} from '../../../../protocol/peers/peer/queued-message.ts'
import { encodeZre, type ZreCommand } from '../../../../protocol/zre/zre.ts'
import { content, helloOf } from '../../../support/harmony.ts'
import { holds } from '../../../support/holds.ts'

const LIMITS = { queueBytesMax: 1_000, queueMessagesMax: 100 }
const HELLO = helloOf(1)
const PING: ZreCommand = { type: 'ping' }

function letter(command: ZreCommand, bytes = 0): QueuedMessage {
  return { ...command, bytes, referenceCount: 0 }
}

function whisper(text: string, bytes = text.length): QueuedMessage {
  return letter({ type: 'whisper', content: content(text) }, bytes)
}

function shout(group: string, text: string): QueuedMessage {
  return letter({ type: 'shout', group, content: content(text) }, text.length)
}

/** All messages that can leave now: `hello 1`, `whisper 2`, ... */
function poll(mailbox: Mailbox): string[] {
  const lines: string[] = []
  for (let command = mailbox.poll(); command; command = mailbox.poll()) {
    lines.push(`${plain(command)} ${mailbox.sequence}`)
  }
  return lines
}

function plain(command: ZreCommand): string {
  return 'content' in command
    ? `${command.type} ${new TextDecoder().decode(command.content[0])}`
    : command.type
}

/** Messages that were written directly, in the format of poll(). */
class TestWire implements Wire {
  outputBytes = 0
  readonly lines: string[] = []

  send(command: ZreCommand, sequence: number): void {
    this.lines.push(`${plain(command)} ${sequence}`)
    for (const { length } of encodeZre(command, sequence)) this.outputBytes += length
  }

  /** Returns and clears the written messages. */
  take(): string[] {
    this.outputBytes = 0
    return this.lines.splice(0)
  }
}

function create(limits = LIMITS): { readonly mailbox: Mailbox; readonly tally: MessageCounts } {
  const tally = createMessageCounts()
  return { tally, mailbox: new Mailbox(tally, limits) }
}

t.test('HELLO leaves first, content after open() (harmony.md 2.1 and 5.10)', async (t) => {
  const { mailbox } = create()
  t.strictSame(poll(mailbox), [])
  mailbox.begin(HELLO)
  mailbox.push(letter(PING))
  mailbox.push(whisper('a'))
  mailbox.push(letter(PING))
  t.strictSame(poll(mailbox), ['hello 1', 'ping 2'])
  mailbox.open()
  t.strictSame(poll(mailbox), ['whisper a 3', 'ping 4'])
  t.equal(mailbox.sequence, 4)
})

t.test('logs are not counted, and end with their contact (channels.md 3.5)', async (t) => {
  const counts = createMessageCounts()
  const mailbox = new Mailbox(counts, LIMITS)
  const log = () => letter({ type: 'whisper', content: content('~lyre/lyre/log') })
  mailbox.begin(HELLO)
  mailbox.open()
  for (const signal of [undefined, { aborted: true }]) mailbox.push({ ...log(), signal })
  t.equal(poll(mailbox).length, 2)
  mailbox.push(log())
  mailbox.begin(HELLO)
  t.strictSame([poll(mailbox), counts], [['hello 1'], createMessageCounts()])
})

t.test('the sequence continues with 0 after 65,535 (harmony.md 4.1)', async (t) => {
  const { mailbox } = create()
  mailbox.begin(HELLO)
  mailbox.open()
  poll(mailbox)
  for (let sequence = 2; sequence < 65_536; sequence++) {
    mailbox.push(letter(PING))
    mailbox.poll()
  }
  mailbox.push(letter(PING))
  t.strictSame(poll(mailbox), ['ping 0'])
})

t.test('an epoch begins with the messages that never left (harmony.md 5.9)', async (t) => {
  const { mailbox, tally } = create()
  mailbox.begin(HELLO)
  mailbox.open()
  for (const text of ['a', 'b', 'c', 'd']) mailbox.push(whisper(text))
  mailbox.push(letter(PING))

  mailbox.poll()
  mailbox.poll()
  const mark = mailbox.mark()
  mailbox.poll()
  mailbox.confirm(mark)
  t.match(tally, { sent: 4, waiting: 2, unconfirmed: 1, confirmed: 1, waitingBytes: 2 })
  t.notOk(mailbox.settled)
  t.equal(mailbox.unconfirmed, 1)

  t.equal(mailbox.endSession(), 1)
  t.equal(mailbox.endSession(), 0, 'lost once')

  mailbox.begin(HELLO)
  t.match(tally, { sent: 4, waiting: 2, unconfirmed: 0, confirmed: 1, lost: 1 })
  t.strictSame(poll(mailbox), ['hello 1'])
  mailbox.open()
  t.strictSame(poll(mailbox), ['whisper c 2', 'whisper d 3'])

  mailbox.confirm(mark)
  t.equal(mailbox.unconfirmed, 2, 'an old answer says nothing')
  mailbox.confirm(mailbox.mark())
  t.ok(mailbox.settled)
  t.match(tally, { waiting: 0, unconfirmed: 0, confirmed: 3, lost: 1, waitingBytes: 0 })
})

t.test('an unsent HELLO is not settled', async (t) => {
  const { mailbox } = create()
  mailbox.begin(HELLO)
  t.notOk(mailbox.settled)
})

t.test('the answer to a PING of ZRE confirms what was sent before (harmony.md 5.8)', async (t) => {
  const { mailbox, tally } = create()
  mailbox.begin(HELLO)
  mailbox.open()

  mailbox.push(whisper('a'))
  mailbox.push(letter(PING))
  mailbox.push(whisper('b'))
  mailbox.push(letter(PING))
  poll(mailbox)
  mailbox.confirmPing()
  t.match(tally, { confirmed: 1, unconfirmed: 1 })

  mailbox.push(whisper('c'))
  mailbox.push(letter(PING))
  poll(mailbox)
  mailbox.confirmPing()
  t.match(tally, { confirmed: 2, unconfirmed: 1 }, 'the second answer is to the second PING')
  mailbox.confirmPing()
  t.match(tally, { confirmed: 3, unconfirmed: 0 })

  mailbox.confirmPing()
  mailbox.begin(HELLO)
  mailbox.push(whisper('d'))
  mailbox.open()
  poll(mailbox)
  mailbox.confirmPing()
  t.match(tally, { confirmed: 3, unconfirmed: 1 }, 'an answer without a PING')
})

t.test('content is followed by one PING of ZRE (harmony.md 5.8)', async (t) => {
  const { mailbox } = create()
  mailbox.begin(HELLO)
  mailbox.open()
  t.notOk(mailbox.queueConfirmingPing())

  mailbox.push(whisper('a'))
  mailbox.push(letter(PING))
  mailbox.queueConfirmingPing()
  mailbox.queueConfirmingPing()
  t.strictSame(poll(mailbox), ['hello 1', 'whisper a 2', 'ping 3', 'ping 4'])

  mailbox.confirmPing()
  t.ok(mailbox.awaitsConfirmingPing, 'the first answer is to the PING before')
  mailbox.confirmPing()
  t.notOk(mailbox.awaitsConfirmingPing)

  mailbox.push(whisper('b'))
  mailbox.queueConfirmingPing()
  mailbox.begin(HELLO)
  t.notOk(mailbox.awaitsConfirmingPing, 'a new epoch owes no answer')
  mailbox.open()
  mailbox.queueConfirmingPing()
  t.strictSame(poll(mailbox), ['hello 1', 'whisper b 2', 'ping 3'])

  mailbox.clear()
  mailbox.endSession()
  t.notOk(mailbox.queueConfirmingPing(), 'nothing is left to ask about')
})

t.test('at most 64 answers to PINGs wait (harmony.md 4.8)', async (t) => {
  const { mailbox } = create()
  mailbox.begin(HELLO)
  for (let count = 0; count < 64; count++) {
    t.notOk(mailbox.isAnswerQueueFull)
    mailbox.push(letter({ type: 'ping-ok' }))
  }
  t.ok(mailbox.isAnswerQueueFull)
  mailbox.poll()
  mailbox.poll()
  t.notOk(mailbox.isAnswerQueueFull)
  mailbox.push(letter({ type: 'ping-ok' }))
  t.ok(mailbox.isAnswerQueueFull)
  mailbox.begin(HELLO)
  t.notOk(mailbox.isAnswerQueueFull)
})

t.test('a mailbox is full by bytes or messages, except the largest (harmony.md 7.6)', async (t) => {
  const { mailbox } = create()
  mailbox.push(whisper('', 50_000))
  t.notOk(mailbox.full(), 'a legal message is never too much by itself')
  mailbox.push(letter(PING))
  mailbox.push(whisper('', 1_000))
  t.notOk(mailbox.full())
  t.ok(mailbox.full(0.5))
  mailbox.push(whisper('', 1))
  t.ok(mailbox.full())
  t.strictSame(mailbox.waiting, { messages: 3, bytes: 51_001 })
  const many = create().mailbox
  for (let count = 0; count < 100; count++) {
    t.equal(many.full(), false)
    many.push(letter(PING))
  }
  t.ok(many.full())
  t.equal(mailbox.clear(), 3)
  t.notOk(mailbox.full() || mailbox.congested)
})

t.test('a mailbox is congested from a quarter until it is empty (harmony.md 7.6)', async (t) => {
  const { mailbox } = create()
  mailbox.begin(HELLO)
  mailbox.open()
  mailbox.push(whisper('', 250))
  t.notOk(mailbox.congested)
  mailbox.push(whisper('', 1))
  t.ok(mailbox.congested)
  for (let count = 0; count < 3; count++) mailbox.poll()
  t.ok(mailbox.congested, 'until poll() finds nothing')
  mailbox.poll()
  t.notOk(mailbox.congested)
  for (let count = 0; count <= 25; count++) mailbox.push(whisper(''))
  t.ok(mailbox.congested, 'many small ones as well')
})

t.test('push() asks for a write once, and again for many bytes', async (t) => {
  const { mailbox } = create()
  mailbox.begin(HELLO)
  mailbox.open()
  t.ok(mailbox.push(whisper('a')))
  t.notOk(mailbox.push(whisper('b')))
  t.ok(mailbox.push(whisper('', 2_000_000)))
  t.notOk(mailbox.push(whisper('c')))
  poll(mailbox)
  t.ok(mailbox.push(whisper('d')))
})

t.test('the oldest message of a group can be dropped (harmony.md 7.8)', async (t) => {
  const { mailbox, tally } = create()
  mailbox.begin(HELLO)
  mailbox.open()
  t.notOk(mailbox.dropOldest('A'))
  mailbox.push(whisper('1'))
  for (const text of ['2', '3', '4']) mailbox.push(shout('A', text))
  mailbox.push(shout('B', '5'))
  t.ok(mailbox.dropOldest('A'))
  t.ok(mailbox.dropOldest('A'))
  t.match(tally, { sent: 5, waiting: 3, dropped: 2, waitingBytes: 3 })
  t.strictSame(poll(mailbox), ['hello 1', 'whisper 1 2', 'shout 4 3', 'shout 5 4'])
  t.notOk(mailbox.dropOldest('A'))
  mailbox.push(shout('A', '6'))
  t.ok(mailbox.dropOldest('A'), 'however often it was emptied')
  mailbox.refuse()
  t.match(tally, { sent: 7, dropped: 4 })
})

t.test('a SHOUT that waits in many mailboxes counts its bytes once (harmony.md 7.7)', async (t) => {
  const tally = createMessageCounts()
  const mailboxes = [1, 2, 3].map(() => new Mailbox(tally, LIMITS))
  const shared = shout('A', 'hello')
  for (const mailbox of mailboxes) mailbox.push(shared)
  t.match(tally, { sent: 3, waiting: 3, waitingBytes: 5 })
  mailboxes[0]?.clear()
  mailboxes[1]?.dropOldest('A')
  t.equal(tally.waitingBytes, 5)
  mailboxes[2]?.open()
  mailboxes[2]?.poll()
  t.match(tally, { waiting: 0, waitingBytes: 0, lost: 1, dropped: 1, unconfirmed: 1 })
})

t.test('a message goes directly to the wire if none waits', async (t) => {
  const { mailbox, tally } = create()
  const wire = new TestWire()
  mailbox.begin(HELLO)
  mailbox.open()
  t.strictSame(poll(mailbox), ['hello 1'])
  mailbox.attach(wire)
  t.ok(mailbox.push(whisper('a')), 'somebody has to see to it that it leaves')
  t.notOk(mailbox.push(shout('A', 'b')), 'once')
  mailbox.push(letter(PING))
  t.strictSame(wire.take(), ['whisper a 2', 'shout b 3', 'ping 4'])
  t.strictSame(poll(mailbox), [], 'there is nothing left to ask for')
  t.match(tally, { sent: 2, waiting: 0, unconfirmed: 2, waitingBytes: 0 })
  t.strictSame(mailbox.waiting, { messages: 0, bytes: 0 })
  t.equal(mailbox.sequence, 4)
  t.equal(mailbox.readSequence, 0)
  mailbox.confirmPing()
  t.equal(mailbox.readSequence, 4, 'up to the PING itself')
  t.match(tally, { confirmed: 2, unconfirmed: 0 }, 'a PING that went straight counts as any')
})

t.test('HELLO leaves before any direct message (harmony.md 2.1)', async (t) => {
  const { mailbox } = create()
  const wire = new TestWire()
  mailbox.begin(HELLO)
  mailbox.open()
  mailbox.attach(wire)
  mailbox.push(whisper('a'))
  t.strictSame(wire.take(), [])
  t.strictSame(poll(mailbox), ['hello 1', 'whisper a 2'])
  mailbox.push(whisper('b'))
  t.strictSame(wire.take(), ['whisper b 3'])
})

t.test('waiting messages leave before later ones', async (t) => {
  const { mailbox, tally } = create()
  const wire = new TestWire()
  mailbox.open()
  mailbox.push(whisper('a'))
  mailbox.attach(wire)
  mailbox.push(whisper('b'))
  t.strictSame(wire.take(), [])
  mailbox.poll()
  mailbox.push(whisper('c'))
  t.strictSame(poll(mailbox), ['whisper b 2', 'whisper c 3'])
  mailbox.push(whisper('d'))
  t.strictSame(wire.take(), ['whisper d 4'])
  mailbox.detach()
  mailbox.push(whisper('e'))
  mailbox.attach(wire)
  mailbox.push(whisper('f'))
  t.strictSame(wire.take(), [])
  t.strictSame(poll(mailbox), ['whisper e 5', 'whisper f 6'])
  t.match(tally, { sent: 6, waiting: 0, unconfirmed: 6 })
})

t.test('a full wire takes no more, and the limits hold (harmony.md 7.6)', async (t) => {
  const { mailbox, tally } = create()
  const wire = new TestWire()
  mailbox.open()
  mailbox.attach(wire)
  wire.outputBytes = Math.floor(LIMITS.queueBytesMax / 16)
  mailbox.push(whisper('last'))
  t.strictSame(wire.lines, ['whisper last 1'])
  for (let count = 0; count <= 25; count++) {
    t.notOk(mailbox.congested)
    mailbox.push(whisper('more'))
  }
  t.ok(mailbox.congested)
  t.strictSame(wire.lines.length, 1)
  t.match(tally, { sent: 27, waiting: 26, unconfirmed: 1, waitingBytes: 104 })
  for (let count = 0; count < 74; count++) mailbox.push(whisper(''))
  t.ok(mailbox.full())
  wire.take()
  t.ok(mailbox.full(), 'until it is asked for what waits')
  t.equal(poll(mailbox).length, 100)
  t.notOk(mailbox.full() || mailbox.congested)
})

t.test('a mailbox without an open connection has no wire', async (t) => {
  const { mailbox, tally } = create()
  const wire = new TestWire()
  mailbox.attach(wire)
  mailbox.push(whisper('a'))
  mailbox.push(letter(PING))
  t.strictSame(wire.take(), [], 'nobody knows who reads')
  mailbox.open()
  poll(mailbox)
  mailbox.push(whisper('b'))
  t.strictSame(wire.take(), ['whisper b 3'])
  t.equal(mailbox.endSession(), 2)
  mailbox.open()
  mailbox.push(whisper('c'))
  t.strictSame(wire.take(), [])
  t.match(tally, { sent: 3, waiting: 1, lost: 2, unconfirmed: 0 })
  mailbox.begin(HELLO)
  mailbox.open()
  t.strictSame(poll(mailbox), ['hello 1', 'whisper c 2'])
})

t.test('push() asks for a write again after many direct bytes', async (t) => {
  const { mailbox } = create()
  const wire = new TestWire()
  mailbox.open()
  mailbox.attach(wire)
  t.ok(mailbox.push(whisper('a')))
  const told: number[] = []
  for (let count = 0; count < 100; count++) if (mailbox.push(whisper('', 1_000))) told.push(count)
  t.strictSame(told, [58], 'once for each 60,000 bytes')
  told.length = 0
  for (let count = 0; count < 8; count++) if (mailbox.push(whisper('', 2 ** 20))) told.push(count)
  t.strictSame(told, [0, 2, 4, 6], 'large ones are not copied, and count for less')
  poll(mailbox)
  t.ok(mailbox.push(whisper('b')))
})

t.test('a large mailbox is congested from 4,096 messages on', async (t) => {
  const { mailbox } = create({ queueBytesMax: 2 ** 30, queueMessagesMax: 1_000_000 })
  for (let count = 0; count < 4_096; count++) mailbox.push(whisper('a'))
  t.notOk(mailbox.congested)
  mailbox.push(whisper('a'))
  t.ok(mailbox.congested)
})

const deed = fc.oneof(
  { weight: 9, arbitrary: fc.constantFrom('whisper', 'shout A', 'shout B', 'ping') },
  { weight: 9, arbitrary: fc.constant('poll') },
  { weight: 2, arbitrary: fc.constantFrom('drop A', 'drop B', 'confirm', 'confirmPing', 'open') },
  { weight: 3, arbitrary: fc.constantFrom('attach', 'attach', 'detach', 'clog', 'take') },
  { weight: 1, arbitrary: fc.constantFrom('endSession', 'clear', 'begin') },
)

holds(
  t,
  'each message is counted once, and none overtakes another',
  fc.array(deed, { maxLength: 400, size: 'max' }),
  (deeds) => {
    const { mailbox, tally } = create()
    const wire = new TestWire()
    const letters: QueuedMessage[] = []
    let last = -1
    let sequence = 0
    let isBegun = false

    /** A message leaves with the next sequence, behind all earlier ones. */
    const leave = (command: ZreCommand): boolean => {
      if (command === HELLO) {
        isBegun = false
        sequence = 0
      }
      sequence++
      if (command === HELLO || mailbox.sequence !== sequence) return mailbox.sequence === sequence
      const index = letters.indexOf(command as QueuedMessage)
      const isNext = index > last && !isBegun
      last = Math.max(last, index)
      return isNext
    }

    for (const deed of deeds) {
      const text = String(letters.length)
      if (deed === 'poll') {
        const command = mailbox.poll()
        if (command !== undefined && !leave(command)) return false
      } else if (deed === 'confirm') mailbox.confirm(mailbox.mark())
      else if (deed === 'begin') {
        mailbox.begin(HELLO)
        isBegun = true
      } else if (deed === 'attach') mailbox.attach(wire)
      else if (deed === 'take') wire.take()
      else if (deed === 'clog') wire.outputBytes = 2 ** 20
      else if (deed === 'drop A' || deed === 'drop B') mailbox.dropOldest(deed.slice(5))
      else if (
        deed === 'open' ||
        deed === 'detach' ||
        deed === 'endSession' ||
        deed === 'clear' ||
        deed === 'confirmPing'
      ) {
        mailbox[deed]()
      } else {
        const [type, group] = deed.split(' ')
        const made = group === undefined ? whisper(text) : shout(group, text)
        const pushed = type === 'ping' ? letter({ type: 'ping' }) : made
        const { length } = wire.lines
        letters.push(pushed)
        mailbox.push(pushed)
        if (wire.lines.length > length) {
          if (wire.lines.at(-1) !== `${plain(pushed)} ${mailbox.sequence}`) return false
          if (!leave(pushed)) return false
        }
      }

      const { sent, waiting, unconfirmed, confirmed, lost, dropped, waitingBytes } = tally
      if (sent !== waiting + unconfirmed + confirmed + lost + dropped) return false
      if (Math.min(waiting, unconfirmed, confirmed, lost, dropped, waitingBytes) < 0) return false
      const own = mailbox.waiting
      if (own.messages !== waiting || own.bytes !== waitingBytes) return false
      if (mailbox.unconfirmed !== unconfirmed) return false
    }

    return true
  },
)

t.test('a queue that is never empty keeps only waiting messages', async (t) => {
  const { mailbox, tally } = create({ queueBytesMax: 1_000_000, queueMessagesMax: 100_000 })
  mailbox.begin(HELLO)
  mailbox.open()
  for (let count = 0; count < 10_000; count++) {
    mailbox.push(shout(count % 2 === 0 ? 'A' : 'B', String(count)))
    if (count >= 100) mailbox.poll()
    if (count % 100 === 0) mailbox.dropOldest('B')
  }
  t.ok(tally.waiting < 110, `${tally.waiting} wait`)
  t.ok(mailbox.dropOldest('B'))
  const texts = poll(mailbox).map((text) => Number(text.split(' ')[1]))
  t.strictSame(
    texts,
    [...texts].sort((one, other) => one - other),
  )
})

t.test('dropped messages leave nothing behind, even without reads', async (t) => {
  const { mailbox } = create({ queueBytesMax: 1_000_000, queueMessagesMax: 100_000 })
  mailbox.push(whisper('first'))
  for (let count = 0; count < 100; count++) mailbox.push(shout('A', ''))
  for (let count = 0; count < 5_000; count++) {
    mailbox.push(shout('A', String(count)))
    if (!mailbox.dropOldest('A')) t.fail()
  }
  mailbox.begin(HELLO)
  mailbox.open()
  const lines = poll(mailbox)
  t.equal(lines.length, 102)
  t.strictSame(
    [lines[1], lines[2], lines.at(-1)],
    ['whisper first 2', 'shout 4900 3', 'shout 4999 102'],
  )
})

t.test('a new epoch has no written messages, also before its HELLO leaves', async (t) => {
  const mailbox = new Mailbox(createMessageCounts(), LIMITS)
  mailbox.begin(HELLO)
  mailbox.open()
  mailbox.push(whisper('hi'))
  poll(mailbox)
  t.equal(mailbox.writtenCount, 2)
  mailbox.begin(HELLO)
  t.equal(mailbox.writtenCount, 0)
})
