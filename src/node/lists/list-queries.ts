// Queries for lists that peers contribute to, such as values or servers. find() waits for the
// complete list; snapshot() returns at once, and warns if its result turns out to be incomplete.

import { NEVER } from '../../../protocol/base/time.ts'
import { groupOfChannel, idleGroupOf } from '../../../protocol/channels/channels.ts'
import type { Synced, SyncOptions } from '../../../protocol/peers/sync/member-sync.ts'
import { checkObject } from '../../base/argument-checks.ts'
import { type CallSite, captureSite } from '../../base/call-site.ts'
import { NodeRegistry } from '../../base/node-registry.ts'
import { refuseUnknownOptions } from '../../base/unknown-options.ts'
import { createWarning } from '../../base/warn.ts'
import type { Clock } from '../../host/host.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'

/** When to give up waiting for other nodes. */
export interface FindOptions {
  /** Ends the wait, which then fails with the signal's reason. */
  readonly signal?: AbortSignal | undefined
  /**
   * The longest time to wait, in milliseconds. The result then names the missing nodes. By default
   * the wait ends after 10 s without progress in reaching a missing node, and after a minute at the
   * latest.
   */
  readonly timeoutMs?: number | undefined
}

/** A list, and the nodes whose items may be missing from it. */
export interface Found<Item> extends Synced {
  /** The items of all nodes that have answered. */
  readonly items: Item[]
}

/** One of the lists that programs can ask for. */
export interface List<Item> {
  /** The function that returns a snapshot, such as `servers()`. */
  readonly snapshotName: string
  /** The function that returns the complete list, such as `findServers()`. */
  readonly findName: string
  /** The channel over which the items arrive. Without one, any node may have some. */
  readonly channel?: string
  /**
   * The items that are known now. The first call makes the node join the exchange of these items.
   */
  read(): Item[]
  /** Whether the program learns of later items by events. */
  isFollowed?(): boolean
}

/** What the lists need of their node. */
export interface ListsNode {
  readonly clock: Clock
  isStarted(): boolean
  /**
   * Whether a list is complete. `early`: the node has only just started. `short`: answers are known
   * to be missing.
   */
  stateOf(channel: string | undefined): 'settled' | 'early' | 'short'
  sync(options: SyncOptions & FindOptions, site: CallSite): Promise<Synced>
  /** Joins or leaves a group that the program does not see. */
  setMember(group: string, isMember: boolean): void
  beforeStop(hook: () => void): () => void
  warn(warning: WarningEvent): void
}

/**
 * A program that repeats a query within this time is polling and will see later items, so it gets
 * no warning.
 */
const POLL_MS = 5_000

export const LIST_OPENERS = new NodeRegistry<() => ListQueries>()

/** The lists of a node, for libraries. */
export function listsOf(node: { readonly clock: object }): ListQueries {
  return LIST_OPENERS.require(node)()
}

/** The lists of one node. */
export class ListQueries {
  readonly #node: ListsNode
  /**
   * The lists that the program has asked for, each with a function that cancels the pending warning
   * about its first snapshot.
   */
  readonly #asked = new Map<string, (() => void) | undefined>()
  #isPeeking = false
  /** Whether a sync() without a group filter has completed. */
  #hasSynced = false

  constructor(node: ListsNode) {
    this.#node = node
  }

  /** As `lyre.synced()`. */
  async sync(options: SyncOptions & FindOptions, site = captureSite()): Promise<Synced> {
    const synced = await this.#node.sync(options, site)
    if (options.group === '') this.#hasSynced = true
    return synced
  }

  /**
   * Declares that this node only sends queries in a channel, so that peers neither wait for its
   * answers nor report it as missing.
   */
  setIdle(channel: string, isIdle: boolean): void {
    this.#node.setMember(idleGroupOf(groupOfChannel(channel)), isIdle)
  }

  /** Whether the search has ended, and each member of a channel has opened it. */
  isSettled(channel: string): boolean {
    return this.#node.stateOf(channel) === 'settled'
  }

  /** Waits for the complete list. */
  async find<Item>(list: List<Item>, options: FindOptions): Promise<Found<Item>> {
    checkObject('options', options)
    refuseUnknownOptions(list.findName, options, { signal: true, timeoutMs: true })
    this.#asked.get(list.snapshotName)?.()
    this.#asked.set(list.snapshotName, undefined)
    this.peek(list.read)
    const group = list.channel === undefined ? '' : groupOfChannel(list.channel)
    const { signal, timeoutMs } = options
    const synced = await this.sync({ group, listens: 'once', signal, timeoutMs })
    return { items: this.peek(list.read), ...synced }
  }

  /**
   * The items that are known now. If that is too early and the program does not ask again, it gets
   * a warning.
   */
  snapshot<Item>(list: List<Item>): Item[] {
    const items = this.peek(list.read)
    // Before start(), programs call a list only to join its exchange, so there is nothing to warn
    // of.
    if (this.#isPeeking || !this.#node.isStarted()) return items
    if (this.#asked.has(list.snapshotName)) this.#asked.get(list.snapshotName)?.()
    else this.#watch(list, items.length)
    return items
  }

  /** Reads lists for Lyre's own use, without the warning about an incomplete snapshot. */
  peek<Result>(read: () => Result): Result {
    const wasPeeking = this.#isPeeking
    this.#isPeeking = true
    try {
      return read()
    } finally {
      this.#isPeeking = wasPeeking
    }
  }

  #watch(list: List<unknown>, count: number): void {
    const node = this.#node
    this.#asked.set(list.snapshotName, undefined)
    const state = node.stateOf(list.channel)
    if (state === 'settled' || (state === 'early' && this.#hasSynced)) return
    let isOver = false
    const end = (): void => {
      isOver = true
      timer.set(NEVER)
      removeHook()
      this.#asked.set(list.snapshotName, undefined)
    }
    const check = (isStopping: boolean): void => {
      end()
      const isOpen = isStopping && state === 'short' && node.stateOf(list.channel) === 'short'
      const isShort = isOpen || this.peek(list.read).length > count
      if (isShort && !list.isFollowed?.()) node.warn(warningOf(list, count))
    }
    const timer = node.clock.timer(() => check(false))
    const removeHook = node.beforeStop(() => check(true))
    timer.set(node.clock.now() + POLL_MS)
    // A second call in the same turn of the event loop cannot see more items, so it does not count
    // as polling.
    node.clock.defer(() => isOver || this.#asked.set(list.snapshotName, end))
  }
}

function warningOf({ snapshotName, findName }: List<unknown>, count: number): WarningEvent {
  const items = count === 1 ? '1 item' : `${count} items`
  const text = `${snapshotName} returned ${items} before all nodes had answered: await ${findName} for the complete list`
  return createWarning('list-incomplete', text)
}
