/** Peers that wait for their first dial on a slow network. */

import t from 'tap'
import { Machine, uuidOf } from '../../support/harmony.ts'

t.test('a peer is not forgotten while slow answers hold it back (harmony.md 7.12)', async (t) => {
  const machine = new Machine()
  for (let peer = 1; peer <= 100; peer++) machine.discover(peer)
  for (const peer of [1, 2]) {
    machine.at(peer === 1 ? 600 : 20_000)
    machine.up(peer, uuidOf(peer))
  }
  machine.at(35_000)
  t.ok(machine.diagnostics().peers.length > 80)
  machine.at(60_000)
  t.same(machine.diagnostics().peers, [], 'without further answers, all are forgotten')
})
