// Fetches the latest entries of feeds for the page, without moving any reader.

import { BROWSER_HEADER, VISITOR_HEADER } from '../../../protocol/zre/zre.ts'
import { type Lyre, UsageError } from '../../../src/index.ts'
import { type FeedEntry, listFeeds, openFeed } from '../../../src/libraries/feeds/index.ts'
import { tailOptions } from '../../../src/libraries/feeds/options.ts'
import { listsOf } from '../../../src/libraries/kit.ts'
import type { FeedTail, TailEntry } from '../../shared/feeds.ts'
import { show } from './value-texts.ts'

/** The node that reads. Holders list it as a reader for that moment. */
export const TAIL_READER = 'page-peek'

const ENTRIES_MAX = 20
const READS_MAX = 4
const TIMEOUT_MS = 10_000

export class FeedTails {
  readonly #parent: Lyre
  /** The reads in progress, which all tabs share. */
  readonly #reads = new Map<string, Promise<FeedTail>>()

  constructor(parent: Lyre) {
    this.#parent = parent
  }

  /** @throws UsageError if the name is wrong, or too many feeds are being read. */
  get(name: string): Promise<FeedTail> {
    const running = this.#reads.get(name)
    if (running !== undefined) return running
    if (this.#reads.size >= READS_MAX) {
      throw new UsageError('the server is busy with other feeds: try again')
    }

    const read = this.#read(name).finally(() => this.#reads.delete(name))
    this.#reads.set(name, read)
    return read
  }

  /** Uses a second node, because the server's program may read the same feed. */
  async #read(name: string): Promise<FeedTail> {
    const headers = { [BROWSER_HEADER]: this.#parent.uuid, [VISITOR_HEADER]: 'yes' }
    const node = this.#parent.createSibling({ name: TAIL_READER, headers, want: [], via: 'tab' })
    const warnings = new Map<string, string>()
    node.on('warning', ({ code, text }) => code.startsWith('feed-') && warnings.set(code, text))
    const ending = new AbortController()
    const cancelTimeout = node.clock.schedule(TIMEOUT_MS, () => {
      warnings.set('timeout', 'not all entries have arrived in time, so later ones may be missing')
      ending.abort()
    })

    const latest: TailEntry[] = []
    try {
      const feed = await openFeed(node, name, { memory: true })
      feed.on('withheld', ({ device }) => {
        warnings.set('withheld', `the entries of ${device} are hidden, because it is revoked`)
      })
      const options = { ...tailOptions(ENTRIES_MAX), idleMs: 1, orderWaitMs: 0 }
      await feed.read((entry) => insert(latest, entry), { ...options, signal: ending.signal })
      const unheard = this.#unheardBy(node, name).join(', ')
      if (unheard)
        warnings.set('unheard', `entries may be missing, because ${unheard} did not answer`)
      return { entries: latest, warnings: [...warnings.values()] }
    } finally {
      cancelTimeout()
      await node.stop()
    }
  }

  /** The reader is a new node, so only the server knows of holders that have stopped answering. */
  #unheardBy(reader: Lyre, feed: string): string[] {
    return listsOf(this.#parent)
      .peek(() => listFeeds(this.#parent))
      .filter(({ name, roles }) => name === feed && roles.some((role) => role !== 'reader'))
      .filter(({ peer }) => peer.uuid !== reader.uuid && reader.peer(peer.uuid) === undefined)
      .map(({ peer }) => peer.name)
  }
}

/**
 * Keeps the order of each writer. Between writers, ages count before clocks, which may be wrong.
 */
function insert(latest: TailEntry[], { id, writer, to, writtenAt, ageMs, value }: FeedEntry): void {
  const isEarlier = (other: TailEntry): boolean => {
    if (other.ageMs !== undefined && ageMs !== undefined) return other.ageMs >= ageMs
    return other.writtenAt <= writtenAt
  }
  const index = latest.findIndex((other) => other.writer === writer || isEarlier(other))
  const entry = { id, writer, to, writtenAt, ageMs, value: show(value) }
  latest.splice(index < 0 ? latest.length : index, 0, entry)
  latest.splice(ENTRIES_MAX)
}
