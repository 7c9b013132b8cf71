/** Feeds: a reader and a keeper among holders that say anything, and the files of a feed. */

import { Writer } from '../../protocol/base/bytes.ts'
import {
  decodeState,
  encodeState,
  recordsIn,
  writeRecord,
} from '../../protocol/base/checksummed-records.ts'
import { Acks } from '../../protocol/feeds/acks.ts'
import { type Batch, epochRangeOf } from '../../protocol/feeds/batch.ts'
import { runsOf } from '../../protocol/feeds/delivery-buffer.ts'
import type { EpochRange } from '../../protocol/feeds/epoch-ranges.ts'
import {
  type Ack,
  decodeFeedMessage,
  encodeFeedMessage,
  type FeedMessage,
  type HeldLog,
  type Want,
} from '../../protocol/feeds/feeds.ts'
import { FetchScheduler } from '../../protocol/feeds/fetch-scheduler.ts'
import { LostEntries } from '../../protocol/feeds/lost-entries.ts'
import { FragmentAssembler, splitMessage } from '../../protocol/feeds/message-fragments.ts'
import { type Range, unite } from '../../protocol/feeds/ranges.ts'
import { Position } from '../../protocol/feeds/read-position.ts'
import {
  decodePeers,
  decodePosition,
  encodePeers,
  encodePosition,
  type SavedPart,
} from '../../protocol/feeds/saved-state.ts'
import { decodeBody, encodeBody } from '../../protocol/feeds/segment.ts'
import { attempt, inputOf, statelessTarget } from './decoders.ts'
import type { Random } from './random.ts'
import { expect, same, type Tally, type Target, type Trial } from './trial.ts'

const PEERS = ['a', 'b', 'c']
/**
 * The numbers of a case begin after one of these. The last is near the highest that a message can
 * have.
 */
const BASES = [0, 0, 0, 2 ** 32, 2 ** 50 - 12]
const DELIVERIES_MAX = 1_000

const nameOf = (random: Random, count: number) => `${random.below(count)}`.padStart(16, '0')
const some = <Item>(count: number, make: () => Item) => Array.from({ length: count }, make)
const positionOf = (origins: SavedPart['origins']): Uint8Array =>
  encodePosition({
    parts: [{ name: 'r', skipped: [], origins }],
    start: undefined,
    isForgotten: false,
  })

export const feedsTarget: Target = {
  name: 'feeds',
  share: 2,
  stepsMax: 100,
  begin: (random, tally) => new FeedsTrial(random, tally),
  replay: (octets) => void attempt(() => decodeFeedMessage(octets)),
}

export const feedFilesTarget = statelessTarget('feed-files', (random, tally) => {
  const base = random.pick(BASES)
  const { origin, branchPositions } = ackOf(random, base)
  const input = (bytes: Uint8Array) => inputOf(random, tally, bytes)
  const origins = [[origin, branchPositions] as const]
  attempt(() => decodePosition(input(positionOf(origins))))
  const peers = { keepers: ['k'], declarations: [logOf(random, base)], acks: [] }
  attempt(() => decodePeers(input(encodePeers(peers, 4_096))))

  const source = { origin, writer: 'w', stamp: { boot: origin, uptime: 1, time: 2 } }
  const content = random.once(2)
    ? { batch: batchOf(random, base + 1) }
    : { since: 1, epochRanges: epochRangesOf(random, base) }
  const body = input(encodeBody({ ...source, ...content }))
  decodeBody(body)
  for (const record of recordsIn('f', 0, input(writeRecord(new Writer(), 'f', 0, body).finish()))) {
    expect(same(record.body, body), 'a changed record does not count')
  }
  const state = decodeState('f', input(encodeState('f', 1, body)))?.state
  expect(same(state ?? body, body), 'a changed state does not count')
})

class FeedsTrial implements Trial {
  readonly over = false
  readonly #tally: Tally
  readonly #base: number
  readonly #position = new Position()
  readonly #acks = new Acks()
  readonly #lostEntries = new LostEntries()
  readonly #assembler = new FragmentAssembler()
  readonly #scheduler: FetchScheduler
  readonly #asked: { readonly peer: string; readonly want: Want }[] = []
  #now = 0

  constructor(random: Random, tally: Tally) {
    const position = this.#position
    const branchPositionsOf = position.branchPositionsOf.bind(position)
    const anchor = position.anchor.bind(position)
    this.#tally = tally
    this.#base = random.pick(BASES)
    this.#scheduler = new FetchScheduler(
      { uuid: 'self', isKeeper: random.once(4), branchPositionsOf, anchor },
      1,
    )
  }

  step(random: Random): void {
    const kind = random.below(13)
    const peer = random.pick(PEERS)
    if (kind === 0) this.#scheduler.handleExit(peer, this.#now)
    else if (kind === 1) this.#now += random.below(random.once(4) ? 100_000 : 4_000)
    else if (kind === 2) {
      const ack = ackOf(random, this.#base)
      this.#say(random, peer, { type: 'done', isRelayed: random.once(2), ack })
    } else if (kind === 3) {
      const number = this.#base + random.below(20)
      const fields = { isReader: true, isKeeper: false, partBytesMax: number, credit: number }
      const type = random.pick(['hello', 'want'] as const)
      this.#say(random, peer, { type, ...fields, id: number, from: number, log: nameOf(random, 3) })
    } else if (kind < 6 || this.#asked.length === 0) {
      const removed = some(random.below(2), () => nameOf(random, 3))
      this.#say(random, peer, { type: 'have', logs: [logOf(random, this.#base)], removed })
    } else this.#answer(random)
    this.#drain()
  }

  /** A feed whose saved state cannot be read would never open again. */
  end(): void {
    const origins = this.#position.all()
    decodePosition(positionOf(origins))
    const { declarations } = this.#lostEntries
    decodePeers(encodePeers({ keepers: [], declarations, acks: [...this.#acks.all] }, 4_096))
    this.#acks.backlogs(declarations)
    for (const peer of PEERS) this.#scheduler.handleExit(peer, this.#now)
    this.#scheduler.pollEffects(this.#now)
    expect(!Number.isFinite(this.#scheduler.pollTimeout()), 'no timer outlives the holders')
  }

  #answer(random: Random): void {
    for (const { peer, want } of this.#asked.splice(random.below(this.#asked.length), 1)) {
      const batches = some(Number(want.credit > 0 && !random.once(8)), () =>
        batchOf(random, want.from),
      )
      const epochRange = random.once(4) ? undefined : epochRangeOf(batchOf(random, want.from))
      this.#say(random, peer, { type: 'batch', id: want.id, heldMs: 0, epochRange, batches })
    }
  }

  #say(random: Random, peer: string, said: FeedMessage): void {
    for (const part of splitMessage(encodeFeedMessage(said), random.pick([32, 256]))) {
      const bytes = this.#assembler.handlePart(inputOf(random, this.#tally, part, 8))
      const message = bytes && attempt(() => decodeFeedMessage(bytes))
      if (message?.type === 'batch') this.#scheduler.handleAnswer(peer, message, this.#now)
      else if (message?.type === 'done') this.#acks.put(message.ack, message.isRelayed)
      else if (message?.type === 'have') {
        this.#scheduler.handleHave(peer, message, this.#now)
        for (const log of message.logs) this.#lostEntries.handleLog(log)
      }
    }
  }

  #drain(): void {
    for (let count = 0; ; count++) {
      expect(count < DELIVERIES_MAX, 'one input does not cause deliveries without end')
      for (const effect of this.#scheduler.pollEffects(this.#now)) {
        if (effect.type === 'send') this.#asked.push(effect)
      }
      expect(this.#scheduler.pollTimeout() > this.#now, 'the next timeout lies ahead')
      const delivery = this.#scheduler.take()
      if (delivery === undefined) return
      for (const { epochRange, epochRanges, batches } of runsOf(delivery)) {
        const range = { first: (batches[0] as Batch).first, last: epochRange.last }
        this.#position.open(delivery.remote.log.origin, epochRanges, epochRange)(range, false)
      }
      this.#scheduler.finish(delivery)
    }
  }
}

function rangesOf(random: Random, base: number): Range[] {
  return unite(
    some(random.below(3), () => {
      const first = base + 1 + random.below(8)
      return { first, last: first + random.below(5) }
    }),
  )
}

/** Few names, so that histories meet and contradict each other. */
function epochRangesOf(random: Random, base: number): EpochRange[] {
  let last = base
  return some(1 + random.below(3), () => {
    const first = last + 1 + Number(random.once(3))
    last = first + random.below(4)
    return { epoch: nameOf(random, 8), first, last }
  })
}

function logOf(random: Random, base: number): HeldLog {
  return {
    id: nameOf(random, 3),
    origin: nameOf(random, 2),
    writer: 'w',
    isOwn: random.once(2),
    epochRanges: epochRangesOf(random, base),
    ranges: rangesOf(random, base),
    deleted: random.once(2) ? [{ first: 1, last: base + 1 + random.below(8) }] : [],
    lost: rangesOf(random, base),
  }
}

function ackOf(random: Random, base: number): Ack {
  const branchPositions = some(random.below(3), () => ({
    epochRanges: epochRangesOf(random, base),
    ranges: rangesOf(random, base),
    passed: rangesOf(random, base),
  }))
  const reader = random.pick(PEERS)
  return { reader, name: reader, origin: nameOf(random, 2), branchPositions }
}

function batchOf(random: Random, first: number): Batch {
  return {
    epoch: nameOf(random, 8),
    epochFirst: Math.max(1, first - random.below(3)),
    parent: random.once(3) ? undefined : nameOf(random, 8),
    first,
    entries: some(1 + random.below(4), () => ({
      value: Uint8Array.of(random.u32()),
      isJson: random.once(2),
      to: random.once(4) ? 'r' : undefined,
      expiresMs: random.once(4) ? random.u32() : undefined,
    })),
    writtenAt: random.u32(),
    age: { ms: random.u32(), isExact: random.once(2) },
  }
}
