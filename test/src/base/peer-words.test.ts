/** The words that --expect takes for a peer. */

import t from 'tap'
import { isExpectedAs } from '../../../src/base/peer-words.ts'

const uuid = '4f1c2a'.padEnd(32, '0')
const id = 'b'.repeat(32)
const peer = { name: 'pi-1', uuid, headers: { 'X-LYRE-ID': id } }

const PROVEN = ['pi-1', 'pi-1.local', 'pi-1#4f1c2a', uuid]
const CLAIMED = ['4f1c2a', id]
const WRONG = ['pi', 'pi-2.local', 'pi-2#4f1c2a', 'pi-1#4f1c2b', 'pi-1#4f1c2', `pi-1#${id}`]

const accepted = (isEnforced: boolean): string[] =>
  [...PROVEN, ...CLAIMED, ...WRONG].filter((word) => isExpectedAs(peer, word, isEnforced))

t.test('a peer is expected by its name, host name, uuid or stable id', async (t) => {
  t.strictSame(accepted(false), [...PROVEN, ...CLAIMED])
})

t.test('an enforced list trusts neither a bare prefix nor a header', async (t) => {
  t.strictSame(accepted(true), PROVEN)
})
