// Nodes that meet on machines so busy that one gives up its connection before it reads the HELLO of
// the other. Rule 5.7.

import t from 'tap'
import { helloOf, Machine, uuidOf } from '../../support/harmony.ts'

const BEGINS = { continues: false, told: 0, read: 0, token: 'token' }

/**
 * Peer 1 enters over its own connection, which then breaks. Twice its inbox does not know the
 * contact.
 */
function loseShared({ confirmed }: { readonly confirmed: number }) {
  const machine = new Machine()
  machine.tokens.set(-1, 'token')
  machine.up(-1, uuidOf(1), { address: '10.0.0.1', session: BEGINS })
  const lines = machine.say(-1, helloOf(1))
  for (let at = 100; at <= 2_000; at += 100) lines.push(...machine.at(at))
  const { resendable } = machine.harmony.mailbox(-1)
  resendable.confirmed = confirmed
  lines.push(...machine.lost(-1))
  for (const connection of [2, 3]) {
    lines.push(...machine.at(machine.now + 500))
    lines.push(...machine.up(connection, uuidOf(1), { session: BEGINS }))
  }
  return { machine, events: lines.filter((line) => /^(enter|exit)/.test(line)) }
}

t.test('a peer that has not read our HELLO yet can continue (harmony.md 5.7)', async (t) => {
  const { machine, events } = loseShared({ confirmed: 0 })
  t.strictSame(events, ['enter p1'])
  t.match(machine.continue(-2, 1, { read: 0 }).join(), 'share -2')
})

t.test('a peer that has read our HELLO and forgotten it exits (harmony.md 5.7)', async (t) => {
  t.strictSame(loseShared({ confirmed: 1 }).events, ['enter p1', 'exit p1 link'])
})
