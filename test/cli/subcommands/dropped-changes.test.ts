/** Which changes `lyre devices recover` drops. */

import t from 'tap'
import {
  describeReturns,
  droppedOf,
  idsOf,
} from '../../../cli/subcommands/devices/dropped-changes.ts'
import type { LostChange } from '../../../src/libraries/devices/index.ts'
import { wholeList } from '../../support/list-patterns.ts'

const CHANGES: LostChange[] = [
  { id: 'new-card', kind: 'grant', name: 'door', text: '' },
  { id: 'replaced', kind: 'replacement', name: 'door', device: 'old', text: '' },
  { id: 'old-stolen', kind: 'revocation', name: 'door', device: 'old', text: '' },
  { id: 'gate-stolen', kind: 'revocation', name: 'gate', device: 'gate', text: '' },
]

t.test('a replacement is dropped only by its id, or together with the successor', async (t) => {
  const isDropped = (words: string[], keep: string[] = []) =>
    droppedOf(CHANGES, words, idsOf(CHANGES, keep)).includes('replaced')
  t.notOk(isDropped(['revocations']))
  t.notOk(isDropped(['all'], ['grants']))
  t.notOk(isDropped(['all'], ['revocations']))
  t.ok(isDropped(['replaced']))
  t.ok(isDropped(['revocations', 'new-card']))
  t.ok(isDropped(['all']))
})

t.test('a replaced card is not announced as back if only its revocation is dropped', async (t) => {
  t.match(
    describeReturns(CHANGES, droppedOf(CHANGES, ['revocations'], [])),
    wholeList(['No longer revoked: gate.', 'stay locked out: door (change replaced).']),
  )
})
