/** Two nodes and their channels, with messages that are on their way for a while. */

import fc from 'fast-check'
import t from 'tap'
import { ChannelBook, type ChannelEvent } from '../../../protocol/channels/channel-table.ts'
import { groupOfChannel, isChannelName } from '../../../protocol/channels/channels.ts'
import type { Frames } from '../../../protocol/zre/zre.ts'
import { uuidOf } from '../../support/harmony.ts'
import { holds } from '../../support/holds.ts'

const utf8 = (text: string) => new TextEncoder().encode(text)
const textOf = (content: Frames) =>
  content.map((frame) => new TextDecoder().decode(frame)).join('|')

/** A node that shares its groups and whispers with one other, in order, as ZRE does. */
class Side {
  readonly uuid: string
  readonly book: ChannelBook
  readonly heard: string[] = []
  readonly groups = new Set<string>()
  other!: Side
  /** What the other side has not received. */
  #sent: (() => void)[] = []

  constructor(index: number) {
    this.uuid = uuidOf(index)
    this.book = new ChannelBook(this.uuid, {
      whisper: (_, content) => this.#send(() => this.other.#hear(content)),
      event: ({ type, name, content }: ChannelEvent) =>
        this.heard.push([type, name, textOf(content)].join(' ').trim()),
    })
  }

  open(name: string): void {
    const group = groupOfChannel(name)
    if (this.groups.has(group)) return
    this.groups.add(group)
    this.#send(() => this.other.#seen(group, true))
    this.book.open(name, this.#members.has(group) ? [this.other.uuid] : [])
  }

  close(name: string): void {
    const group = groupOfChannel(name)
    if (!this.groups.delete(group)) return
    this.book.close(name)
    this.#send(() => this.other.#seen(group, false))
  }

  /** A whisper of the application. */
  whisper(text: string): void {
    const content = this.book.wrap(this.other.uuid, text.split('|').map(utf8))
    this.#send(() => this.other.#hear(content))
  }

  send(name: string, text: string): void {
    if (!this.book.isMember(name, this.other.uuid)) return
    const content = [utf8(groupOfChannel(name)), utf8(text)]
    this.#send(() => this.other.#hear(content))
  }

  shout(name: string, text: string): void {
    const group = groupOfChannel(name)
    this.#send(() => {
      if (this.other.groups.has(group)) this.other.book.handleShout(this.uuid, group, [utf8(text)])
    })
  }

  /** Delivers the next messages of this side. */
  deliver(count = Number.POSITIVE_INFINITY): void {
    for (let index = 0; index < count && this.#sent.length > 0; index++) this.#sent.shift()?.()
  }

  /** The groups in which this side knows the other one. */
  readonly #members = new Set<string>()

  #send(arrive: () => void): void {
    this.#sent.push(arrive)
  }

  #seen(group: string, isIn: boolean): void {
    if (isIn) this.#members.add(group)
    else this.#members.delete(group)
    if (isIn) this.book.handleJoin(this.other.uuid, group)
    else this.book.handleLeave(this.other.uuid, group)
  }

  #hear(content: Frames): void {
    const plain = this.book.handleWhisper(this.other.uuid, content)
    if (plain !== undefined) this.heard.push(`whisper ${textOf(plain)}`)
  }
}

function pair(): readonly [Side, Side] {
  const ada = new Side(1)
  const bob = new Side(2)
  ada.other = bob
  bob.other = ada
  return [ada, bob]
}

function settle(...sides: readonly Side[]): void {
  for (let round = 0; round < 6; round++) for (const side of sides) side.deliver()
}

t.test(
  'two nodes are in a channel once both have opened it (channels.md 2.1, 2.2 and 3.1)',
  async (t) => {
    const [ada, bob] = pair()
    ada.open('x')
    settle(ada, bob)
    t.same([ada.heard, bob.heard], [[], []])
    bob.open('x')
    settle(ada, bob)
    t.same([ada.heard, bob.heard], [['enter x'], ['enter x']])
    ada.send('x', 'hello')
    bob.shout('x', 'all')
    settle(ada, bob)
    t.same([ada.heard.slice(1), bob.heard.slice(1)], [['message x all'], ['message x hello']])
  },
)

t.test(
  'a node that closes a channel leaves it, and can come back (channels.md 2.3 and 3.4)',
  async (t) => {
    const [ada, bob] = pair()
    for (const side of [ada, bob]) side.open('x')
    settle(ada, bob)
    bob.send('x', 'too late')
    ada.close('x')
    settle(ada, bob)
    t.same(ada.heard, ['enter x', 'exit x'])
    t.same(bob.heard, ['enter x', 'exit x'])
    t.same(bob.book.members('x'), [])
    ada.open('x')
    settle(ada, bob)
    t.same([ada.heard.at(-1), bob.heard.at(-1)], ['enter x', 'enter x'])
    ada.book.handleExit(bob.uuid)
    t.equal(ada.heard.at(-1), 'exit x')
  },
)

t.test('a program that only joins the group is not in the channel (channels.md 3.2)', async (t) => {
  const [ada, bob] = pair()
  ada.open('x')
  bob.groups.add(groupOfChannel('x'))
  t.ok(ada.book.handleJoin(bob.uuid, groupOfChannel('x')))
  bob.shout('x', 'hi')
  bob.whisper('~lyre/x|hi')
  settle(ada, bob)
  t.same(ada.heard, ['whisper ~lyre/x|hi'])
  t.notOk(ada.book.handleJoin(bob.uuid, 'CHAT'))
})

t.test('whispers of the application arrive as they are (channels.md 2.4 and 3.3)', async (t) => {
  const strange = ['~lyre/', '~lyre/x', '~lyre/x\n-', `~lyre/x\n+${uuidOf(3)}`, '~lyre/|a', '~', '']
  for (const isOpen of [false, true]) {
    const [ada, bob] = pair()
    if (isOpen) for (const side of [ada, bob]) side.open('x')
    settle(ada, bob)
    bob.heard.length = 0
    for (const text of strange) ada.whisper(text)
    settle(ada, bob)
    t.same(
      bob.heard,
      strange.map((text) => `whisper ${text}`),
      `open: ${isOpen}`,
    )
  }
})

const STEP = fc.record({
  who: fc.nat(1),
  what: fc.constantFrom('open', 'close', 'whisper', 'send', 'deliver'),
  name: fc.constantFrom('x', 'y'),
})

t.test(
  'no message is mistaken for another, in any order of events (channels.md 3.3 and 3.4)',
  async (t) => {
    holds(
      t,
      'whispers arrive exactly, and both agree in the end',
      fc.array(STEP, { maxLength: 40 }),
      (steps) => {
        const sides = pair()
        const whispers: string[][] = [[], []]

        for (const [index, { who, what, name }] of steps.entries()) {
          const side = sides[who] as Side
          if (what === 'deliver') side.deliver(1 + (index % 3))
          else if (what === 'send') side.send(name, `to ${name}`)
          else if (what === 'whisper') {
            const text = `~lyre/${name}|${index}`
            whispers[1 - who]?.push(`whisper ${text}`)
            side.whisper(text)
          } else side[what as 'open' | 'close'](name)
        }

        settle(...sides)
        return sides.every((side, index) => {
          const heard = side.heard.filter((text) => text.startsWith('whisper'))
          const isRight = heard.join() === whispers[index]?.join()
          const isAgreed = ['x', 'y'].every((name) => {
            const areBoth = sides.every(({ groups }) => groups.has(groupOfChannel(name)))
            return (side.book.members(name).length === 1) === areBoth
          })
          return isRight && isAgreed
        })
      },
    )
  },
)

t.test('a peer can open 1,024 channels with names of 200 bytes (channels.md 2.5)', async (t) => {
  const [ada, bob] = pair()
  const open = (name: string) =>
    ada.book.handleWhisper(bob.uuid, [utf8(`~lyre/${name}\n+${ada.uuid}`)])
  t.equal(open('x'.repeat(201))?.length, 1, 'it is content')
  for (let count = 0; count < 1_025; count++) t.equal(open(`${count}`), undefined)
  for (const name of ['1023', '1024']) ada.book.open(name, [])
  t.same(ada.heard, ['enter 1023'])
})

t.test('a name has 1 to 200 bytes without control characters', async (t) => {
  for (const name of ['a', 'acme/scores', 'ü'.repeat(100)]) t.ok(isChannelName(name))
  for (const name of ['', 'a\nb', 'ü'.repeat(101), 7, undefined]) t.notOk(isChannelName(name))
})

t.test('a node answers in a channel without joining its group (channels.md 2.6)', async (t) => {
  const heard: string[] = []
  const event = ({ type, name }: ChannelEvent) => heard.push(`${type} ${name}`)
  const asker = new ChannelBook(uuidOf(1), { whisper() {}, event })
  const whisper = (_: string, content: Frames) => asker.handleWhisper(uuidOf(2), content)
  const teller = new ChannelBook(uuidOf(2), { whisper, event })
  asker.open('status', [])
  teller.openTo(uuidOf(1), 'status')
  teller.openTo(uuidOf(1), 'status')
  whisper(uuidOf(1), [utf8(groupOfChannel('status')), utf8('ok')])
  t.same(heard, ['enter status', 'message status'])
})

t.test('a node that has not joined is in a channel with members (channels.md 2.7)', async (t) => {
  const heard = []
  const books = [0, 1].map(
    (index) =>
      new ChannelBook(uuidOf(index), {
        whisper: (_, content) => books[1 - index].handleWhisper(uuidOf(index), content),
        event: ({ type }) => heard.push(`${index} ${type}`),
      }),
  )
  books[0].open('log', [])
  books[1].open('log', [])
  books[1].handleJoin(uuidOf(0), groupOfChannel('log'))
  t.same(heard.sort(), ['0 enter', '1 enter'])
})

t.test('a node learns the revision that a peer reads (channels.md 2.8)', async (t) => {
  const books = [0, 1].map(
    (index) =>
      new ChannelBook(uuidOf(index), {
        whisper: (_, content) => books[1 - index].handleWhisper(uuidOf(index), content),
        event() {},
      }),
  )
  t.equal(books[0].revisionOf('values', uuidOf(1)), 0)
  books[0].open('values', [uuidOf(1)])
  books[1].open('values', [uuidOf(0)], 3)
  t.same(
    [books[0].revisionOf('values', uuidOf(1)), books[1].revisionOf('values', uuidOf(0))],
    [3, 0],
  )
})
