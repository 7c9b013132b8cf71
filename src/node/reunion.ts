// A program that blocks or sleeps for longer than the expired timeout is forgotten by its peers,
// while its own node still lists them. Its messages would go into dead connections, so they wait
// until the node has met those peers again.
// Spec: harmony.md 4.18.

import type { Uuid } from '../../protocol/base/bytes.ts'
import { listFirst } from '../../protocol/base/short-lists.ts'
import { STOPPING_GROUP } from '../../protocol/channels/channels.ts'
import { sizeOf } from '../../protocol/peers/delivery/mailbox-limiter.ts'
import type { Peer } from '../../protocol/peers/peer/peer-record.ts'
import { type Frames, isObserver } from '../../protocol/zre/zre.ts'
import type { Driver } from './driver.ts'
import type { NodeContext } from './wiring/node-context.ts'

/** What a small message takes in memory beside its content. */
const MESSAGE_BYTES = 256
const NAMED_MAX = 5

interface HeldMessage {
  readonly send: () => void
  readonly isRecipient: (peer: Peer) => boolean
  /** The peers that the program was told of. */
  readonly recipients: readonly Peer[]
}

export class Reunion {
  /** The peers from before the block. Undefined unless messages have to wait. */
  peers: Peer[] | undefined
  /** The peers that the messages wait for. */
  awaited: () => readonly Pick<Peer, 'uuid' | 'name'>[] = () => []
  readonly #node: NodeContext
  readonly #driver: Driver
  #held: HeldMessage[] = []
  #ending: AbortController | undefined

  constructor(node: NodeContext, driver: Driver) {
    this.#node = node
    this.#driver = driver
  }

  /** The node has just noticed the block. The peer machine may be in the middle of an input. */
  begin(): void {
    const { harmony, host, lifecycle } = this.#node
    if (this.peers !== undefined || !lifecycle.current.isOnline || harmony.peerCount() === 0) return
    this.peers = harmony.peers()
    this.awaited = () => this.peers ?? []
    if (!this.#driver.writesAtOnce) lifecycle.current.network?.mesh.withhold()

    const ending = new AbortController()
    this.#ending = ending
    host.clock.defer(() => ending.signal.aborted || void this.#awaitPeers(ending.signal))
  }

  /** Whether this peer may have forgotten the node. Ask only while `peers` is set. */
  awaits(uuid: Uuid): boolean {
    return this.awaited().some((peer) => peer.uuid === uuid)
  }

  /** @returns the number of its recipients. */
  hold(
    uuid: Uuid | undefined,
    group: string | undefined,
    frames: Frames,
    send: (frames: Frames) => void,
  ): number {
    const { harmony } = this.#node
    const isRecipient = (peer: Peer): boolean =>
      !harmony.hasJoined(peer.uuid, STOPPING_GROUP) &&
      (group === undefined ? peer.uuid === uuid : peer.groups.includes(group) && !isObserver(peer))
    const known = [...(this.peers ?? []), ...harmony.peers()].filter(isRecipient)
    const recipients = [...new Map(known.map((peer) => [peer.uuid, peer])).values()]

    const copy = frames.map((frame) => Uint8Array.from(frame))
    this.#held.push({ send: () => send(copy), isRecipient, recipients })
    harmony.flow.heldBytes += MESSAGE_BYTES + sizeOf(frames)
    if (harmony.flow.heldBytes > this.#node.settings.limits.queueBytesMax / 2) this.end()
    return recipients.length
  }

  /** Sends the waiting messages to the peers that are here now. */
  end(): void {
    if (this.peers === undefined) return
    const held = this.#held
    this.peers = undefined
    this.#node.harmony.flow.heldBytes = 0
    this.#held = []
    this.#ending?.abort(END)
    this.#node.lifecycle.current.network?.mesh.endWithholding('write')

    const missed = held.map((message) => this.#send(message)).filter(({ length }) => length > 0)
    this.#node.waiters.settle()
    if (missed.length === 0) return
    const messages = missed.length === 1 ? '1 message has' : `${missed.length} messages have`
    const names = listFirst([...new Set(missed.flat().map(({ name }) => name))], NAMED_MAX)
    const text = `${messages} missed ${names}, which left while this program was blocked: use a feed for data that must arrive`
    // Each block is a topic of its own, because no exit counts these messages.
    const topic = `blocked until ${this.#node.host.clock.now()}`
    this.#node.usageWarnings.warn('work-unsent', text, {}, topic)
  }

  /** @returns the recipients that the message has missed. */
  #send({ send, isRecipient, recipients }: HeldMessage): Peer[] {
    const missed = recipients.filter(({ uuid }) => {
      const peer = this.#node.harmony.peer(uuid)
      return peer === undefined || !isRecipient(peer)
    })
    send()
    return missed
  }

  async #awaitPeers(signal: AbortSignal): Promise<void> {
    const { harmony, lifecycle, settings, waiters } = this.#node
    lifecycle.current.network?.mesh.endWithholding('replace')
    const awaited = harmony.lastDeliveries.checkSessions()
    this.awaited = awaited
    this.#driver.run()

    const limits = { signal, timeoutMs: 2 * settings.evasiveTimeoutMs }
    const poll = (): true | undefined => awaited().length === 0 || undefined
    await waiters.wait(limits, { poll, late: () => '' }).catch(() => {})
    if (!signal.aborted) this.end()
  }
}

const END = 'the messages wait no longer'
