// All tabs of a server, and the event streams of their browsers.

import { randomUUID } from 'node:crypto'
import type { NodeClock } from '../../../src/base/node-clock.ts'
import { type Lyre, UsageError } from '../../../src/index.ts'
import { BEAT_MS, type TabPost } from '../../shared/tab-protocol.ts'
import { HttpError } from '../http-error.ts'
import { LiveLog } from '../log/live-log.ts'
import { TabMaps } from '../maps/tab-maps.ts'
import { NodeDescriptions } from '../node-descriptions.ts'
import { Downloads } from '../operations/downloads.ts'
import { createOperations, type OperationsOptions } from '../operations/operations.ts'
import { Tab, type TabServices } from './tab.ts'
import { TabNode } from './tab-node.ts'
import { type BrowserStream, type EncodedEvent, formatEvent } from './tab-send-queue.ts'

/** The limit is high, because tabs without a node cost little. */
const TABS_MAX = 1_024
/**
 * A silent tab is kept this much longer than the expiry timeout, so that peers report its node as
 * timed out instead of as stopped.
 */
const GRACE_MS = 5_000
/** Tabs answer each heartbeat with a post, so a stream is unused after this many without one. */
const UNANSWERED_BEATS_MAX = 7

interface OpenStream extends BrowserStream {
  readonly handleUnused: (() => void) | undefined
  unansweredCount: number
}

/** What tabs are connected to. */
export interface TabsOptions extends Pick<TabServices, 'viewModel'> {
  readonly clock: NodeClock
  /** Undefined: tabs cannot join. */
  readonly lyre: Lyre | undefined
  /** How many tabs can join as peers. With 0, the page is view-only. */
  readonly peersMax: number
  /** Tabs can join, but only to read. */
  readonly isReadOnly?: boolean
  readonly dismiss?: OperationsOptions['dismiss']
  readonly restoreDismissed?: OperationsOptions['restoreDismissed']
  readonly points?: OperationsOptions['points']
}

/** Finds the tab of each post, and notices tabs that sleep. */
export class Tabs {
  readonly downloads: Downloads
  readonly #clock: NodeClock
  /** The node's clock. Times in view models and values are its uptime. */
  readonly #nodeClock: NodeClock
  readonly #services: TabServices
  readonly #log: LiveLog | undefined
  readonly #descriptions: NodeDescriptions | undefined
  readonly #maps: TabMaps | undefined
  readonly #keepMs: number
  readonly #tabs = new Map<string, Tab>()
  readonly #streams = new Map<string, OpenStream>()
  #cancelBeat = (): void => {}

  constructor({
    clock,
    viewModel,
    lyre,
    peersMax,
    isReadOnly = false,
    dismiss,
    restoreDismissed,
    points,
  }: TabsOptions) {
    const downloads = new Downloads(clock)
    this.downloads = downloads
    this.#clock = clock
    this.#nodeClock = lyre?.clock ?? clock
    this.#keepMs = (lyre?.timeouts.expiredTimeoutMs ?? 0) + GRACE_MS

    this.#log = lyre && new LiveLog(lyre)
    const maps = lyre && new TabMaps(lyre)
    this.#maps = maps
    const descriptions = lyre && new NodeDescriptions(lyre)
    this.#descriptions = descriptions

    this.#services = {
      viewModel,
      readLog: (query) => {
        if (this.#log === undefined) throw new UsageError('a simulation has no log')
        return this.#log.read(query)
      },
      total: { bytes: 0 },
      now: () => clock.now(),
      createOperations:
        lyre &&
        maps &&
        descriptions &&
        createOperations({
          lyre,
          canAct: peersMax > 0 && !isReadOnly,
          downloads,
          maps,
          descriptions,
          dismiss,
          restoreDismissed,
          points,
        }),
      mustWait: () => {
        if (lyre === undefined || peersMax === 0) return false
        const { length } = [...this.#tabs.values()].filter(({ hasNode }) => hasNode)
        return lyre.state !== 'started' || length >= peersMax
      },
      createTabNode: (options, lines) => {
        if (lyre === undefined) throw new UsageError('a browser cannot join a simulation')
        if (peersMax === 0) {
          throw new UsageError(
            'no tab can join, because peersMax (--peers-max) is 0. For a page that reads and cannot act, use readOnly (--read-only) instead',
          )
        }
        return new TabNode(lyre, { ...options, isReadOnly }, lines)
      },
    }

    this.#beat()
  }

  /** @returns a function to call when the stream has ended. */
  addStream(
    write: BrowserStream['write'],
    isFull = (): boolean => false,
    handleUnused?: () => void,
  ): () => void {
    const stream = randomUUID()
    this.#streams.set(stream, { write, isFull, handleUnused, unansweredCount: 0 })
    write(this.#beatFor(stream))
    return () => this.#streams.delete(stream)
  }

  /**
   * @returns how many commands of the tab have run.
   * @throws HttpError
   */
  handlePost(post: TabPost): number {
    let tab = this.#tabs.get(post.tab)
    if (tab === undefined) {
      if (!post.isNew) throw new HttpError(410, 'this tab was away for too long')
      if (this.#tabs.size >= TABS_MAX) throw new HttpError(503, 'too many tabs are open')
      tab = new Tab(post.tab, this.#services)
      this.#tabs.set(post.tab, tab)
    }

    const stream = this.#streams.get(post.stream)
    if (stream !== undefined) stream.unansweredCount = 0
    const count = tab.handlePost(post, stream)
    if (post.isLast) void this.#remove(post.tab)
    return count
  }

  /** Called when a full event stream has drained. */
  handleDrain(): void {
    for (const tab of this.#tabs.values()) tab.handleDrain()
  }

  async close(): Promise<void> {
    this.#cancelBeat()
    this.#log?.close()
    this.#descriptions?.close()
    await Promise.all([
      this.#maps?.close(),
      ...[...this.#tabs.keys()].map((id) => this.#remove(id)),
    ])
  }

  async #remove(id: string): Promise<void> {
    const tab = this.#tabs.get(id)
    this.#tabs.delete(id)
    await tab?.close()
  }

  #beat(): void {
    this.#cancelBeat = this.#clock.schedule(BEAT_MS, () => this.#beat())
    const now = this.#clock.now()
    this.downloads.handleBeat(now)
    for (const [id, tab] of this.#tabs) {
      if (now - tab.heardAt > this.#keepMs) void this.#remove(id)
      else tab.handleBeat(now)
    }
    for (const [id, stream] of this.#streams) {
      stream.write(this.#beatFor(id))
      if (++stream.unansweredCount > UNANSWERED_BEATS_MAX) stream.handleUnused?.()
    }
  }

  #beatFor(stream: string): EncodedEvent {
    return formatEvent({ stream, now: Math.round(this.#nodeClock.uptime()) })
  }
}
