/** The observer of the soak finds each fault, and accepts correct runs. */

import t from 'tap'
import { utf8 } from '../../protocol/base/bytes.ts'
import type { ExitCause, LyreEvent, Peer } from '../../src/index.ts'
import { wholeList } from '../../test/support/list-patterns.ts'
import { checkPhases, type Phase } from './churn.ts'
import { grown } from './cycles.ts'
import { EVERYBODY, Observer } from './observer.ts'

const UUID = 'b'.repeat(32)
const BOB: Peer = {
  uuid: UUID,
  name: 'bob',
  endpoint: 'tcp://127.0.0.1:1',
  headers: {},
  groups: [],
  state: 'entered',
}
const ENTER: LyreEvent = { type: 'enter', peer: BOB }
const JOIN: LyreEvent = { type: 'join', peer: BOB, group: 'BASS' }
const LINK = exit('link')

function exit(cause: string): LyreEvent {
  return { type: 'exit', peer: BOB, cause: cause as ExitCause, lost: 0 }
}

function contentOf(head: object, filler = new Uint8Array(0)): Uint8Array[] {
  return [utf8(JSON.stringify({ size: 0, roll: 0, ...head })), filler]
}

function whisper(
  number: number,
  contact: number,
  lost: number | null = 0,
  first = number,
): LyreEvent {
  return { type: 'whisper', peer: BOB, content: contentOf({ number, contact, first, lost }) }
}

function shout(number: number, group = EVERYBODY): LyreEvent {
  const content = contentOf({ number, contact: 0, lost: null })
  return { type: 'shout', peer: BOB, group, content }
}

/** The faults that it reports for these events. */
function faultsOf(...events: readonly LyreEvent[]): string[] {
  const faults: string[] = []
  const nobody = { shout: () => 0, whisper: () => 0 }
  const observer = new Observer(nobody, (text) => faults.push(text))
  for (const event of events) observer.see(event)
  if (events.at(-1)?.type === 'stop') observer.handleStopped()
  return faults
}

t.test('a run without a fault passes', async (t) => {
  const first = [ENTER, JOIN, whisper(1, 1), shout(4), shout(5), whisper(2, 1)]
  const quiet: LyreEvent[] = [
    { type: 'evasive', peer: BOB },
    { type: 'silent', peer: BOB },
  ]
  const second = [ENTER, whisper(4, 2, 1), shout(9), JOIN, { ...JOIN, type: 'leave' } as LyreEvent]
  t.same(faultsOf(...first, ...quiet, LINK, ...second, exit('stop'), { type: 'stop' }), [])
  // The peer's contact with us ended and began again, while ours with it continued.
  t.same(faultsOf(ENTER, whisper(1, 1), shout(1), whisper(2, 2), shout(7)), [])
  // Messages that waited in its first contact follow in its second, although an earlier one is
  // lost.
  t.same(faultsOf(ENTER, whisper(1, 1), LINK, ENTER, whisper(4, 1), whisper(5, 2, 2)), [])
  t.same(faultsOf(ENTER, whisper(1, 1), LINK, ENTER, whisper(9, 2, null)), [])
  // The first message was kept from an earlier contact, and those before it are lost.
  t.same(faultsOf(ENTER, whisper(2, 1, 0, 1), whisper(3, 2, 1)), [])
  // We left a group and joined it again.
  t.same(faultsOf(ENTER, shout(1, 'BASS'), shout(7, 'BASS')), [])
})

t.test('work-unsent is a fault unless it names a peer, which the run then judges', async (t) => {
  const warning = (text) => ({ type: 'warning', code: 'work-unsent', text, causes: [] })
  t.same(faultsOf(ENTER, warning(`no confirmation from ${BOB.name}, so`)), [])
  t.same(faultsOf(ENTER, warning('it is lost')), ['work-unsent names no peer: it is lost'])
})

t.test('events in an impossible order are found', async (t) => {
  const evasive: LyreEvent = { type: 'evasive', peer: BOB }
  t.match(faultsOf(JOIN), wholeList([/join of bob, expected events only between enter and exit/]))
  t.match(
    faultsOf(ENTER, LINK, LINK),
    wholeList([/exit of bob, expected events only between enter and exit/]),
  )
  t.match(
    faultsOf(ENTER, LINK, evasive),
    wholeList([/evasive of bob, expected events only between enter and exit/]),
  )
  t.match(
    faultsOf(ENTER, ENTER),
    wholeList([/enter of bob, expected an exit before the next enter/]),
  )
  t.match(faultsOf(ENTER, JOIN, JOIN), wholeList([/join of bob, expected one join of a group/]))
  t.match(
    faultsOf(ENTER, { ...JOIN, type: 'leave' } as LyreEvent),
    wholeList([/leave of bob, expected a join before a leave/]),
  )
  t.match(faultsOf(ENTER, { type: 'stop' }), wholeList([/1 had no exit/]))
  t.match(
    faultsOf(ENTER, { ...LINK, peer: { ...BOB, name: 'eve' } } as LyreEvent),
    wholeList([/became eve/]),
  )
  for (const cause of ['sequence', 'refused', 'limit']) {
    t.match(faultsOf(ENTER, exit(cause)), wholeList([/exit of bob, cause/]), cause)
  }
})

t.test('lost, doubled, swapped and damaged contents are found', async (t) => {
  t.match(faultsOf(ENTER, whisper(2, 1)), wholeList([/1 are missing, and exits told of 0/]))
  t.match(
    faultsOf(ENTER, whisper(1, 1), LINK, ENTER, whisper(4, 2, 1)),
    wholeList([/2 are missing/]),
  )
  t.match(faultsOf(ENTER, whisper(2, 1, 0, 1), whisper(3, 2)), wholeList([/1 are missing/]))
  t.match(faultsOf(ENTER, whisper(1, 2), whisper(2, 1)), wholeList([/after contact 2/]))
  t.match(faultsOf(ENTER, whisper(1, 1), whisper(3, 1)), wholeList([/a gap/]))
  t.match(faultsOf(ENTER, shout(1), shout(3)), wholeList([/a gap/]))
  t.match(faultsOf(ENTER, shout(1), shout(1)), wholeList([/twice, or out of order/, /a gap/]))
  t.match(
    faultsOf(ENTER, shout(2, 'BASS'), shout(1, 'BASS')),
    wholeList([/twice, or out of order/]),
  )
  const again = [ENTER, whisper(1, 1), LINK, ENTER, whisper(1, 1)]
  t.match(faultsOf(...again), wholeList([/twice, or out of order/]))
  const damaged = contentOf({ number: 1, contact: 1, lost: 0, size: 2 }, Uint8Array.of(1, 2))
  t.match(
    faultsOf(ENTER, { type: 'whisper', peer: BOB, content: damaged }),
    wholeList([/damaged whisper/]),
  )
})

t.test('growing memory, and a run without all kinds of events, are found', async (t) => {
  const phase = (heapUsed: number, counts: Record<string, number>): Phase => {
    const use = { heapUsed, rss: 2 ** 28, arrayBuffers: 0, descriptors: 100 }
    return { trouble: '', calmMs: 0, counts, use }
  }
  const seen = ['goodbye', 'link', 'expired'].map((cause) => `exit ${cause}`)
  const types = ['enter', 'join', 'leave', 'whisper', 'shout', 'evasive', 'silent', ...seen]
  const all = Object.fromEntries(types.map((type) => [type, 1]))
  const flat = [50, 52, 49, 53].map((mib) => phase(mib * 2 ** 20, all))
  t.same(checkPhases(flat), [])
  const growing = [50, 60, 90, 110].map((mib) => phase(mib * 2 ** 20, all))
  t.match(checkPhases([...growing, phase(2 ** 27, all)]), wholeList([/heapUsed grows/]))
  const unseen = types.map((type) => RegExp(`no ${type} was seen`))
  t.match(checkPhases([phase(0, {}), phase(0, {})]), wholeList(unseen))
})

t.test('a node that keeps data of past peers is found', async (t) => {
  const sample = { cycle: 1, heapUsed: 2 ** 23, arrayBuffers: 0, descriptors: 24 }
  const counts = { enter: 10, join: 10, whisper: 10, shout: 10, exit: 10 }
  const outcome = { samples: [sample, sample, sample], counts, peersLeft: 0, connectionsLeft: 0 }
  t.same(grown(outcome, 10), [])
  const late = { ...sample, heapUsed: 2 ** 24, descriptors: 40 }
  const leaky = { ...outcome, samples: [sample, sample, late], peersLeft: 1, connectionsLeft: 2 }
  t.match(
    grown(leaky, 10),
    wholeList([/heapUsed grew/, /descriptors/, /peers are left/, /connections/]),
  )
  const missed = Object.keys(counts).map((type) => RegExp(`10 times ${type}, not 11`))
  t.match(grown(outcome, 11), wholeList(missed))
})
