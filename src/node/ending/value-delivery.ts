// The program's values at the end of their node: peers that have not got them yet do so, or a
// warning names them. unconfirmed-work.ts watches the values that are on their way.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { groupOfChannel } from '../../../protocol/channels/channels.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { Synced } from '../../../protocol/peers/sync/member-sync.ts'
import type { OwnValueRecord } from '../../../protocol/values/own-values.ts'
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
import type { SendCall } from './unconfirmed-work.ts'
import { type DeliveringNode, meetChannel } from './young-node-delivery.ts'

const GROUP = groupOfChannel(VALUES_CHANNEL)

interface SettingNode {
  readonly harmony: Harmony
  readonly channels: Channels | undefined
  readonly values: Values | undefined
}

/** The marks of messages with values. Both have the line of the program's first set(). */
interface ValueWorks {
  readonly kept: SendCall
  /** For values without `keepMs`, which end with their node. */
  readonly live: SendCall
}

export class ValueDelivery implements StopParticipant {
  readonly #lyre: DeliveringNode
  readonly #node: SettingNode
  /** Undefined until the program has set a value. */
  #works: ValueWorks | undefined

  constructor(lyre: DeliveringNode, node: SettingNode) {
    this.#lyre = lyre
    this.#node = node
  }

  /** @param method the function that the program has called. */
  handleSet(method: unknown): void {
    if (this.#works !== undefined) return
    const work = { what: 'its last value', site: captureSite(method) }
    this.#works = { kept: work, live: { ...work } }
  }

  /** The last message to this peer has a value of the program. */
  handleSent(uuid: Uuid, isKept: boolean): void {
    const works = this.#works
    if (works !== undefined) this.#node.harmony.markWork(uuid, isKept ? works.kept : works.live)
  }

  /** Marks the messages whose values end with their node. */
  get liveWork(): SendCall | undefined {
    return this.#works?.live
  }

  deliver(limits: DeliveryLimits, report: ReportUnsent): Promise<void> | undefined {
    const { harmony, channels } = this.#node
    if (this.#works === undefined || this.#ownValues().length === 0) return undefined

    // A young node does not know its peers yet, and a new peer opens the channel a moment later.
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

  #isKeptByNobody({ keepMs }: OwnValueRecord): boolean {
    return keepMs > 0 && !this.#node.harmony.hasMetPeer
  }

  /** The values that some peer lacks, or may lack, after the node has met these peers. */
  #undelivered({ isComplete, missing }: Synced): Unsent[] {
    const { harmony, values } = this.#node
    if (values === undefined) return []

    const { outgoing } = values
    const unconfirmed = harmony.watchWork()()
    // The subscriptions of a node that was never met are unknown, so it may want nothing.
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
    const site = this.#works?.kept.site
    const endsWithNode = keepMs === 0 || !this.#node.harmony.hasMetPeer
    if (site === undefined) return []
    return [{ what: 'the value of', key, endsWithNode, site, isOfProgram: true, ...why }]
  }
}
