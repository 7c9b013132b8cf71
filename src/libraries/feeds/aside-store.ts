// Keeps the entries that a reader's schema has refused, in pages beside its position.
// Spec: storage.md, section 12.

import {
  type AsideEntry,
  decodePage,
  encodePage,
  pageNameOf,
  parsePageName,
} from '../../../protocol/feeds/aside-pages.ts'
import type { Entry } from '../../../protocol/feeds/batch.ts'
import { ageAt } from '../../../protocol/feeds/entry-ages.ts'
import { RANGES_MAX } from '../../../protocol/feeds/field-codecs.ts'
import { type Range, unite } from '../../../protocol/feeds/ranges.ts'
import { SerialQueue, UsageError } from '../kit.ts'
import { formatId, valueOfEntry } from './options.ts'
import { loadState } from './store/journal.ts'
import type { Store } from './store/types.ts'
import type { SetAsideEntry } from './types.ts'

/** The limit of all pages together. */
export const ASIDE_BYTES_MAX = 16 * 2 ** 20
/** Each change writes a whole page again. */
const PAGE_BYTES = 32_768

/** Names an entry. Ids alone are not enough, because writers choose them. */
export function keyOfEntry(origin: string, epoch: string, number: number): string {
  return `${origin} ${epoch} ${number}`
}

export function keyOfAside({ origin, batch }: AsideEntry): string {
  return keyOfEntry(origin, batch.epoch, batch.first)
}

export function entryOfAside({ batch }: AsideEntry): Entry {
  return batch.entries[0] as Entry
}

function idOf(aside: AsideEntry): string {
  const { epoch, first: number } = aside.batch
  return formatId({ epoch, number, to: entryOfAside(aside).to })
}

/** All methods that return a promise reject with the errors of the disk. */
export class AsideStore {
  /** Called when a person has made room. */
  onDiscard: () => void = () => {}
  readonly #store: Store
  readonly #feed: string
  readonly #jobs = new SerialQueue()
  /** The size of each page, oldest first. */
  readonly #pages = new Map<number, number>()
  /** The page of each entry, by its key. */
  readonly #places = new Map<string, number>()
  /** By origin, the numbers that are set aside, or were since the feed was opened. */
  readonly #numbers = new Map<string, Range[]>()
  #loading: Promise<void> | undefined

  constructor(store: Store, feed: string) {
    this.#store = store
    this.#feed = feed
  }

  get count(): number {
    return this.#places.size
  }

  has(key: string): boolean {
    return this.#places.has(key)
  }

  numbersOf(origin: string): readonly Range[] {
    return this.#numbers.get(origin) ?? []
  }

  /** The entries of each page, oldest first. The members above know them from then on. */
  async *pages(): AsyncGenerator<AsideEntry[]> {
    this.#loading ??= this.#load().catch((error: unknown) => {
      this.#loading = undefined
      throw error
    })
    await this.#loading
    for (const page of [...this.#pages.keys()]) yield await this.#jobs.take(() => this.#read(page))
  }

  /** See `Feed.listSetAside()`. */
  async list(): Promise<SetAsideEntry[]> {
    const all: SetAsideEntry[] = []
    for await (const entries of this.pages()) {
      for (const aside of entries) {
        const { writer, batch, stamp, isReleased } = aside
        const entry = entryOfAside(aside)
        const age = ageAt({ age: batch.age, stamp }, this.#store.stamp)
        all.push({
          id: idOf(aside),
          writer,
          value: valueOfEntry(entry),
          to: entry.to,
          writtenAt: batch.writtenAt,
          ageMs: age.isExact ? age.ms : undefined,
          needsRelease: entry.to !== undefined && !isReleased,
        })
      }
    }
    return all
  }

  /** Saves entries, up to the first that exceeds the limit. has() then tells which are saved. */
  add(entries: readonly AsideEntry[]): Promise<void> {
    return this.#jobs.take(async () => {
      const fresh = entries.filter((entry) => !this.has(keyOfAside(entry)))
      if (fresh.length === 0) return
      let roomBytes = [...this.#pages.values()].reduce((room, size) => room - size, ASIDE_BYTES_MAX)
      let [page, pageBytes] = [...this.#pages].at(-1) ?? [1, 0]
      const added = new Map<number, AsideEntry[]>()
      for (const entry of fresh) {
        const bytes = encodePage([entry]).length
        if (bytes > roomBytes) break
        if (pageBytes > 0 && pageBytes + bytes > PAGE_BYTES) [page, pageBytes] = [page + 1, 0]
        roomBytes -= bytes
        pageBytes += bytes
        added.set(page, [...(added.get(page) ?? []), entry])
      }
      for (const [number, some] of added) {
        const known = (await this.#read(number)).filter((entry) => this.has(keyOfAside(entry)))
        await this.#write(number, [...known, ...some])
      }
    })
  }

  remove(keys: ReadonlySet<string>): Promise<void> {
    return this.#change(keys, () => [])
  }

  /** See `Feed.release()`. */
  async release(ids: readonly string[]): Promise<void> {
    await this.#change(await this.#keysOf(ids), (entry) => [{ ...entry, isReleased: true }])
  }

  /** See `Feed.discard()`. */
  async discard(ids: readonly string[]): Promise<void> {
    await this.remove(await this.#keysOf(ids))
    this.onDiscard()
  }

  /** @throws UsageError if an id is not that of an entry here. */
  async #keysOf(ids: readonly string[]): Promise<Set<string>> {
    if (!Array.isArray(ids)) throw new UsageError('give a list of ids, as listSetAside() has them')
    const wanted = new Set(ids)
    const unknown = new Set(ids)
    const keys = new Set<string>()
    for await (const entries of this.pages()) {
      for (const entry of entries.filter((one) => wanted.has(idOf(one)))) {
        keys.add(keyOfAside(entry))
        unknown.delete(idOf(entry))
      }
    }
    if (unknown.size === 0) return keys
    throw new UsageError(
      `the feed ${this.#feed} has not set aside an entry ${String([...unknown][0])}: see listSetAside(), or lyre feed aside`,
    )
  }

  #change(keys: ReadonlySet<string>, change: (entry: AsideEntry) => AsideEntry[]): Promise<void> {
    return this.#jobs.take(async () => {
      for (const page of new Set([...keys].flatMap((key) => this.#places.get(key) ?? []))) {
        const before = await this.#read(page)
        const after = before.flatMap((entry) =>
          keys.has(keyOfAside(entry)) ? change(entry) : entry,
        )
        await this.#write(page, after)
        const kept = new Set(after.map(keyOfAside))
        for (const key of before.map(keyOfAside)) if (!kept.has(key)) this.#places.delete(key)
      }
    })
  }

  async #load(): Promise<void> {
    for (const name of await this.#store.journalNames()) {
      const page = parsePageName(name)
      if (page === undefined) continue
      const entries = await this.#read(page)
      this.#index(page, entries, encodePage(entries).length)
    }
  }

  async #read(page: number): Promise<AsideEntry[]> {
    return (await loadState(this.#store.journal(pageNameOf(page)), decodePage, this.#feed)) ?? []
  }

  async #write(page: number, entries: readonly AsideEntry[]): Promise<void> {
    const journal = this.#store.journal(pageNameOf(page))
    const state = encodePage(entries)
    // An empty page is also saved first, because only a save is synced.
    await journal.save(state)
    this.#index(page, entries, state.length)
    if (entries.length > 0) return
    await journal.remove()
    this.#pages.delete(page)
  }

  #index(page: number, entries: readonly AsideEntry[], bytes: number): void {
    this.#pages.set(page, bytes)
    for (const entry of entries.filter((one) => !this.has(keyOfAside(one)))) {
      const { first } = entry.batch
      const all = unite([...this.numbersOf(entry.origin), { first, last: first }])
      this.#numbers.set(entry.origin, all.slice(-RANGES_MAX))
      this.#places.set(keyOfAside(entry), page)
    }
  }
}
