// Keeps this site's retained messages correct: it repairs what earlier bridges have left and what
// other clients retain, and publishes again what a linked site asks for.
// Spec: mqtt.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import { decodeResend, partOf, ROSTER } from '../../../protocol/mqtt/digest.ts'
import {
  type Body,
  bridgeOf,
  decodeInfo,
  EMPTY,
  isForgotten,
  isOnline,
} from '../../../protocol/mqtt/payloads.ts'
import { decodeSleeper } from '../../../protocol/mqtt/sleeping-nodes.ts'
import { ANY, encodeLevel, parseTopic, ROOT, topicOf } from '../../../protocol/mqtt/topics.ts'
import { forEachAtOnce, pause } from '../kit.ts'
import { readStored } from './connection.ts'
import type { StateExport } from './export-state.ts'
import type { Message, Session } from './session.ts'
import type { SiteNodes } from './site-nodes.ts'

/** The minimum time between two repairs, so that no client can keep a bridge busy. */
const REPEAT_MS = 2_000
const SUSPECT_MAX = 4_096

/** Resolves when the broker has no wrong status, and no wrong value of a node that is online. */
export function maintainStoredState(
  session: Session,
  state: StateExport,
  nodes: SiteNodes,
): Promise<void> {
  return new StoredState(session, state, nodes).start()
}

class StoredState {
  readonly #session: Session
  readonly #state: StateExport
  readonly #nodes: SiteNodes
  /** What has to be published again: parts of the digest, and nodes by name. */
  readonly #suspect = new Set<number | string>()
  #isRepairing = true

  constructor(session: Session, state: StateExport, nodes: SiteNodes) {
    this.#session = session
    this.#state = state
    this.#nodes = nodes
  }

  async start(): Promise<void> {
    const session = this.#session
    const { site } = session.settings
    const node = `${ROOT}/${encodeLevel(site)}/node/+`
    for (const filter of [`${node}/+`, `${node}/value/+`]) {
      session.watch(filter, (message) => this.#handleForeign(message))
    }
    session.subscribe(topicOf({ kind: 'resend', site }), { retained: false }, (message) => {
      for (const part of decodeResend(message)) this.#queueRepair(part)
    })
    const statuses = await this.#readStatuses()
    await this.#adoptAll(statuses)
    if (session.signal.aborted) return
    this.#state.start()
    const online = new Set([...session.nodes.names(), ...onlineAmong(statuses)])
    await this.#sweep([...online], statuses)
    // Not awaited: there can be thousands of former nodes, and clients do not mistake their values
    // for current ones.
    const former = [...statuses.keys()].filter((name) => !online.has(name))
    void this.#sweep(former, statuses)
    this.#isRepairing = false
    void this.#repair()
  }

  #handleForeign(message: Message): void {
    const topic = parseTopic(message.topic)
    if (topic === undefined || !('node' in topic)) return
    const { node, kind } = topic
    const known = this.#nodes.get(node)
    // A known node is forgotten only on explicit request, not when a client clears all retained
    // messages.
    const isMeant = known === undefined || isForgotten(message)
    const isAnswering = known?.isHere && known.isOnline
    if (kind === 'status' && message.payload.length === 0 && isMeant && !isAnswering) {
      this.#suspect.delete(node)
      this.#state.handleForgotten(node)
      if (known !== undefined) this.#nodes.forget(node)
    } else if (known !== undefined) {
      if (!this.#session.retainedHashes.has(node, message.topic, message)) this.#queueRepair(node)
    } else if (kind === 'status' && isOnline(message)) this.#queueRepair(node)
  }

  #queueRepair(what: number | string): void {
    if (this.#suspect.size < SUSPECT_MAX) this.#suspect.add(what)
    void this.#repair()
  }

  async #repair(): Promise<void> {
    const { lyre, nodes, signal } = this.#session
    if (this.#isRepairing) return
    this.#isRepairing = true
    while (this.#suspect.size > 0 && !signal.aborted) {
      const names = [...this.#suspect].filter((what) => typeof what === 'string')
      const parts = [...this.#suspect].filter((what) => typeof what === 'number')
      this.#suspect.clear()
      this.#state.repeatParts(parts)
      for (const name of names) this.#state.repeat(name)
      const stored = parts.includes(ROSTER) ? onlineAmong(await this.#readStatuses()) : []
      const absent = stored.filter((name) => nodes.get(name) === undefined)
      const covered = nodes.names().filter((name) => parts.includes(partOf(name)))
      for (const name of [...names, ...absent]) this.#state.dismissNode(name)
      await this.#sweep([...new Set([...names, ...absent, ...covered])], new Map())
      await pause(lyre.clock, REPEAT_MS, signal)
    }
    this.#isRepairing = false
  }

  #readStatuses(): Promise<Map<string, Body>> {
    const { site } = this.#session.settings
    return this.#read(topicOf({ kind: 'status', site, node: ANY }))
  }

  /**
   * Deletes stale values. Reads one node at a time, because a broker would drop most messages of a
   * large site in a single read.
   */
  async #sweep(names: readonly string[], statuses: ReadonlyMap<string, Body>): Promise<void> {
    await forEachAtOnce(names, (node) => this.#sweepNode(node, statuses.get(node) ?? EMPTY))
  }

  async #sweepNode(node: string, status: Body): Promise<void> {
    const session = this.#session
    const filter = topicOf({ kind: 'value', site: session.settings.site, node, key: ANY })
    if (isOnline(status) && !session.signal.aborted) this.#state.dismissNode(node)
    const deleted = new Set<string>()
    // A read that the broker has truncated can look complete, so read again until nothing more is
    // deleted.
    for (let count = -1; count < deleted.size && !session.signal.aborted; ) {
      if (deleted.size > 0) await session.settled()
      count = deleted.size
      for (const key of (await this.#read(filter)).keys()) {
        if (!deleted.has(key) && this.#state.dismissValue(node, key)) deleted.add(key)
      }
    }
  }

  /** Takes over the `keepMs` values that other bridges have published. */
  async #adoptAll(statuses: ReadonlyMap<string, Body>): Promise<void> {
    const { lyre, settings } = this.#session
    const foreign = [...statuses].filter(
      ([, status]) => (bridgeOf(status) ?? lyre.uuid) !== lyre.uuid,
    )
    if (foreign.length === 0) return
    const topic = topicOf({ kind: 'clock', site: settings.site })
    const clock = (await readStored(this.#session, [topic])).get(topic) ?? EMPTY
    await forEachAtOnce(foreign, ([node, status]) => this.#adopt(node, status, clock))
  }

  async #adopt(node: string, status: Body, clock: Body): Promise<void> {
    const { site } = this.#session.settings
    if (this.#nodes.isAwake(node)) return
    const [values, infos] = await Promise.all([
      this.#read(topicOf({ kind: 'value', site, node, key: ANY })),
      this.#read(topicOf({ kind: 'info', site, node })),
    ])
    const uuid = uuidIn(infos.get(node) ?? EMPTY)
    if (uuid === undefined) return
    this.#nodes.adopt({ uuid, name: node }, decodeSleeper(status, values, clock))
  }

  /**
   * Reads the retained messages of a filter.
   * @returns values keyed by the value's key, and other messages keyed by node name.
   */
  async #read(filter: string): Promise<Map<string, Body>> {
    const stored = new Map<string, Body>()
    const following = this.#session.follow(filter, ({ topic: text, payload, properties }) => {
      const topic = parseTopic(text)
      if (topic === undefined || !('node' in topic)) return
      const name = topic.kind === 'value' ? topic.key : topic.node
      // Copy the payload, because a view would keep the whole receive buffer in memory.
      if (payload.length > 0) stored.set(name, { payload: new Uint8Array(payload), properties })
      else stored.delete(name)
    })
    await following.ready
    following.close()
    return stored
  }
}

function onlineAmong(statuses: ReadonlyMap<string, Body>): string[] {
  return [...statuses].filter(([, status]) => isOnline(status)).map(([name]) => name)
}

function uuidIn(info: Body): Uuid | undefined {
  try {
    return decodeInfo(info)?.uuid
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}
