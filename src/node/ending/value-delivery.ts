// A program may set a value and end at once, before its node has met the peers that subscribe to
// it. A stop then first lets the node meet them, and reports the values that some peer still lacks.
// Values that were sent are tracked sends, and unconfirmed-sends.ts waits for those.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { groupOfChannel } from '../../../protocol/channels/channels.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { SendTag } from '../../../protocol/peers/peer/tracked-sends.ts'
import type { Synced } from '../../../protocol/peers/sync/member-sync.ts'
import type { OwnValueRecord } from '../../../protocol/values/own-values.ts'
import type { CalledMethod } from '../../base/call-site.ts'
import { captureSite } from '../../base/call-site.ts'
import type { Channels } from '../channels/channels.ts'
import type {
  DeliveryLimits,
  Exit,
  ReportUnsent,
  StopParticipant,
  Unsent,
} from '../lifecycle/stop-participant.ts'
import { isOfProgram, VALUES_CHANNEL, type Values } from '../values/values.ts'
import { type DeliveringNode, meetChannel } from './young-node-delivery.ts'

const GROUP = groupOfChannel(VALUES_CHANNEL)

interface SettingNode {
  readonly harmony: Harmony
  readonly channels: Channels | undefined
  readonly values: Values | undefined
}

/** The tags of messages with values. Both point at the program's first call of set(). */
interface ValueTags {
  /** For values with `keepMs`, which peers keep after their node has gone. */
  readonly kept: SendTag
  /** For values without `keepMs`, which end with their node. */
  readonly live: SendTag
}

export class ValueDelivery implements StopParticipant {
  readonly #lyre: DeliveringNode
  readonly #node: SettingNode
  /** Undefined until the program has set a value. */
  #tags: ValueTags | undefined

  constructor(lyre: DeliveringNode, node: SettingNode) {
    this.#lyre = lyre
    this.#node = node
  }

  /** The program has called set(). */
  handleSet(method: CalledMethod): void {
    if (this.#tags !== undefined) return
    const tag = { what: 'its last value', site: captureSite(method) }
    this.#tags = { kept: tag, live: { ...tag } }
  }

  /** Tracks the last message to this peer, because it carries a value of the program. */
  handleSent(uuid: Uuid, isKept: boolean): void {
    const tag = isKept ? this.#tags?.kept : this.#tags?.live
    if (tag !== undefined) this.#node.harmony.lastDeliveries.trackLastSend(uuid, tag)
  }

  /** The tag of the messages whose values end with their node. */
  get liveTag(): SendTag | undefined {
    return this.#tags?.live
  }

  deliver(limits: DeliveryLimits, report: ReportUnsent): Promise<void> | undefined {
    const { harmony, channels } = this.#node
    if (this.#tags === undefined || this.#ownValues().length === 0) return undefined

    // A node that has just started does not know its peers yet. And a peer that has just entered
    // needs a moment to open the channel of values.
    if (harmony.isSearching(this.#lyre.clock.now()) || channels?.awaitsOpening(VALUES_CHANNEL)) {
      const meeting = meetChannel(this.#lyre, VALUES_CHANNEL, limits)
      return meeting.then((met) => met && report(this.#undelivered(met)))
    }
    report(this.#undelivered({ isComplete: true, missing: [] }))
    return undefined
  }

  exit({ unsent, write }: Exit): void {
    const { harmony, values } = this.#node
    values?.sendLast()
    write()
    if (values === undefined) return

    const isEarly = !values.hasMetPeer && harmony.isSearchingFor(GROUP, this.#lyre.clock.now())
    const members = harmony.peers(GROUP)
    for (const value of this.#ownValues()) {
      const isOwed = members.some(({ uuid }) => values.outgoing.isOwed(uuid, value.key))
      if (isEarly || isOwed || this.#isKeptByNobody(value)) unsent.push(...this.#describe(value))
    }
  }

  #ownValues(): OwnValueRecord[] {
    return this.#node.values?.outgoing.list().filter(({ key }) => isOfProgram(key)) ?? []
  }

  /** A value with `keepMs` should outlive its node, which it cannot if no peer ever came. */
  #isKeptByNobody({ keepMs }: OwnValueRecord): boolean {
    return keepMs > 0 && !this.#node.harmony.hasMetPeer
  }

  /**
   * The values that some peer lacks, or may lack.
   * @param synced the result of the wait for peers. `missing` has those that did not answer.
   */
  #undelivered(synced: Synced): Unsent[] {
    const { isComplete, missing } = synced
    const { harmony, values } = this.#node
    if (values === undefined) return []

    const { outgoing } = values
    const unconfirmed = harmony.lastDeliveries.watchUnconfirmed()()
    // The subscriptions of a node that never entered are unknown, and it may want nothing. So it
    // only counts as lacking a value that no other peer has received either.
    const lacks = ({ uuid, name }: Synced['missing'][number], { key }: OwnValueRecord): boolean =>
      harmony.peer(uuid) === undefined
        ? !outgoing.isShared(key)
        : outgoing.isOwed(uuid, key) || unconfirmed.some((peer) => peer.name === name)
    const isEarly = !isComplete && missing.length === 0 && !values.hasMetPeer

    return this.#ownValues().flatMap((value) => {
      const peers = missing.filter((peer) => lacks(peer, value)).map(({ name }) => name)
      if (peers.length > 0) return this.#describe(value, { peers })
      if (isEarly) return this.#describe(value, { reason: 'searching' })
      return this.#isKeptByNobody(value) ? this.#describe(value, { reason: 'alone' }) : []
    })
  }

  /** @returns nothing if only Lyre itself has set values. */
  #describe({ key, keepMs }: OwnValueRecord, why: Pick<Unsent, 'peers' | 'reason'> = {}): Unsent[] {
    const site = this.#tags?.kept.site
    const endsWithNode = keepMs === 0 || !this.#node.harmony.hasMetPeer
    if (site === undefined) return []
    return [{ what: 'the value of', key, endsWithNode, site, isOfProgram: true, ...why }]
  }
}
