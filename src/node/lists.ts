// The lists of a node, such as its values or its servers: their complete form, and the warning about a snapshot that was too short.

import { NEVER } from '../../protocol/base/time.ts'
import { groupOfChannel, idleGroupOf } from '../../protocol/channels/channels.ts'
import type { Synced, SyncOptions } from '../../protocol/peers/sync.ts'
import { type CallSite, captureSite } from '../base/call-site.ts'
import { checkObject } from '../base/checks.ts'
import { internalsOf } from '../base/internals.ts'
import type { Clock } from '../host/host.ts'
import type { WarningEvent } from './reporting/warning-event.ts'

/** When to give up waiting for other nodes. */
export interface FindOptions {
  /** Ends the wait, which then fails with the signal's reason. */
  readonly signal?: AbortSignal | undefined
  /**
   * The longest time to wait, in milliseconds. The result then says who is missing. By default the wait ends after 10 s in which no
   * missing node has come closer, and after a minute at the latest.
   */
  readonly timeoutMs?: number | undefined
}

/** A list, and the nodes whose part of it may be missing. */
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
  /** The items that are known now. The first call lets the node take part. */
  read(): Item[]
  /** Whether the program learns of later items by events. */
  isFollowed?(): boolean
}

/** What the lists need of their node. */
export interface ListsNode {
  readonly clock: Clock
  isStarted(): boolean
  /** `early`: the node has just started. `short`: it knows that answers are missing. */
  stateOf(channel: string | undefined): 'settled' | 'early' | 'short'
  sync(options: SyncOptions & FindOptions, site: CallSite): Promise<Synced>
  warnOfUnknownOptions(call: string, options: FindOptions): void
  /** Joins or leaves a group that the program does not see. */
  setMember(group: string, isMember: boolean): void
  beforeStop(hook: () => void): () => void
  warn(warning: WarningEvent): void
}

/** A program that asks again within this time polls, and will see the later items. */
const POLL_MS = 5_000

/** What a node has for listsOf(). */
export interface WithLists {
  openLists(): Lists
}

/** The lists of a node, for libraries. */
export function listsOf(node: { readonly clock: object }): Lists {
  return (internalsOf(node) as WithLists).openLists()
}

/** The lists of one node. */
export class Lists {
  readonly #node: ListsNode
  /** The lists that the program has asked for, each with a function that withdraws the warning about its first snapshot. */
  readonly #asked = new Map<string, (() => void) | undefined>()
  #isPeeking = false
  /** Whether the node has waited for all nodes, whatever their groups. */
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

  /** Says whether this node only asks in a channel. Peers then do not wait for it there, and do not miss it. */
  setIdle(channel: string, isIdle: boolean): void {
    this.#node.setMember(idleGroupOf(groupOfChannel(channel)), isIdle)
  }

  /** Waits for the complete list. */
  async find<Item>(list: List<Item>, options: FindOptions): Promise<Found<Item>> {
    checkObject('options', options)
    this.#node.warnOfUnknownOptions(list.findName, options)
    this.#asked.get(list.snapshotName)?.()
    this.#asked.set(list.snapshotName, undefined)
    this.peek(list.read)
    const group = list.channel === undefined ? '' : groupOfChannel(list.channel)
    const { signal, timeoutMs } = options
    const synced = await this.sync({ group, listens: 'now', signal, timeoutMs })
    return { items: this.peek(list.read), ...synced }
  }

  /** The items that are known now. If that is too early and the program does not ask again, it gets a warning. */
  snapshot<Item>(list: List<Item>): Item[] {
    const items = this.peek(list.read)
    // Programs call a list before the start only to take part.
    if (this.#isPeeking || !this.#node.isStarted()) return items
    if (this.#asked.has(list.snapshotName)) this.#asked.get(list.snapshotName)?.()
    else this.#watch(list, items.length)
    return items
  }

  /** Reads lists for Lyre itself, which does not count as a question of the program. */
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
    const judge = (isStopping: boolean): void => {
      end()
      const isOpen = isStopping && state === 'short' && node.stateOf(list.channel) === 'short'
      const isShort = isOpen || this.peek(list.read).length > count
      if (isShort && !list.isFollowed?.()) node.warn(warningOf(list, count))
    }
    const timer = node.clock.timer(() => judge(false))
    const removeHook = node.beforeStop(() => judge(true))
    timer.set(node.clock.now() + POLL_MS)
    // A second call in the same turn cannot know more, so it is no polling.
    node.clock.defer(() => isOver || this.#asked.set(list.snapshotName, end))
  }
}

function warningOf({ snapshotName, findName }: List<unknown>, count: number): WarningEvent {
  const items = count === 1 ? '1 item' : `${count} items`
  const text = `${snapshotName} returned ${items} before all nodes had answered: await ${findName} for the complete list`
  return { type: 'warning', code: 'list-incomplete', text, causes: [] }
}
