// A program may set a value and end at once, before its node has met the peers that subscribe to
// it. A stop then first lets the node meet them, and reports the values that some peer still lacks.
// Values that were sent are tracked sends, and shutdown.ts waits for those.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { groupOfChannel } from '../../../protocol/channels/channels.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { Synced } from '../../../protocol/peers/sync/member-sync.ts'
import { type OwnEntry, outlivesNode } from '../../../protocol/values/own-values.ts'
import type { Channels } from '../channels/channels.ts'
import type { PublicNode } from '../public-node.ts'
import type { DeliveryLimits, Exit, ReportUnsent, Sharing, Unsent } from '../run/stop-tasks.ts'
import { isAwaitedByStop, isOfProgram, VALUES_CHANNEL, type Values } from '../values/values.ts'
import { meetChannel } from './young-node-delivery.ts'

const GROUP = groupOfChannel(VALUES_CHANNEL)

export class ValueDelivery {
  readonly #lyre: PublicNode
  readonly #harmony: Harmony
  readonly #channels: Channels
  readonly #values: Values

  constructor(lyre: PublicNode, harmony: Harmony, channels: Channels, values: Values) {
    this.#lyre = lyre
    this.#harmony = harmony
    this.#channels = channels
    this.#values = values
  }

  /** Whether the program has a value or a deletion that outlives the node. */
  hasKeptValue(): boolean {
    return this.#ownValues().some(outlivesNode)
  }

  deliver(limits: DeliveryLimits, report: ReportUnsent): Promise<void> | undefined {
    if (!this.#values.outgoing.entries().some(({ key }) => isOfProgram(key))) return undefined

    // A node that has just started does not know its peers yet. And a peer that has just entered
    // needs a moment to open the channel of values.
    if (
      this.#harmony.isSearchingFor(GROUP, this.#lyre.clock.now()) ||
      this.#channels.awaitsOpening(VALUES_CHANNEL)
    ) {
      const meeting = meetChannel(this.#lyre, VALUES_CHANNEL, limits)
      return meeting.then((met) => met && report(this.#undelivered(met)))
    }
    report(this.#undelivered({ isComplete: true, missing: [] }))
    return undefined
  }

  /** Each entry that outlives the node has to reach its known readers, and any one subscriber. */
  share(): Sharing[] {
    const { lastDeliveries } = this.#harmony
    const kept = this.#ownValues().filter(outlivesNode)
    if (kept.length > 0) this.#values.sendLast()

    return kept.map((value) => {
      const { outgoing } = this.#values
      const isOwed = (uuid: Uuid): boolean => outgoing.isOwed(uuid, value.key)
      // A peer gets the values only after it has opened their channel, which a dropout delays.
      const members = this.#harmony.peers(GROUP).map(({ uuid }) => uuid)
      const subscribers = [...outgoing.holdersOf(value.key), ...members.filter(isOwed)]
      const goalOf = (uuid: Uuid): number | undefined =>
        isOwed(uuid) ? undefined : lastDeliveries.keptPositionOf(uuid)
      const readers = subscribers.filter((uuid) => this.#values.isReader(uuid))
      const watches = [subscribers, ...readers.map((uuid) => [uuid])].map((uuids) =>
        lastDeliveries.watchFirst(uuids, goalOf),
      )

      const lost = (): Unsent[] => {
        const peers = [...new Set(watches.flatMap((watch) => watch.vanished()))]
        return peers.length === 0 ? [] : [{ ...this.#describe(value, peers), areGone: true }]
      }
      return { awaited: () => watches.flatMap((watch) => watch.awaited()), lost }
    })
  }

  exit({ unsent, write }: Exit): void {
    const harmony = this.#harmony
    const values = this.#values
    values.sendLast()
    write()

    const isEarly = !values.hasMetPeer && harmony.isSearchingFor(GROUP, this.#lyre.clock.now())
    const members = harmony.peers(GROUP)
    for (const value of this.#ownValues()) {
      const isOwed = members.some(({ uuid }) => values.outgoing.isOwed(uuid, value.key))
      if (isEarly || isOwed || this.#isKeptByNobody(value)) unsent.push(this.#describe(value))
    }
  }

  #ownValues(): OwnEntry[] {
    return this.#values.outgoing.entries().filter(isAwaitedByStop)
  }

  /** A value with `keepMs` should outlive its node, which it cannot if no peer ever came. */
  #isKeptByNobody({ keepMs }: OwnEntry): boolean {
    return keepMs > 0 && !this.#harmony.hasMetPeer
  }

  /**
   * The values that some peer lacks, or may lack.
   * @param synced the result of the wait for peers. `missing` has those that did not answer.
   */
  #undelivered(synced: Synced): Unsent[] {
    const { isComplete, missing } = synced
    const harmony = this.#harmony
    const values = this.#values
    const { outgoing } = values
    const unconfirmed = harmony.lastDeliveries.listUnconfirmed()
    // The subscriptions of a node that never entered are unknown, and it may want nothing. So it
    // only counts as lacking a value that no other peer has received either.
    const lacks = ({ uuid, name }: Synced['missing'][number], { key }: OwnEntry): boolean =>
      harmony.peer(uuid) === undefined
        ? !outgoing.isShared(key)
        : outgoing.isOwed(uuid, key) || unconfirmed.some((peer) => peer.name === name)
    const isEarly = !isComplete && missing.length === 0 && !values.hasMetPeer

    return this.#ownValues().flatMap((value) => {
      const peers = missing.filter((peer) => lacks(peer, value)).map(({ name }) => name)
      if (peers.length > 0 || isEarly) return this.#describe(value, peers)
      return this.#isKeptByNobody(value) ? { ...this.#describe(value), isAlone: true } : []
    })
  }

  #describe(entry: OwnEntry, peers: readonly string[] = []): Unsent {
    const what = entry.data === undefined ? 'the deletion of' : 'the value of'
    const endsWithNode = !outlivesNode(entry) || !this.#harmony.hasMetPeer
    return { what, key: entry.key, peers, endsWithNode }
  }
}
