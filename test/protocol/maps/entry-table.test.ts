/** Which entry of a key a node keeps, and what it says about the others. */

import fc from 'fast-check'
import t from 'tap'
import {
  DELETES_MAX,
  expiredFormOf,
  hasValue,
  headOf,
  sizeOf,
} from '../../../protocol/maps/entry.ts'
import { KEYS_MAX } from '../../../protocol/maps/maps.ts'
import { holds } from '../../support/holds.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { Copy, entryOf, hash, runOf } from './copies.ts'

function copyWith(...entries) {
  const copy = new Copy()
  for (const entry of entries) copy.table.receive(entry, 0)
  return copy
}

/** A copy that has these entries of the writer `eve`, who has then lost the right. */
function stranding(...entries) {
  const copy = copyWith(...entries)
  copy.banned.add('eve')
  copy.table.reconsider()
  return copy
}

/** The last entry after so many runs have written the key of an entry, one after the other. */
function afterRuns(entry, count) {
  return count === 0 ? entry : afterRuns(copyWith(entry).write(entry.key, count), count - 1)
}

t.test('a write raises the counters of the entry that it replaces (maps.md 2.1)', async (t) => {
  const copy = copyWith(entryOf('k', 0, { deletes: 3, writes: 7 }))
  const pendingWrites = [
    copy.createPending('k', 1),
    copy.createPending('k', undefined),
    copy.createPending('k', 2),
  ]
  t.has(
    pendingWrites.map(headOf),
    wholeList([
      { deletes: 3, writes: 8 },
      { deletes: 4, writes: 9 },
      { deletes: 4, writes: 10 },
    ]),
  )
  t.same(copy.all(), { k: 0 }, 'a draft does not show before it is saved (maps.md 2.5)')
  copy.table.receive(entryOf('k', 3, { deletes: 5, writes: 1 }), 0)
  t.has(
    headOf(copy.createPending('k', 4)),
    { deletes: 5, writes: 11 },
    'the writes of a run never fall',
  )
  copy.conflicts()
  copy.table.commit(pendingWrites[0], 0)
  t.same([copy.all(), copy.conflicts()], [{ k: 3 }, [[3, 1]]], 'it can lose while it is saved')
})

t.test('deletes decide, then writes, then the clock (maps.md 2.2)', async (t) => {
  const rising = [
    entryOf('k', 1, { writes: 1, writtenAt: 8 }),
    entryOf('k', 2, { writes: 1, writtenAt: 9 }),
    entryOf('k', 3, { writes: 900 }),
    entryOf('k', undefined, { deletes: 1, writes: 2 }),
    entryOf('k', 5, { deletes: 1, writes: 3 }),
  ]
  for (let at = 1; at < rising.length; at++) {
    const [loser, winner] = rising.slice(at - 1)
    t.equal(copyWith(loser, winner).table.get('k'), winner)
    t.equal(copyWith(winner, loser).table.get('k'), winner)
  }
  const small = fc.nat(1)
  const entry = fc
    .tuple(fc.constantFrom('a', 'b'), fc.option(small, { nil: undefined }), small, small)
    .map(([key, value, deletes, writes]) => entryOf(key, value, { deletes, writes }))
  holds(t, 'the order of arrival does not matter', fc.array(entry), (entries) => {
    const one = copyWith(...entries)
    const two = copyWith(...entries.toReversed())
    return one.table.allowed.root === two.table.allowed.root
  })
})

t.test('a file is applied by the same rules, and counts as saved (maps.md 9.2)', async (t) => {
  const { table } = new Copy()
  const kept = entryOf('k', 2, { writes: 2 })
  const forged = { ...entryOf('k', 3, { writes: 3, writer: 'forger' }), isChecked: false }
  for (const entry of [entryOf('k', 0), kept, entryOf('k', 1), forged]) table.restore(entry, 0)
  t.same([[...table.entries()], table.takeEvents(), table.changeCount], [[kept], [], 0])
  t.same([table.keyCount, table.valueBytes, table.entryBytes], [1, 1, sizeOf(kept)])
})

t.test('an entry lists the last eight other runs (maps.md 2.3)', async (t) => {
  const copy = copyWith(afterRuns(entryOf('k', 0), 9))
  copy.write('k', 'once')
  const { seen } = headOf(copy.write('k', 'twice'))
  t.same(
    seen.map(({ writes }) => writes),
    [10, 9, 8, 7, 6, 5, 4, 3],
  )
})

t.test('a loser is a conflict once, unless its winner knew it (maps.md 2.4)', async (t) => {
  const first = entryOf('k', 'first')
  const rival = (value) => entryOf('k', value, { run: runOf(2), writes: 2 })
  t.same(copyWith(first, rival('rival'), first).conflicts(), [['rival', 'first']])
  t.same(copyWith(rival(undefined), first, first).conflicts(), [[undefined, 'first']])
  t.same(copyWith(first, rival('first')).conflicts(), [], 'the same value is none')
  t.same(copyWith(entryOf('k', undefined), rival(undefined)).conflicts(), [])
  t.same(copyWith(first, afterRuns(first, 8)).conflicts(), [])
  const second = entryOf('k', 'second', { writes: 2 })
  t.same(copyWith(second, afterRuns(first, 2)).conflicts(), [[1, 'second']])
})

t.test(
  'beyond eight runs, only an unconfirmed own write is a conflict (maps.md 2.4)',
  async (t) => {
    const first = entryOf('k', 'first')
    const later = afterRuns(first, 9)
    t.same([copyWith(first, later).conflicts(), copyWith(later, first).conflicts()], [[], []])

    const conflictsOfWriter = (confirmedCount) => {
      const copy = new Copy()
      copy.write('other', 0)
      copy.write('k', 'own')
      copy.table.ownWrites.confirm(confirmedCount)
      copy.table.receive(later, 0)
      return copy.conflicts()
    }
    t.same([0, 1, 2].map(conflictsOfWriter), [[[1, 'own']], [[1, 'own']], []])
  },
)

t.test('beyond eight runs, a loser with a later clock is a conflict (maps.md 2.4)', async (t) => {
  const winner = afterRuns(entryOf('k', 'first'), 10)
  const late = entryOf('k', 'late', { run: runOf(2), writes: 2, writtenAt: 1 })
  for (const copy of [copyWith(late, winner), copyWith(winner, late)])
    t.same(copy.conflicts(), [[1, 'late']])
})

t.test('a forged or forbidden entry is refused (maps.md 7.2)', async (t) => {
  const { table } = stranding()
  t.equal(table.receive(entryOf('k', 1, { writer: 'forger' }), 0, true), 'forged')
  t.equal(table.receive(entryOf('k', 1, { writer: 'eve' }), 0), 'forbidden')
  t.has(table.takeEvents(), wholeList([{ cause: 'forged' }, { cause: 'forbidden' }]))
  t.equal(table.keyCount, 0)
})

t.test('a stranded entry stays, in a tree of its own (maps.md 7.3)', async (t) => {
  const copy = stranding(entryOf('k', 1, { writer: 'eve' }))
  const { allowed, stranded } = copy.table
  t.same([copy.all(), allowed.size, stranded.size], [{ k: 1 }, 0, 1])
  copy.banned.clear()
  copy.table.reconsider()
  t.same([allowed.size, stranded.size], [1, 0])
})

t.test(
  'an allowed entry replaces a stranded one, unless it is an earlier value (maps.md 7.4)',
  async (t) => {
    const old = entryOf('k', 'old')
    const seen = [{ run: runOf(1), writes: 1 }]
    const eve = (value, deletes) =>
      entryOf('k', value, { writer: 'eve', run: runOf(2), writes: 9, deletes, seen })
    const receive = (present, entry) => stranding(present).table.receive(entry, 0)
    t.equal(receive(eve('later', 0), old), 'known')
    t.equal(receive(eve(undefined, 1), old), 'known')
    t.equal(receive(eve('later', 1), old), 'known')
    t.equal(receive(eve('later', 1), entryOf('k', undefined)), 'new')
    t.equal(receive(eve('later', 1), entryOf('k', 'new', { writes: 2 })), 'new')
    t.equal(receive(eve(undefined, 1), entryOf('k', 'new', { writes: 2 })), 'blocked')
  },
)

t.test('used counters block a key, unless a stranded value has them', async (t) => {
  for (const used of [{ deletes: DELETES_MAX }, { writes: Number.MAX_SAFE_INTEGER }]) {
    const entry = entryOf('k', 1, { writer: 'eve', ...used })
    t.equal(copyWith(entry).createPending('k', 2), 'counters')
    const copy = stranding(entry)
    copy.write('k', 2)
    t.same([copy.all(), copy.table.stranded.size], [{ k: 2 }, 0])
  }
})

t.test('a value expires on time, and a carrier cannot prolong it (maps.md 8.2)', async (t) => {
  const entry = entryOf('k', 1, { expiresMs: 1_000 })
  const copy = copyWith({ ...entry, expiresAt: 9_000 }, entryOf('later', 2, { expiresMs: 2_000 }))
  const { table } = copy
  t.same([table.pollTimeout(), table.handleTimeout(999)], [1_000, false])
  t.same([table.handleTimeout(1_000), copy.all(), table.pollTimeout()], [true, { later: 2 }, 2_000])
  t.equal(table.receive(entry, 1_000), 'known', 'the value does not come back')
  const other = copyWith(entry, table.get('k'))
  t.same([hasValue(other.table.get('k')), other.table.canExpire], [false, false])
  t.same([copy.conflicts(), other.conflicts()], [[], []])
})

t.test('an expiry that loses is a conflict, also after its time (maps.md 2.4)', async (t) => {
  const entry = entryOf('k', 1, { expiresMs: 1_000 })
  const expired = expiredFormOf(hash, entry)
  const rival = entryOf('k', 3, { run: runOf(2), writes: 2 })
  t.same(copyWith(expired, rival).conflicts(), [[3, undefined]])
  t.same(copyWith(rival, entry, expired).conflicts(), [[3, 1]], 'once for both forms')
})

t.test('a value that a stranded entry of a peer has replaced is noted (maps.md 7.5)', async (t) => {
  const copy = stranding(entryOf('deleted', 1), entryOf('rival', 1))
  const eve = { writer: 'eve', run: runOf(2), writes: 2 }
  copy.table.noteFloor(entryOf('deleted', undefined, { ...eve, deletes: 1 }))
  copy.table.noteFloor(entryOf('rival', 2, eve))
  t.same([...copy.table.overtaken], ['deleted'])
  copy.write('deleted', undefined)
  t.equal(copy.table.overtaken.size, 0)
})

t.test('a writer stops at 8 MiB, and a receiver at twice that (maps.md 8.3)', async (t) => {
  const copy = new Copy()
  const large = new Uint8Array(65_536)
  const pendingWrites = Array.from({ length: 128 }, (_, at) => copy.createPending(`k${at}`, large))
  t.equal(copy.createPending('more', 1), 'bytes', 'drafts count')
  copy.pendingWrites.release(pendingWrites[0])
  t.match(copy.createPending('more', 1), { key: 'more' })
  const results = Array.from({ length: 257 }, (_, at) =>
    copy.table.receive({ ...pendingWrites[0], key: `k${at}` }, 0),
  )
  t.equal(results.indexOf('full'), 256)
  t.match(copy.createPending('k0', undefined), { key: 'k0' }, 'a full map can shrink')
})

t.test('tombstones count as keys (maps.md 8.3)', async (t) => {
  const { table } = copyWith(entryOf('k', undefined))
  t.same([table.excessOf(KEYS_MAX - 1, 0), table.excessOf(KEYS_MAX, 0)], [undefined, 'keys'])
})

t.test('the same value with another expiry is a conflict (maps.md 2.4)', async (t) => {
  const one = new Copy()
  const other = new Copy()
  one.write('k', 1, { expiresMs: 1_000 })
  one.table.receive(other.write('k', 1), 0)
  t.same(one.conflicts(), [[1, 1]])
})

t.test(
  'a stranded value that loses to a writer who never saw it is a conflict (maps.md 2.4)',
  async (t) => {
    const copy = stranding(entryOf('k', 'new', { writer: 'eve', writes: 2 }))
    const seen = [{ run: runOf(1), writes: 1 }]
    copy.table.receive(entryOf('k', 'old', { run: runOf(2), writes: 2, writtenAt: 9, seen }), 0)
    t.same(copy.conflicts(), [['old', 'new']])
  },
)
