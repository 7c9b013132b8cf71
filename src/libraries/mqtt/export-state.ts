// Publishes the status, the info and the values of each node.
// Spec: mqtt.md.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { PARTS, partOf, ROSTER } from '../../../protocol/mqtt/digest.ts'
import {
  type BridgedValue,
  EMPTY,
  encodeJson,
  encodeStatus,
  encodeValue,
  VALUE_GONE,
} from '../../../protocol/mqtt/payloads.ts'
import { PROBLEMS_KEY, shortProblems } from '../../../protocol/mqtt/problems-value.ts'
import { encodeKeptStatus } from '../../../protocol/mqtt/sleeping-nodes.ts'
import { topicOf } from '../../../protocol/mqtt/topics.ts'
import type { ExportedNode, Session } from './session.ts'

/**
 * How long an `offline` or a deletion is included when state is republished, in case a subscriber
 * missed it.
 */
const DEPARTURE_MS = 600_000
const DEPARTURES_MAX = 1_024
const PRUNE_MS = 60_000

/** What was published about a node. */
interface PublishedNode {
  info?: string
  status?: 'offline' | 'online' | 'kept'
  goneAt?: number | undefined
  readonly values: Map<string, BridgedValue>
}

/** A node that was published as offline, or one of its values that was deleted. */
interface Departure {
  readonly node: string
  readonly key?: string
  readonly at: number
}

/**
 * What a bridge has published. Kept across connections, because subscribers remember this state
 * even if the broker loses it.
 */
export class PublishedState {
  readonly nodes = new Map<string, PublishedNode>()
  /** By name. */
  readonly goneNodes = new RecentMap<string, Departure>(DEPARTURES_MAX)
  /** By topic. */
  readonly goneValues = new RecentMap<string, Departure>(DEPARTURES_MAX)
}

/** Publishes all state, and then each change, for one session. */
export class StateExport {
  readonly #session: Session
  readonly #published: PublishedState
  #isStarted = false

  constructor(session: Session, published: PublishedState) {
    this.#session = session
    this.#published = published
  }

  /**
   * Starts publishing. This is a separate step, so that the sleeping nodes that another bridge
   * published can be read first.
   */
  start(): void {
    const { scope, nodes } = this.#session
    const prune = scope.timer(() => {
      prune.within(PRUNE_MS)
      this.#prune()
    })
    this.#isStarted = true
    prune.within(PRUNE_MS)
    this.repeat()
    scope.own(nodes.watch((node) => this.#update(node)))
  }

  /** See Session.repeat(). */
  repeat(node?: string): void {
    if (node === undefined) this.repeatParts(PARTS)
    else this.#repeat([node], PARTS)
  }

  /** Republishes the state that belongs to these parts of the digest. */
  repeatParts(parts: readonly number[]): void {
    const { nodes, goneNodes } = this.#published
    this.#repeat([...this.#session.nodes.names(), ...nodes.keys(), ...goneNodes.keys()], parts)
  }

  /**
   * Publishes `offline` for a node with a stale retained `online`, unless this bridge knows the
   * node.
   */
  dismissNode(node: string): void {
    const { nodes, goneNodes } = this.#published
    if (!nodes.has(node) && !goneNodes.has(node)) this.#publishOffline(node)
  }

  /**
   * Deletes a value that the broker has, unless this bridge has published it.
   * @returns whether it is deleted.
   */
  dismissValue(node: string, key: string): boolean {
    if (this.#published.nodes.get(node)?.values.has(key)) return false
    this.#delete(node, key)
    return true
  }

  /** Another client has deleted the status of a node, so the bridge must not publish it again. */
  handleForgotten(node: string): void {
    const { nodes, goneNodes } = this.#published
    const sent = nodes.get(node)
    goneNodes.delete(node)
    if (sent === undefined) return
    nodes.delete(node)
    this.#session.retain(
      topicOf({ kind: 'status', site: this.#session.settings.site, node }),
      EMPTY,
    )
    for (const key of sent.values.keys()) this.#delete(node, key)
    this.#session.publishDigestSoon()
  }

  #repeat(names: readonly string[], parts: readonly number[]): void {
    if (!this.#isStarted) return
    const { goneNodes, goneValues } = this.#published
    const hasRoster = parts.includes(ROSTER)
    const nodes = new Set(names)
    for (const { node, key, at } of [...goneValues.values()]) {
      if (nodes.has(node) && parts.includes(partOf(node))) this.#delete(node, key as string, at)
    }
    for (const node of nodes) {
      const gone = goneNodes.get(node)
      if (gone !== undefined && hasRoster) this.#publishOffline(node, gone.at)
      this.#update(node, { hasRoster, hasValues: parts.includes(partOf(node)) })
    }
    this.#session.publishDigestSoon()
  }

  /**
   * Publishes what has changed about a node.
   * @param again what to republish even if it is unchanged.
   */
  #update(node: string, again = { hasRoster: false, hasValues: false }): void {
    const { nodes, goneNodes } = this.#published
    const now = this.#session.nodes.get(node)
    const sent: PublishedNode = nodes.get(node) ?? { values: new Map() }
    if (this.#session.signal.aborted) return
    if (now === undefined) {
      if (nodes.delete(node)) this.#publishOffline(node)
      for (const key of sent.values.keys()) this.#delete(node, key)
      sent.values.clear()
      return
    }
    nodes.set(node, sent)
    goneNodes.delete(node)
    this.#updatePresence(now, sent, again.hasRoster)
    this.#updateValues(now, sent, again.hasValues)
  }

  #updatePresence(now: ExportedNode, sent: PublishedNode, isAgain: boolean): void {
    const session = this.#session
    const { clock } = session.lyre
    const { name: node, uuid, groups, methods, goneAt } = now
    const { site } = session.settings
    const info = JSON.stringify([uuid, groups, methods])
    const status = statusOf(now)
    if (isAgain || info !== sent.info) {
      session.retain(topicOf({ kind: 'info', site, node }), encodeJson({ uuid, groups, methods }))
    }
    if (isAgain || status !== sent.status || goneAt !== sent.goneAt) {
      const goneMs = goneAt === undefined ? undefined : clock.now() - goneAt
      const body =
        status === 'kept'
          ? encodeKeptStatus(session.lyre.uuid, goneMs, clock.uptime())
          : encodeStatus(now.isOnline)
      session.retain(topicOf({ kind: 'status', site, node }), body)
    }
    if (info !== sent.info || status !== sent.status) session.publishDigestSoon()
    Object.assign(sent, { info, status, goneAt })
  }

  #updateValues({ name: node, values }: ExportedNode, sent: PublishedNode, isAgain: boolean): void {
    const session = this.#session
    const { clock } = session.lyre
    for (const key of sent.values.keys()) {
      if (values.has(key)) continue
      sent.values.delete(key)
      this.#delete(node, key)
    }
    for (const [key, value] of values) {
      if (!isAgain && sent.values.get(key) === value) continue
      const topic = topicOf({ kind: 'value', site: session.settings.site, node, key })
      sent.values.set(key, value)
      this.#published.goneValues.delete(topic)
      if (key === PROBLEMS_KEY) void this.#publishProblems(topic, sent, value)
      else session.retain(topic, encodeValue(value, clock.uptime()))
    }
  }

  /**
   * Publishes a node's problems. An oversized list is truncated instead of dropped, because a long
   * list is the most important to see.
   */
  async #publishProblems(
    topic: string,
    sent: PublishedNode,
    problems: BridgedValue,
  ): Promise<void> {
    const session = this.#session
    const encode = (value: unknown) =>
      encodeValue({ ...problems, value }, session.lyre.clock.uptime())
    const body = encode(problems.value)
    await session.measure(topic, body)
    if (sent.values.get(PROBLEMS_KEY) !== problems) return
    const isFitting = body.payload.length <= session.payloadBytesMax(topic, body)
    session.retain(topic, isFitting ? body : encode(shortProblems(problems.value)))
  }

  #publishOffline(node: string, at = this.#session.lyre.clock.now()): void {
    const session = this.#session
    const topic = topicOf({ kind: 'status', site: session.settings.site, node })
    this.#published.goneNodes.set(node, { node, at })
    session.retain(topic, encodeStatus(false))
    session.publishDigestSoon()
  }

  #delete(node: string, key: string, at = this.#session.lyre.clock.now()): void {
    const topic = topicOf({ kind: 'value', site: this.#session.settings.site, node, key })
    this.#published.goneValues.set(topic, { node, key, at })
    this.#session.retain(topic, VALUE_GONE, EMPTY)
  }

  #prune(): void {
    const { nodes, goneNodes, goneValues } = this.#published
    const now = this.#session.lyre.clock.now()
    for (const departures of [goneNodes, goneValues]) {
      for (const [id, { at }] of departures) if (now >= at + DEPARTURE_MS) departures.delete(id)
    }
    this.#session.retainedHashes.prune((node) => nodes.has(node))
  }
}

function statusOf({ isOnline, values }: ExportedNode): NonNullable<PublishedNode['status']> {
  if (!isOnline) return 'offline'
  return [...values.values()].some(({ keepMs }) => keepMs > 0) ? 'kept' : 'online'
}
