/** Messages of the program that do not fit into a queue (harmony.md 7.17). */

import t from 'tap'
import { Machine, uuidOf } from '../../../support/harmony.ts'

/** Peer 1 has a full queue. It is alone in ONE and FRESH, and shares BOTH with peer 2. */
function withFullQueue(hello = {}) {
  const overflow = new Map([
    ['FRESH', 'drop-newest'],
    ['LATEST', 'keep-latest'],
  ])
  const machine = new Machine({ limits: { queueBytesMax: 100_000 }, overflow })
  const { harmony } = machine
  machine.enterLyre(1, { groups: ['ONE', 'BOTH', 'FRESH', 'LATEST'], ...hello })
  machine.enterLyre(2, { groups: ['BOTH'] })
  machine.stalled.add(1)
  for (let count = 0; count < 3; count++) harmony.shout('ONE', [new Uint8Array(45_000)], 0)

  const judge = (group, bytes = 45_000, before = harmony.flow.congestedPeers()) =>
    harmony.flow.admit([new Uint8Array(bytes)], undefined, group, before, machine.now)?.is ?? 'sent'
  return { machine, harmony, judge }
}

t.test('a queue that has filled in one turn makes a burst', async (t) => {
  const { judge } = withFullQueue()
  const verdicts = [judge('ONE', 10, []), judge('BOTH', 45_000, []), judge('FRESH', 45_000, [])]
  t.strictSame(verdicts, ['sent', 'burst', 'sent'])
})

t.test('a message is refused only if all its recipients are congested', async (t) => {
  const { judge } = withFullQueue()
  t.strictSame([judge('BOTH'), judge('ONE'), judge('BOTH')], ['sent', 'refused', 'sent'])
})

t.test('a peer that no longer confirms causes no refusal', async (t) => {
  const { machine, judge } = withFullQueue()
  machine.at(6_000)
  t.equal(judge('ONE'), 'sent')
})

t.test('a visitor causes neither a burst nor a refusal', async (t) => {
  const { judge } = withFullQueue({ headers: { 'lyre-visitor': 'yes' } })
  t.strictSame([judge('ONE', 45_000, []), judge('ONE')], ['sent', 'sent'])
})

t.test('after a refusal, a queue takes nothing of the program until it is empty', async (t) => {
  const { machine, harmony, judge } = withFullQueue()
  const mailbox = harmony.mailbox(1)
  judge('ONE')
  for (let count = 0; count < 2; count++) mailbox.poll()
  const whisper = harmony.flow.admit([new Uint8Array(1)], uuidOf(1), undefined, [], 0)
  t.strictSame([judge('ONE', 1), whisper.is, machine.shout('FRESH')], ['refused', 'refused', 0])
  t.equal(judge('EMPTY', 1), 'sent')

  while (mailbox.poll() !== undefined);
  t.strictSame([judge('ONE'), machine.count('burst-refused')], ['sent', 3])
})

t.test('a queue that refuses is congested, whoever has filled it, and can empty', async (t) => {
  const { machine, harmony, judge } = withFullQueue()
  const mailbox = harmony.mailbox(1)
  judge('ONE')
  harmony.whisper(uuidOf(1), [new Uint8Array(5_000)], 0, undefined, false, 'library')
  for (let count = 0; count < 3; count++) mailbox.poll()
  mailbox.confirm(mailbox.mark())
  t.ok(machine.mustWait(uuidOf(1)))

  machine.shout('LATEST')
  t.ok(mailbox.latest?.has('LATEST'), 'a shout under keep-latest waits beside it')
})
