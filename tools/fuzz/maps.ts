/** Maps: a node among peers that say anything, and the file of a map. */

import { concatenate, Writer } from '../../protocol/base/bytes.ts'
import { recordsIn, writeRecord } from '../../protocol/base/checksummed-records.ts'
import {
  createEntry,
  DELETES_MAX,
  decodedOf,
  type Entry,
  expiredFormOf,
  type Head,
  headOf,
  SEEN_MAX,
  valueBytesOf,
} from '../../protocol/maps/entry.ts'
import { type EntryChecker, EntryTable } from '../../protocol/maps/entry-table.ts'
import { encodeBatch, encodeSeal, ParsedMapFile } from '../../protocol/maps/file-format.ts'
import {
  decodeMapMessage,
  encodeMapMessage,
  type MapMessage,
  type Request,
} from '../../protocol/maps/maps.ts'
import { answerOf } from '../../protocol/maps/merkle-sync.ts'
import { PendingWrites } from '../../protocol/maps/pending-writes.ts'
import { Replica } from '../../protocol/maps/replica.ts'
import { encodeValue } from '../../protocol/values/values.ts'
import { sha256 } from '../../src/host/system/hash.ts'
import { attempt, inputOf, statelessTarget } from './decoders.ts'
import type { Random } from './random.ts'
import { expect, ruleOf, type Tally, type Target, type Trial } from './trial.ts'

const PEERS = ['a', 'c', 'e'].map((digit) => digit.repeat(32))
const KEYS = ['a', 'b', 'card/ä']
const WRITERS = ['ada', 'eve', 'forger']
const VALUES = [undefined, 1, 'text', { list: [null] }, Uint8Array.of(0, 255)]
const READING = { bootId: '0'.repeat(32), uptimeMs: 1, now: 2 }
const TRUSTING: EntryChecker = { isGenuine: () => true, allows: () => true, admits: () => true }

const sign = () => new Uint8Array(64)
const runOf = (number: number) => `${number}`.padStart(16, '0')
const idsOf = (entries: readonly Entry[]) => entries.map(({ id }) => id).join('')

export const mapsTarget: Target = {
  name: 'maps',
  share: 2,
  stepsMax: 100,
  begin: (random, tally) => new MapsTrial(random, tally),
  replay: (octets) => void attempt(() => decodeMapMessage(sha256, [octets], 0)),
}

export const mapFilesTarget = statelessTarget('map-files', (random, tally) => {
  const entry = entryOf(random)
  const file = fileOf([entry])
  const { entries } = logOf(inputOf(random, tally, file))
  expect(idsOf([entry]).includes(idsOf(entries)), 'a changed record does not count')

  const changed = new Writer()
  for (const { body } of recordsIn('f', 0, file)) {
    writeRecord(changed, 'f', changed.size, inputOf(random, tally, body))
  }
  const table = new EntryTable(sha256, TRUSTING)
  for (const read of logOf(changed.finish()).entries) table.restore(read, 0)
  checkTable(table)
})

class MapsTrial implements Trial {
  readonly over = false
  readonly #tally: Tally
  readonly #table: EntryTable
  readonly #pendingWrites: PendingWrites
  readonly #replica: Replica
  /** The entries that all peers have. */
  readonly #theirs = new EntryTable(sha256, TRUSTING)
  #asked: { readonly peer: string; readonly request: Request } | undefined
  #banned = ''
  #now = 0

  constructor(random: Random, tally: Tally) {
    const allows = (entry: Entry) => headOf(entry).writer !== this.#banned
    const isGenuine = (entry: Entry) => headOf(entry).writer !== 'forger'
    const options = {
      uuid: 'b'.repeat(32),
      isHolder: !random.once(4),
      findMs: 3_000,
      objectTo: () => undefined,
    }
    this.#tally = tally
    this.#table = new EntryTable(sha256, { isGenuine, allows, admits: allows })
    this.#pendingWrites = new PendingWrites(this.#table, runOf(99), sign)
    this.#replica = new Replica(this.#table, { ...options, peerCount: () => 2, random: () => 0 }, 0)
    for (const peer of PEERS) this.#replica.handleEnter(peer)
  }

  step(random: Random): void {
    const kind = random.below(24)
    const peer = random.pick(PEERS)
    const replica = this.#replica
    if (kind === 0) replica.handleExit(peer, this.#now)
    else if (kind === 1) replica.handleEnter(peer)
    else if (kind === 2) replica.handleSaved(this.#table.changeCount)
    else if (kind === 3 && random.once(2)) replica.fetchConflicts()
    else if (kind === 3) replica.review(this.#now)
    else if (kind === 4) this.#write(random)
    else if (kind === 5) {
      this.#banned = random.pick(['', 'eve'])
      replica.handleRights(this.#now)
    } else if (kind < 8) {
      this.#now += random.below(random.once(4) ? 30_000 : 1_500)
      replica.handleTimeout(this.#now)
      expect(replica.pollTimeout() > this.#now, 'the next timeout lies ahead')
    } else if (kind < 12 || this.#asked === undefined) {
      this.#say(random, peer, this.#messageOf(random))
    } else {
      const { peer, request } = this.#asked
      this.#asked = undefined
      const answer = answerOf(this.#theirs.allowed, request, () => [])
      this.#say(random, peer, answer)
    }
    this.#drain()
  }

  end(): void {
    checkTable(this.#table)
    for (const peer of PEERS) this.#replica.handleExit(peer, this.#now)
    expect(!this.#replica.isBehind, 'no descent outlives its peer')
  }

  #write(random: Random): void {
    const change = { ...headFrom(random), key: random.pick(KEYS), value: dataOf(random) }
    const entry = this.#pendingWrites.createPending(
      { ...change, writer: 'own', expiresMs: 0 },
      this.#now,
    )
    if (typeof entry === 'string') return
    this.#pendingWrites.release(entry)
    this.#replica.publish([entry], this.#now)
    expect(this.#table.get(entry.key) === entry, 'a write wins against what its node has')
  }

  #messageOf(random: Random): MapMessage {
    const entry = entryOf(random)
    this.#theirs.receive(entry, 0)
    const { root } = this.#theirs.allowed
    const asked = { number: random.below(4), isStranded: random.once(2) }
    return random.pick<MapMessage>([
      {
        type: 'state',
        isHolder: !random.once(8),
        isOpen: !random.once(4),
        keepsLosers: true,
        root,
      },
      { type: 'push', peers: ['aaaaaaaa'], entries: [entry] },
      { type: random.pick(['confirm', 'confirmed'] as const), number: asked.number, root },
      { type: 'compare', ...asked, level: random.below(4), indexes: [0] },
      { type: 'get', ...asked, slots: [entry.id.slice(0, 4)] },
      { type: 'conflicts', number: asked.number, position: random.below(4) },
      {
        type: 'losers',
        number: asked.number,
        position: random.below(4),
        conflicts: [{ kept: entry, lost: entryOf(random) }],
      },
    ])
  }

  #say(random: Random, peer: string, message: MapMessage): void {
    const frame = inputOf(random, this.#tally, encodeMapMessage(message, 0), 4)
    const { changeCount } = this.#table
    const rule = ruleOf(() => this.#replica.handleMessage(peer, [frame], this.#now))
    const isSame = this.#table.changeCount === changeCount
    expect(rule === undefined || isSame, 'an unreadable message changes nothing')
  }

  #drain(): void {
    for (const { to, frame } of this.#replica.takeOutgoing()) {
      const request = decodeMapMessage(sha256, [frame], this.#now)
      if (request?.type !== 'compare' && request?.type !== 'get') continue
      this.#asked = { peer: to[0] as string, request }
    }
    for (const event of this.#table.takeEvents()) {
      if (event.type !== 'change') continue
      expect(headOf(event.entry).writer !== 'forger', 'a forged entry never counts')
    }
  }
}

/** A node has to be able to show and to save whatever it has accepted. */
function checkTable(table: EntryTable): void {
  const entries = [...table.entries()]
  for (const entry of entries) decodedOf(entry)
  const bytes = entries.reduce((sum, entry) => sum + valueBytesOf(entry), 0)
  expect(table.valueBytes === bytes, 'the limit counts all values')
  expect(table.allowed.size + table.stranded.size === entries.length, 'each entry is in one tree')
  const log = logOf(fileOf(entries))
  expect(log.isWhole && idsOf(log.entries) === idsOf(entries), 'the file gives the same entries')
}

function logOf(file: Uint8Array): ParsedMapFile {
  const log = new ParsedMapFile(sha256, 'f', file)
  while (log.advance());
  return log
}

function fileOf(entries: readonly Entry[]): Uint8Array {
  const batch = encodeBatch('f', 0, READING, entries)
  return concatenate([batch, encodeSeal('f', batch.length)])
}

function dataOf(random: Random): Uint8Array | undefined {
  return encodeValue(random.pick(VALUES))
}

/** Small counters, so that entries meet, and the highest ones. */
function headFrom(random: Random): Head {
  const count = (max = Number.MAX_SAFE_INTEGER) => (random.once(16) ? max : random.below(4))
  const write = () => ({ run: runOf(random.below(4)), writes: count() })
  const via = random.pick([undefined, 'tab', 'bridge'] as const)
  return {
    ...write(),
    deletes: count(DELETES_MAX),
    writtenAt: count(),
    expiresMs: random.pick([0, 0, 2_000, Number.MAX_SAFE_INTEGER]),
    writer: random.pick(WRITERS),
    seen: Array.from({ length: random.pick([0, 1, SEEN_MAX]) }, write),
    signer: random.once(2) ? { id: '1'.repeat(64), via } : undefined,
  }
}

function entryOf(random: Random): Entry {
  const key = random.pick(KEYS)
  const value = dataOf(random)
  const drawn = headFrom(random)
  const head = value === undefined ? { ...drawn, expiresMs: 0 } : drawn
  const entry = createEntry(sha256, { key, head, value }, 0, sign)
  return head.expiresMs > 0 && random.once(4) ? expiredFormOf(sha256, entry) : entry
}
