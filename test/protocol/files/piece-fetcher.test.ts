/** Which pieces a node requests, from whom, and what it does when holders fail. */

import t from 'tap'
import {
  type FetchEffect,
  PieceFetcher,
  type PieceFetcherOptions,
} from '../../../protocol/files/piece-fetcher.ts'
import { PieceSet } from '../../../protocol/files/piece-set.ts'
import { manifestPiece, type PieceList } from '../../../protocol/files/piece-table.ts'
import { wholeList } from '../../support/list-patterns.ts'

const MIB = 1_048_576

/** The only hash that a test needs: the first byte. */
const hash = (bytes: Uint8Array) => bytes.slice(0, 1)

/** Pieces whose first byte is their number. */
function list(count: number, bytes: number): PieceList {
  return { count, bytesOf: () => bytes, hashOf: (piece) => Uint8Array.of(piece) }
}

function create(pieces: PieceList, options: Partial<PieceFetcherOptions> = {}) {
  const held = new PieceSet(pieces.count)
  const fetcher = new PieceFetcher({ pieces, held, hash, seed: 1, ...options })
  const take = (): FetchEffect[] => {
    const effects: FetchEffect[] = []
    for (let next = fetcher.pollEffect(); next !== undefined; next = fetcher.pollEffect()) {
      effects.push(next)
    }
    return effects
  }
  return { fetcher, held: options.held ?? held, take }
}

const requested = (effects: readonly FetchEffect[], type = 'request') =>
  effects.flatMap((effect) => (effect.type === type && 'uuid' in effect ? [effect.uuid] : []))

t.test('a piece is written only if its hash is right (files.md 2.1 and 4.1)', async (t) => {
  const { fetcher, held, take } = create(manifestPiece(Uint8Array.of(5)))
  fetcher.handleHolder('a', 1, 0)
  t.same(take(), [{ type: 'request', uuid: 'a', piece: 0 }])
  fetcher.handlePart('a', { piece: 0, offset: 0, size: 2, content: Uint8Array.of(6, 6) }, 0)
  t.same(take(), [{ type: 'damaged', uuid: 'a' }])
  fetcher.handleTimeout(1_000)
  t.same(take(), [{ type: 'request', uuid: 'a', piece: 0 }])
  fetcher.handlePart('a', { piece: 0, offset: 0, size: 2, content: Uint8Array.of(5, 6) }, 0)
  t.same(take(), [{ type: 'write', piece: 0, bytes: Uint8Array.of(5, 6) }])
  t.notOk(held.isComplete)
  fetcher.handleWritten(0, 0)
  t.ok(held.isComplete)
})

t.test('a part that does not follow the last one is ignored (files.md 4.2)', async (t) => {
  const { fetcher, take } = create(list(1, 4))
  fetcher.handleHolder('a', 1, 0)
  take()
  const send = (offset: number, ...bytes: number[]) =>
    fetcher.handlePart('a', { piece: 0, offset, size: 4, content: Uint8Array.from(bytes) }, 0)
  send(0, 0, 1)
  send(0, 9, 9)
  send(3, 9)
  send(2, 9, 9, 9)
  fetcher.handlePart('b', { piece: 0, offset: 2, size: 4, content: Uint8Array.of(9) }, 0)
  fetcher.handlePart('a', { piece: 1, offset: 2, size: 4, content: Uint8Array.of(9) }, 0)
  send(2, 2, 3)
  t.same(take(), [{ type: 'write', piece: 0, bytes: Uint8Array.of(0, 1, 2, 3) }])
})

t.test('one holder and a slow disk need four buffers (files.md 4.3)', async (t) => {
  const { fetcher, held } = create(list(10, MIB))
  const content = new Uint8Array(MIB)
  const buffers = new Set<Uint8Array>()
  const unwritten: number[] = []
  fetcher.handleHolder('a', 10, 0)
  for (let count = 0; count < 10; count++) {
    for (let effect = fetcher.pollEffect(); effect; effect = fetcher.pollEffect()) {
      if (effect.type === 'write') buffers.add(effect.bytes)
      if (effect.type !== 'request') continue
      content[0] = effect.piece
      fetcher.handlePart('a', { piece: effect.piece, offset: 0, size: MIB, content }, 0)
      unwritten.push(effect.piece)
    }
    fetcher.handleWritten(unwritten.shift() as number, 0)
  }
  t.same([buffers.size, held.isComplete], [4, true])
})

t.test('requests are limited for each holder and in total (files.md 4.3)', async (t) => {
  const { fetcher, take } = create(list(100, MIB))
  fetcher.handleHolder('0', 100, 0)
  t.same(requested(take()), ['0', '0'])
  for (let holder = 1; holder < 20; holder++) fetcher.handleHolder(`${holder}`, 100, 0)
  const effects = take()
  t.equal(effects.length, 14)
  const piece = Number(effects[0]?.type === 'request' && effects[0].piece)
  for (let offset = 0; offset < MIB; offset += MIB / 2) {
    const content = new Uint8Array(MIB / 2).fill(piece)
    fetcher.handlePart('1', { piece, offset, size: MIB, content }, 0)
  }
  t.match(take(), wholeList([{ type: 'write', piece }]), 'a piece that waits for the disk counts')
  fetcher.handleWritten(piece, 0)
  t.equal(take().length, 1)
  const small = create(list(100, 1))
  small.fetcher.handleHolder('a', 100, 0)
  t.equal(small.take().length, 64)
})

t.test('pieces of a holder that fails are requested from others (files.md 4.4)', async (t) => {
  const fail: ((fetcher: PieceFetcher) => void)[] = [
    (fetcher) => fetcher.handleExit('a', 1),
    (fetcher) => fetcher.handleRefusal('a', 0, 1),
    (fetcher) => {
      fetcher.handlePart('a', { piece: 0, offset: 0, size: 1, content: Uint8Array.of(9) }, 1)
    },
    (fetcher) => fetcher.handleTimeout(15_000),
  ]

  for (const [index, act] of fail.entries()) {
    const { fetcher, take } = create(list(1, 1))
    fetcher.handleHolder('a', 1, 0)
    fetcher.handleHolder('b', 1, 0)
    t.same(requested(take()), ['a'])
    t.equal(fetcher.pollTimeout(), 15_000)
    fetcher.handleTimeout(14_999)
    t.same(take(), [])

    act(fetcher)
    const effects = take()
    t.same(requested(effects), ['b'])
    t.same(requested(effects, 'cancel'), index === 3 ? ['a'] : [])
  }

  const { fetcher, take } = create(list(2, 1))
  fetcher.handleExit('x', 0)
  fetcher.handleRefusal('x', 0, 0)
  fetcher.handlePieces('x', new Uint8Array(), 0)
  fetcher.handleHolder('a', 2, 0)
  take()

  fetcher.close()
  t.same(requested(take(), 'cancel'), ['a', 'a'])
  t.equal(fetcher.pollTimeout(), Number.POSITIVE_INFINITY)
})

t.test('a holder that fails rests longer each time (files.md 4.5)', async (t) => {
  const { fetcher, take } = create(list(1, 1))
  fetcher.handleHolder('a', 1, 0)
  const rests: number[] = []
  for (let now = 0; rests.length < 11; now = fetcher.pollTimeout()) {
    fetcher.handleTimeout(now)
    t.same(requested(take()), ['a'])
    fetcher.handleRefusal('a', 0, now)
    rests.push((fetcher.pollTimeout() - now) / 1_000)
  }
  t.same(rests, [1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300])
})

t.test('rare pieces and holders with few pieces come first (files.md 4.6)', async (t) => {
  const { fetcher, take } = create(list(8, MIB))
  fetcher.handleHolder('part', 7, 0)
  t.same(take(), [{ type: 'ask', uuid: 'part' }])
  fetcher.handlePieces('part', Uint8Array.of(0b11111110), 0)
  t.same(requested(take()), ['part', 'part'])
  fetcher.handleHolder('all', 8, 0)
  t.match(take()[0], { uuid: 'all', piece: 7 })
  fetcher.handleHolder('new', 0, 0)
  t.same(take(), [], 'a node without pieces is not asked')
})

t.test('neighbours are requested in a row, except large ones among several holders', async (t) => {
  const isRow = (bytes: number, holderCount: number): boolean => {
    const { fetcher, take } = create(list(200, bytes))
    for (let other = 1; other < holderCount; other++) fetcher.handleHolder(`${other}`, 0, 0)
    fetcher.handleHolder('all', 200, 0)
    const [first, second] = take().flatMap((effect) => ('piece' in effect ? [effect.piece] : []))
    return second === first + 1
  }
  t.same([isRow(MIB, 1), isRow(100, 2), isRow(MIB, 2)], [true, true, false])
})

/** Nodes that fetch from each other while everything goes wrong, driven by one seed. */
function swarm(seed: number): { readonly now: number; readonly sent: number } {
  let state = seed
  const random = (max: number) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) & 0x7fffffff
    return (state >> 8) % max
  }

  const pieces = list(40, 3)
  const full = PieceSet.from(new Uint8Array(5).fill(255), 40)
  const nodes = ['p', 'q', 'r', 's'].map((uuid, index) => {
    return { uuid, ...create(pieces, { held: index === 0 ? full : new PieceSet(40), seed: index }) }
  })

  let now = 0
  let sent = 0
  const mail: (() => void)[] = []
  for (; nodes.some(({ held }) => !held.isComplete) && now < 3_600_000; now += 100) {
    for (const { uuid, fetcher, take } of nodes) {
      if (fetcher.pollTimeout() <= now) fetcher.handleTimeout(now)
      for (const other of nodes) {
        if (other.uuid === uuid) continue
        if (random(200) === 0) fetcher.handleExit(other.uuid, now)
        else if (random(10) === 0) fetcher.handleHolder(other.uuid, other.held.size, now)
      }

      for (const effect of take()) {
        if (effect.type === 'write') mail.push(() => fetcher.handleWritten(effect.piece, now))
        else if (random(50) > 0) {
          const holder = nodes.find((node) => node.uuid === effect.uuid)
          if (holder === undefined || effect.type === 'cancel') continue
          mail.push(() => {
            if (effect.type === 'ask') fetcher.handlePieces(holder.uuid, holder.held.bits, now)
            else if (!holder.held.has(effect.piece)) {
              fetcher.handleRefusal(holder.uuid, effect.piece, now)
            } else {
              sent++
              const first = random(20) === 0 ? 99 : effect.piece
              for (const [offset, byte] of [first, 1, 2].entries()) {
                const content = Uint8Array.of(byte)
                fetcher.handlePart(
                  holder.uuid,
                  { piece: effect.piece, offset, size: 3, content },
                  now,
                )
              }
            }
          })
        }
      }
    }

    for (const act of mail.splice(0)) act()
  }

  return { now, sent }
}

t.test('all nodes get all pieces, whatever is lost or damaged on the way', async (t) => {
  for (let seed = 1; seed <= 50; seed++) {
    const { now, sent } = swarm(seed)
    t.ok(now < 3_600_000, `seed ${seed} ends after ${now} ms`)
    t.ok(sent < 240, `seed ${seed} sends ${sent} pieces for 120`)
  }
})

t.test('a slow holder does not delay the end (files.md 4.7)', async (t) => {
  const { fetcher, take } = create(list(1, 2))
  fetcher.handleHolder('slow', 1, 0)
  take()
  fetcher.handleHolder('fast', 1, 100)
  const at = fetcher.pollTimeout()
  fetcher.handleTimeout(at - 1)
  t.same(take(), [])
  fetcher.handleTimeout(at)
  t.same(take(), [
    { type: 'cancel', uuid: 'slow', piece: 0 },
    { type: 'request', uuid: 'fast', piece: 0 },
  ])
})

t.test('requests that fail together are one failure (files.md 4.5)', async (t) => {
  const { fetcher } = create(list(64, 1))
  fetcher.handleHolder('a', 64, 0)
  for (let piece = 0; piece < 64; piece++) fetcher.handleRefusal('a', piece, 0)
  t.equal(fetcher.pollTimeout(), 1_000)
})
