/** Two Lyre nodes agree whether a connection continues their contact. */

import { createHmac } from 'node:crypto'
import t from 'tap'
import { Reader } from '../../../protocol/base/bytes.ts'
import { type Command, type Mechanism, NullMechanism } from '../../../protocol/zmtp/mechanism.ts'
import {
  AcceptingMechanism,
  DiallingMechanism,
  type KnownSession,
  notesOf,
  TOKEN_BYTES,
} from '../../../protocol/zmtp/session-mechanism.ts'
import { encodeIdentity } from '../../../protocol/zre/zre.ts'

const ALICE = 'a'.repeat(32)
const BOB = 'b'.repeat(32)
let drawn = 0

function options(uuid: string) {
  return {
    identity: encodeIdentity(uuid),
    prove: (key: Uint8Array, data: Uint8Array) =>
      new Uint8Array(createHmac('sha256', key).update(data).digest()),
    random: (count: number) => new Uint8Array(count).fill(++drawn),
  }
}

function accepting(known?: KnownSession): AcceptingMechanism {
  return new AcceptingMechanism({
    ...options(ALICE),
    sessionWith: (uuid) => (uuid === BOB ? known : undefined),
  })
}

/**
 * Passes all commands of one side to the other.
 * @returns their names.
 */
function pass(from: Mechanism, to: Mechanism, change = (command: Command) => command): string[] {
  const names: string[] = []
  for (let body = from.pollCommand(); body !== undefined; body = from.pollCommand()) {
    const reader = new Reader(body, 'test')
    const name = reader.text1()
    names.push(name)
    to.handleCommand(change({ name, data: reader.bytes(reader.left) }))
  }
  return names
}

t.test('a contact begins with a token of the side that dials (zmtp.md 8.1)', async (t) => {
  const bob = new DiallingMechanism(options(BOB), undefined)
  const alice = accepting()
  t.equal(alice.pollCommand(), undefined, 'the inbox waits for the other READY')
  t.strictSame(pass(bob, alice), ['READY'])
  t.strictSame(pass(alice, bob), ['READY'])
  t.strictSame(pass(bob, alice), [])
  t.match(alice.agreement, { continues: false, told: 0, read: 0 })
  t.strictSame(alice.agreement?.token, bob.agreement?.token)
  t.equal(alice.agreement?.token.length, TOKEN_BYTES)
  t.ok(alice.peer && bob.peer)
})

t.test('a contact continues if both prove that they know it (zmtp.md 8.2 and 8.4)', async (t) => {
  const token = 'M'.repeat(TOKEN_BYTES)
  const bob = new DiallingMechanism(options(BOB), { token, received: 5 })
  const alice = accepting({ token, received: 2 ** 40 })
  const seen: number[] = []
  const look = (command: Command) => {
    seen.push(...command.data)
    return command
  }
  pass(bob, alice, look)
  pass(alice, bob, look)
  t.equal(alice.peer, undefined, 'nothing follows before the proof')
  t.strictSame(pass(bob, alice, look), ['PROOF'])
  t.ok(alice.peer)
  t.strictSame(bob.agreement, { continues: true, token, told: 5, read: 2 ** 40 })
  t.strictSame(alice.agreement, { continues: true, token, told: 2 ** 40, read: 5 })
  t.notOk(seen.join().includes(Buffer.from(token).join()), 'the token is not told again')
})

t.test('a new contact begins if the other side does not know this one (zmtp.md 8.3)', async (t) => {
  const token = 'M'.repeat(TOKEN_BYTES)
  for (const known of [undefined, { token: 'N'.repeat(TOKEN_BYTES), received: 3 }]) {
    const bob = new DiallingMechanism(options(BOB), { token, received: 5 })
    const alice = accepting(known)
    pass(bob, alice)
    pass(alice, bob)
    t.strictSame(pass(bob, alice), ['TOKEN'])
    t.match(alice.agreement, { continues: false, told: 0, read: 0 })
    t.strictSame(alice.agreement?.token, bob.agreement?.token)
    t.strictNotSame(alice.agreement?.token, token)
  }
})

t.test('a wrong proof is refused (zmtp.md 8.4)', async (t) => {
  const token = 'M'.repeat(TOKEN_BYTES)
  for (const change of [
    ({ name, data }: Command) => ({ name, data: data.map((octet) => octet ^ 1) }),
    ({ name, data }: Command) => ({ name, data: data.subarray(1) }),
    ({ data }: Command) => ({ name: 'READY', data }),
  ]) {
    const bob = new DiallingMechanism(options(BOB), { token, received: 5 })
    const alice = accepting({ token, received: 1 })
    pass(bob, alice)
    pass(alice, bob)
    t.throws(() => pass(bob, alice, change), { rule: 'zmtp.md 8.4' })
  }
})

t.test('other nodes ignore our contact, and get none from us (zmtp.md 8.1)', async (t) => {
  const zyre = new NullMechanism({ socketType: 'DEALER', identity: encodeIdentity(BOB) })
  const alice = accepting()
  pass(zyre, alice)
  pass(alice, zyre)
  t.equal(alice.agreement, undefined)
  t.notOk(zyre.peer?.has('x-lyre-contact'))
  const inbox = new NullMechanism({ socketType: 'ROUTER' })
  const bob = new DiallingMechanism(options(BOB), undefined)
  pass(inbox, bob)
  t.equal(bob.agreement, undefined)
  const odd = new Map([['X-Lyre-Contact', new Uint8Array(3)]])
  const strange = new NullMechanism({
    socketType: 'DEALER',
    identity: encodeIdentity(BOB),
    others: odd,
  })
  const other = accepting()
  pass(strange, other)
  t.equal(other.agreement, undefined)
  t.ok(other.peer)
})

t.test('both sides say that they take pieces, but only to Lyre nodes (links.md 9.1)', async (t) => {
  const lyre = new DiallingMechanism(options(BOB), undefined)
  const foreign = new NullMechanism({ socketType: 'DEALER', identity: encodeIdentity(BOB) })
  for (const bob of [lyre, foreign]) {
    const alice = accepting()
    pass(bob, alice)
    pass(alice, bob)
    const is = bob === lyre
    t.strictSame([alice.peer.has('x-lyre-pieces'), bob.peer.has('x-lyre-pieces')], [is, is])
  }
})

t.test('each side can say that it is stalled, or stops (zmtp.md 10.1, 10.2, 11.2)', async (t) => {
  const session = { token: 't'.repeat(TOKEN_BYTES), received: 1 }
  const stalls = [
    { count: 7, cause: 'stalls' },
    { count: 2 ** 40, cause: 'breaks' },
  ] as const
  const bob = new DiallingMechanism(options(BOB), { ...session, stall: stalls[0] })
  const alice = accepting({ ...session, stall: stalls[1], isStopping: true })
  for (const [from, to] of [
    [bob, alice],
    [alice, bob],
    [bob, alice],
  ])
    pass(from, to)
  t.strictSame([alice.peer, bob.peer].map(notesOf), [
    { stall: stalls[0], isStopping: false },
    { stall: stalls[1], isStopping: true },
  ])
  t.equal(notesOf(new Map([['x-lyre-status', new Uint8Array(9).fill(2)]])).stall, undefined)
})
