// The status of a feed: for the program, and as a live value for the nodes that list feeds.
// Spec: feeds.md.

import { isObject } from '../../../protocol/base/plain-data.ts'
import { FEED_PREFIX } from '../../../protocol/feeds/feeds.ts'
import { countOf } from '../../../protocol/feeds/ranges.ts'
import { splitReaderKey } from '../../../protocol/feeds/reader-ids.ts'
import {
  checkNode,
  type FindOptions,
  type Found,
  knownValues,
  type List,
  type Lyre,
  listsOf,
  perNode,
  type ResettableTimer,
  Rights,
  UsageError,
  VALUES_CHANNEL,
} from '../kit.ts'
import type { FeedContext } from './context.ts'
import type { FeedStatus, PeerFeedStatus } from './types.ts'

/**
 * Statuses go only to the members of this group, so they cause no traffic while no node lists
 * feeds.
 */
const GROUP = 'lyre/feeds'
const PUBLISH_MS = 1_000
/** A status counts all logs, so a store with more than these publishes it less often. */
const LOGS_PER_PUBLISH = 250
/**
 * The most readers listed in a local status, and in the status that is published as a live value.
 */
const READERS_MAX = 256
const PUBLISHED_READERS_MAX = 32
const ROLES = ['writer', 'reader', 'keeper'] as const
const RIGHT_OF_ROLE = { writer: 'append', keeper: 'keep' } as const

/** A node that lists feeds may also read its own statuses, as the dashboard does. */
const ownStatusesOf = perNode(() => ({ values: new Set<StatusValue>(), areListed: false }))

const watchStatuses = perNode((lyre) => {
  const own = ownStatusesOf(lyre)
  own.areListed = true
  for (const value of own.values) value.publish()
  lyre.want(`${FEED_PREFIX}*`)
  lyre.join(GROUP)
})

/** Builds the status of a feed, with its readers sorted by backlog, largest first. */
export function statusOf({ store, links, peerStates, reports }: FeedContext): FeedStatus {
  const logs = store.logs()
  const { self, members } = links
  const has = {
    writer: logs.some(({ isOwn }) => isOwn),
    reader: self.isReader,
    keeper: self.isKeeper,
  }
  const entries = logs.reduce((sum, { ranges }) => sum + countOf(ranges), 0)

  const { acks, expectedReaders } = peerStates
  const known = new Set([...acks.all].map(({ reader }) => reader))
  const present = new Map<string, { name: string; backlog: number }>()
  for (const member of [self, ...members].filter(({ isReader }) => isReader)) {
    const { key, name } = member
    const full = links.readerKeyOf(member)
    // Fall back to the short key, because acknowledgements of transient readers, and those that an
    // earlier release has stored, have no folder id.
    present.set(known.has(full) || !known.has(key) ? full : key, { name, backlog: entries })
  }
  const keys = new Set(present.keys())
  const readers = new Map([...present, ...acks.backlogs(logs, keys)])

  return {
    name: reports.feed,
    roles: ROLES.filter((role) => has[role]),
    entries,
    bytes: logs.reduce((sum, { bytes }) => sum + bytes, 0),
    bytesMax: store.bytesMax,
    readers: (logs.length === 0 ? [] : [...readers])
      .filter(([key]) => keys.has(key) || expectedReaders.has(key))
      .map(([key, reader]) => ({
        ...reader,
        ...idOf(splitReaderKey(key).folder),
        isPresent: keys.has(key),
      }))
      .sort((one, other) => other.backlog - one.backlog)
      .slice(0, READERS_MAX),
    ...absentKeepersOf(peerStates.lostEntries.absentKeepers),
  }
}

/** Keeps the live value of one feed up to date. */
export class StatusValue {
  readonly #context: FeedContext
  readonly #timer: ResettableTimer
  #published = ''
  #pauseMs = PUBLISH_MS

  constructor(context: FeedContext) {
    this.#context = context
    this.#timer = context.scope.timer(() => this.publish())
    const values = ownStatusesOf(context.scope.lyre).values.add(this)
    context.scope.own(() => {
      values.delete(this)
      this.#set(undefined)
    })
    // Publish at once when a node joins the group, because it may read the status only once and
    // must not get a stale one.
    context.scope.on(context.scope.lyre, 'join', ({ group }) => group === GROUP && this.publish())
  }

  publishSoon(): void {
    const { lyre } = this.#context.scope
    const isListed = ownStatusesOf(lyre).areListed || lyre.peersInGroup(GROUP).length > 0
    if (isListed) this.#timer.within(this.#pauseMs)
  }

  publish(): void {
    if (this.#context.scope.isClosed) return
    this.#pauseMs = PUBLISH_MS * Math.max(1, this.#context.store.logs().length / LOGS_PER_PUBLISH)
    const { name, readers, ...rest } = statusOf(this.#context)
    const value = { ...rest, readers: readers.slice(0, PUBLISHED_READERS_MAX) }
    const text = JSON.stringify(value)
    if (text === this.#published) return
    this.#published = text
    this.#set(value)
  }

  #set(value: unknown): void {
    try {
      this.#context.scope.lyre.set(FEED_PREFIX + this.#context.reports.feed, value, {
        group: GROUP,
      })
    } catch (error) {
      // Ignore that the program has reached the limit on live values, because the feed works
      // without publishing its status.
      if (!(error instanceof UsageError)) throw error
    }
  }
}

/**
 * The feeds that peers have open, as far as this node knows now, each with its sizes and the 32
 * readers with the largest backlogs. The first call joins the group `lyre/feeds`, and the statuses
 * follow a moment later. Use findFeeds() to wait for them.
 */
export function listFeeds(lyre: Lyre): PeerFeedStatus[] {
  checkNode(lyre, 'listFeeds()')
  return listsOf(lyre).snapshot(feedList(lyre))
}

/**
 * Like listFeeds(), but waits until all nodes have answered. The result names those that have not.
 * @throws as `lyre.synced()` does.
 */
export function findFeeds(lyre: Lyre, options: FindOptions = {}): Promise<Found<PeerFeedStatus>> {
  checkNode(lyre, 'findFeeds()')
  return listsOf(lyre).find(feedList(lyre), options)
}

function feedList(lyre: Lyre): List<PeerFeedStatus> {
  return {
    snapshotName: 'listFeeds()',
    findName: 'findFeeds()',
    channel: VALUES_CHANNEL,
    read: () => knownFeeds(lyre),
  }
}

function knownFeeds(lyre: Lyre): PeerFeedStatus[] {
  watchStatuses(lyre)
  const rights = Rights.of(lyre)
  return knownValues(lyre).flatMap(({ peer, key, value }) => {
    const status = key.startsWith(FEED_PREFIX) ? readStatus(value) : undefined
    if (status === undefined) return []
    const name = key.slice(FEED_PREFIX.length)
    const roles = status.roles.filter(
      (role) => role === 'reader' || rights.allows(peer, RIGHT_OF_ROLE[role], name),
    )
    return { peer, name, ...status, roles }
  })
}

function readStatus(value: unknown): Omit<FeedStatus, 'name'> | undefined {
  if (!isObject(value)) return undefined
  const { roles, entries, bytes, bytesMax, readers, absentKeepers } = value as Record<
    string,
    unknown
  >
  const isValid = Array.isArray(roles) && Array.isArray(readers)
  if (!isValid || !isCount(entries) || !isCount(bytes) || !isCount(bytesMax)) return undefined
  return {
    roles: ROLES.filter((role) => roles.includes(role)),
    entries,
    bytes,
    bytesMax,
    readers: readers
      .filter((reader) => typeof reader?.name === 'string' && isCount(reader.backlog))
      .map(({ name, id, backlog, isPresent }) => ({
        name,
        ...idOf(id),
        backlog,
        isPresent: isPresent === true,
      })),
    ...absentKeepersOf(absentKeepers),
  }
}

function absentKeepersOf(keepers: unknown): Pick<FeedStatus, 'absentKeepers'> {
  const names = Array.isArray(keepers) ? keepers.filter((name) => typeof name === 'string') : []
  return names.length > 0 ? { absentKeepers: names.slice(-PUBLISHED_READERS_MAX) } : {}
}

function idOf(folder: unknown): { id?: string } {
  return typeof folder === 'string' ? { id: folder.slice(0, 8) } : {}
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && value >= 0
}
