// The program's values at the end of their node: peers that have not got them yet do so, or a
// warning names them. unconfirmed-work.ts watches the values that are on their way.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { groupOfChannel } from '../../../protocol/channels/channels.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { Synced } from '../../../protocol/peers/member-sync.ts'
import type { OwnValueRecord } from '../../../protocol/values/own-values.ts'
import { captureSite } from '../../base/call-site.ts'
import { listNames } from '../../base/wording.ts'
import type { Channels } from '../channels/channels.ts'
import type { DeliveryLimits, Exit, StopParticipant } from '../lifecycle/stop-participant.ts'
import { isOwnCall, type Mistakes } from '../mistakes/mistakes.ts'
import { isOfProgram, VALUES_CHANNEL, type Values } from '../values/values.ts'
import type { Work } from './unconfirmed-work.ts'
import { describeEarlyStop, describeLoneStop, describeUnconfirmed } from './unsent-work.ts'
import { type DeliveringNode, meetChannel } from './young-node-delivery.ts'

const GROUP = groupOfChannel(VALUES_CHANNEL)

/** The node internals that a wrapper of set() needs. */
export interface WithValueDelivery {
  readonly valueDelivery: ValueDelivery
}

interface SettingNode {
  readonly harmony: Harmony
  readonly mistakes: Mistakes
  readonly channels: Channels | undefined
  readonly values: Values | undefined
}

/** The marks of messages with values. Both have the line of the program's first set(). */
interface ValueWorks {
  readonly kept: Work
  /** For values without `keepMs`, which end with their node. */
  readonly live: Work
}

export class ValueDelivery implements StopParticipant {
  readonly #lyre: DeliveringNode
  readonly #node: SettingNode
  /** Undefined until the program has set a value. */
  #works: ValueWorks | undefined
  /** The functions that Lyre itself has called first. Reading a stack takes longer than set(). */
  readonly #ownMethods: unknown[] = []

  constructor(lyre: DeliveringNode, node: SettingNode) {
    this.#lyre = lyre
    this.#node = node
  }

  /** @param method the running function, which sets a key of the program. */
  handleSet(method: unknown): void {
    if (this.#works !== undefined || this.#ownMethods.includes(method)) return
    const work = { what: 'its last value', site: captureSite(method) }
    if (isOwnCall(work.site)) this.#ownMethods.push(method)
    else this.#works = { kept: work, live: { ...work } }
  }

  /** The last message to this peer has a value of the program. */
  handleSent(uuid: Uuid, isKept: boolean): void {
    const works = this.#works
    if (works !== undefined) this.#node.harmony.markWork(uuid, isKept ? works.kept : works.live)
  }

  /** After a signal, a value that ends with its node anyway is no loss. */
  ignoredWork(isSignalled: boolean): Work | undefined {
    return isSignalled ? this.#works?.live : undefined
  }

  deliver(limits: DeliveryLimits): Promise<void> | undefined {
    const { harmony, channels, mistakes } = this.#node
    const site = this.#works?.kept.site
    if (site === undefined || this.#ownValues().length === 0) return undefined

    const report = (met: Synced | undefined): void => {
      const text = met && this.#describeLoss(this.#importantValues(limits.isSignalled), met)
      if (text) mistakes.warn('work-unsent', text, site)
    }
    // A young node does not know its peers yet, and a new peer opens the channel a moment later.
    if (harmony.isSearching(this.#lyre.clock.now()) || channels?.awaitsOpening(VALUES_CHANNEL)) {
      return meetChannel(this.#lyre, VALUES_CHANNEL, limits).then(report)
    }
    report({ isComplete: true, missing: [] })
    return undefined
  }

  exit({ isSignalled, unsent, write }: Exit): void {
    const { harmony, values } = this.#node
    values?.sendLast()
    write()
    const site = this.#works?.kept.site
    if (site === undefined || values === undefined) return

    const isEarly = !values.hasMetPeer && harmony.isSearchingFor(GROUP, this.#lyre.clock.now())
    const members = harmony.peers(GROUP)
    const lost = this.#importantValues(isSignalled).filter((value) => {
      const isOwed = members.some(({ uuid }) => values.outgoing.isOwed(uuid, value.key))
      return isEarly || isOwed || this.#isKeptByNobody(value)
    })
    if (lost.length > 0) unsent.push({ what: describeValues(lost), site })
  }

  #ownValues(): OwnValueRecord[] {
    return this.#node.values?.outgoing.list().filter(({ key }) => isOfProgram(key)) ?? []
  }

  /** A program that a signal ends alone has lost nothing that its user would not expect. */
  #importantValues(isSignalled: boolean): OwnValueRecord[] {
    if (!isSignalled) return this.#ownValues()
    return this.#node.harmony.hasMetPeer ? this.#ownValues().filter(({ keepMs }) => keepMs > 0) : []
  }

  #isKeptByNobody({ keepMs }: OwnValueRecord): boolean {
    return keepMs > 0 && !this.#node.harmony.hasMetPeer
  }

  /** @returns undefined if the peers have these values. */
  #describeLoss(important: readonly OwnValueRecord[], met: Synced): string | undefined {
    const { harmony, values } = this.#node
    if (values === undefined || important.length === 0) return undefined

    const { outgoing } = values
    const unconfirmed = harmony.watchWork()()
    // The subscriptions of a node that was never met are unknown, so it may want nothing.
    const lacks = ({ uuid, name }: Synced['missing'][number], { key }: OwnValueRecord): boolean =>
      harmony.peer(uuid) === undefined
        ? !outgoing.isShared(key)
        : outgoing.isOwed(uuid, key) || unconfirmed.some((peer) => peer.name === name)

    const lacking = met.missing.filter((peer) => important.some((value) => lacks(peer, value)))
    if (lacking.length > 0) {
      const lost = important.filter((value) => lacking.some((peer) => lacks(peer, value)))
      const names = lacking.map(({ name }) => name)
      return describeUnconfirmed(describeValues(lost), names)
    }

    const isEarly = !met.isComplete && met.missing.length === 0 && !values.hasMetPeer
    if (isEarly) return describeEarlyStop(describeValues(important))
    const kept = important.filter((value) => this.#isKeptByNobody(value))
    return kept.length > 0 ? describeLoneStop(describeValues(kept)) : undefined
  }
}

function describeValues(values: readonly OwnValueRecord[]): string {
  return `the value of ${listNames(values.map(({ key }) => key))}`
}
