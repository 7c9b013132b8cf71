/** The losers of conflicts: how long a node keeps them, their file, and how peers fetch them. */

import t from 'tap'
import { Writer } from '../../../protocol/base/bytes.ts'
import { writeRecord } from '../../../protocol/base/checksummed-records.ts'
import { ConflictFetch } from '../../../protocol/maps/conflict-fetch.ts'
import { decodedOf, expiredFormOf, headOf } from '../../../protocol/maps/entry.ts'
import { isLaterFileOf } from '../../../protocol/maps/file-format.ts'
import {
  decodeLosers,
  encodeLosers,
  loserFileNameOf,
  restoreLosers,
} from '../../../protocol/maps/loser-file-format.ts'
import { LOSER_MS } from '../../../protocol/maps/losers.ts'
import { decodeMapMessage, encodeMapMessage } from '../../../protocol/maps/maps.ts'
import { Copy, entryOf, hash, Network, runOf } from './copies.ts'

const FILE = loserFileNameOf('doors')
const LARGE = new Uint8Array(65_536)

/** A write of the key `k` that has seen no other. The higher `rank` wins. */
const rival = (rank, head = {}, value = `v${rank}`) =>
  entryOf('k', value, { run: runOf(rank), writtenAt: rank, ...head })

/** A write by another run that has seen an entry. */
const after = (entry, value, head = {}) =>
  entryOf('k', value, { run: runOf(999), writes: 2, seen: [headOf(entry)], ...head })

function copyWith(...entries) {
  const copy = new Copy()
  for (const entry of entries) copy.table.receive(entry, 0)
  return copy
}

const pairsOf = (conflicts) =>
  Array.from(conflicts, ({ kept, lost }) => [decodedOf(kept), decodedOf(lost)])
const lostIn = ({ table }) => pairsOf(table.conflicts()).map(([, lost]) => lost)

t.test('a node keeps each loser, in any order of arrival (maps.md 11.1, 11.2)', async (t) => {
  for (const ranks of [
    [1, 2, 3],
    [3, 2, 1, 2],
    [2, 1, 3],
  ]) {
    t.strictSame(lostIn(copyWith(...ranks.map((rank) => rival(rank)))).sort(), ['v1', 'v2'])
  }
  const deletion = entryOf('k', undefined, { run: runOf(1) })
  t.strictSame(pairsOf(copyWith(deletion, rival(2)).table.conflicts()), [['v2', undefined]])
})

t.test('the next write or deletion of the key ends its conflicts (maps.md 11.2)', async (t) => {
  for (const value of ['new', 'v2', undefined]) {
    t.strictSame(lostIn(copyWith(rival(1), rival(2), after(rival(2), value))), [])
  }
  const own = copyWith(rival(1), rival(2))
  own.write('other', 1)
  t.strictSame(lostIn(own), ['v1'])
  own.write('k', 1)
  t.strictSame([lostIn(own), own.table.losers.bytes, own.table.canExpire], [[], 0, false])
})

t.test(
  'a later write of the losing side takes the place of its loser (maps.md 11.2)',
  async (t) => {
    const winner = rival(2, { writes: 5 })
    t.strictSame(lostIn(copyWith(rival(1), winner, after(rival(1), 'later'))), ['later'])
    t.strictSame(lostIn(copyWith(after(rival(1), 'later'), winner, rival(1))), ['later'])
    t.strictSame(lostIn(copyWith(rival(1), rival(2), after(rival(1), 'wins'))), ['v2'])
    t.strictSame(lostIn(copyWith(rival(1), rival(2), rival(3, {}, 'v1'))), ['v2'])
  },
)

t.test('a loser ends when it would have expired, or after 30 days (maps.md 11.1)', async (t) => {
  const expiring = rival(1, { expiresMs: 1_000 })
  const copy = copyWith(expiring, rival(2), rival(3, { expiresMs: 500 }))
  const lostAt = (now) => {
    copy.table.handleTimeout(now)
    return lostIn(copy)
  }
  t.strictSame(lostAt(999), ['v1', 'v2'], 'the expiry of the winner is no write')
  t.strictSame([copy.table.pollTimeout(), lostAt(1_000)], [1_000, ['v2']])
  t.strictSame([lostAt(LOSER_MS - 1), copy.table.canExpire], [['v2'], true])
  t.strictSame([lostAt(LOSER_MS), copy.table.pollTimeout()], [[], Infinity])
  t.strictSame(lostIn(copyWith(expiredFormOf(hash, expiring), rival(2))), [])
})

t.test('a loser beyond the limits is reported as dropped (maps.md 11.3)', async (t) => {
  const keptOf = (count, value) => {
    const losers = Array.from({ length: count }, (_, at) => rival(at + 1, {}, value))
    const { table } = copyWith(rival(1_000), ...losers)
    const events = table.takeEvents().filter(({ type }) => type === 'conflict')
    return [[...table.conflicts()].length, events.filter(({ isDropped }) => isDropped).length]
  }
  t.strictSame(keptOf(130, LARGE), [127, 3])
  t.strictSame(keptOf(260, 1), [256, 4])
})

t.test('saved losers return only beside their winner or a rival (maps.md 11.5)', async (t) => {
  const bytes = encodeLosers(FILE, copyWith(rival(1), rival(2), rival(3)).table)
  const restored = (entries, now = 0) => {
    const copy = copyWith(...entries)
    restoreLosers(copy.table, [...decodeLosers(hash, FILE, bytes)], now)
    return lostIn(copy)
  }
  t.strictSame(restored([rival(3)]), ['v1', 'v2'])
  t.strictSame(restored([rival(2)]), ['v1'], 'the power failed before the winner was saved')
  t.strictSame(restored([rival(3)], LOSER_MS), [])
  t.strictSame(
    [[after(rival(3), 1)], [rival(4)], []].map((map) => restored(map)),
    [[], [], []],
  )
  t.notOk(isLaterFileOf('doors', FILE))
})

t.test('a changed or missing byte in the file of losers is damage (maps.md 11.4)', async (t) => {
  const bytes = encodeLosers(FILE, copyWith(rival(1), rival(2), rival(3)).table)
  const isDamaged = (file) => [...decodeLosers(hash, FILE, file)].includes(undefined)
  t.notOk(isDamaged(bytes))
  t.ok(bytes.every((octet, at) => isDamaged(bytes.with(at, octet ^ 1))))
  t.ok(bytes.every((_, at) => isDamaged(bytes.subarray(0, at))))
  const short = writeRecord(new Writer(), FILE, 0, Uint8Array.of(5, 0)).finish()
  t.strictSame([...decodeLosers(hash, FILE, short)], [undefined, undefined])
})

t.test('a node fetches the conflicts of a holder in pieces (maps.md 11.6)', async (t) => {
  const network = new Network()
  const [holder, asker] = network.addAll('a', 'b')
  network.meet(asker, network.add('c', { isHolder: false }))
  const forbidden = rival(4, { writer: 'eve' })
  for (const entry of [rival(9), rival(1, {}, LARGE), rival(2, {}, LARGE), rival(3), forbidden])
    holder.table.receive(entry, 0)
  asker.banned.add('eve')

  const fetches = asker.replica.fetchConflicts()
  network.deliver()
  t.strictSame([...fetches.keys()], [holder.uuid])
  t.strictSame(
    pairsOf(fetches.get(holder.uuid).found),
    [LARGE, LARGE, 'v3'].map((lost) => ['v9', lost]),
  )
  t.equal(network.take('losers').length, 3)
})

t.test('a holder that keeps no losers is not asked for them (maps.md 11.6)', async (t) => {
  const network = new Network()
  const [old, asker] = network.addAll('a', 'b')
  const { root } = old.table.allowed
  network.say(old, asker, { type: 'state', isHolder: true, isOpen: true, root })
  t.equal(asker.replica.fetchConflicts().size, 0)
})

t.test('an answer that is wrong, or never ends, is refused (maps.md 11.6)', async (t) => {
  const fetch = new ConflictFetch(new Copy().table, 7)
  const conflicts = [{ kept: rival(2), lost: rival(1, {}, LARGE) }]
  const answer = (position, more) =>
    fetch.handleAnswer({ type: 'losers', number: 7, position, conflicts, ...more })
  t.equal(answer(1, { number: 6 }), false)
  t.throws(() => answer(1, { conflicts: [] }), /does not advance/)
  answer(1)
  t.throws(() => answer(1), /does not advance/)
  t.throws(() => {
    for (let position = 2; position < 1_000; position++) answer(position)
  }, /more losers than a map can have/)

  const unpaired = [{ kept: rival(2), lost: entryOf('other', 1) }]
  const frame = encodeMapMessage({ type: 'losers', number: 7, position: 0, conflicts: unpaired }, 0)
  t.throws(() => decodeMapMessage(hash, [frame], 0), /without a loser of its key/)
})
