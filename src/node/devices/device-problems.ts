// Reports what the list of devices means for this node: refusals, a new name, and copies of a key.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import type { Claim } from '../../../protocol/devices/device.ts'
import { SHORT_ID_DIGITS } from '../../../protocol/devices/effective-rights.ts'
import type { ConnectionId } from '../../../protocol/peers/peer/connection-states.ts'
import { quoted } from '../../base/wording.ts'
import type { ConnectionNotice, NodePart, PeerChange } from '../node-part.ts'
import type { PublicNode } from '../public-node.ts'
import { isRefusalOfList, REFUSED_MS } from '../security/gate.ts'
import { Warnings } from '../warnings/warnings.ts'
import type { DeviceContext } from './context.ts'
import type { DeviceGate } from './device-gate.ts'
import { KeyOnlyNodes } from './key-only-nodes.ts'
import { Rights } from './rights.ts'

const DAY_MS = 86_400_000
const MET_MAX = 4_096
/** How often the keys of the peers are compared. */
const CHECK_MS = 10_000

/** The problems of one node with a device key. */
export class DeviceProblems implements NodePart {
  /** The devices with which this node has compared its list, also those that it has refused. */
  readonly met = new RecentMap<string, true>(MET_MAX)
  readonly #lyre: PublicNode
  readonly #context: DeviceContext
  readonly #gate: DeviceGate
  readonly #warnings: Warnings
  readonly #keyOnly: KeyOnlyNodes
  /** The node's name at its creation, which libraries and the program may still be using. */
  readonly #firstName: string
  #checkAt = NEVER
  /** The devices whose peers had different boot ids at the last check. */
  #cloned: ReadonlySet<string> = new Set()
  /** The address of the last connection that the list has refused. */
  #refusedAddress: string | undefined

  constructor(lyre: PublicNode, context: DeviceContext) {
    this.#lyre = lyre
    this.#context = context
    this.#gate = context.gate
    this.#warnings = new Warnings(lyre)
    this.#keyOnly = new KeyOnlyNodes(lyre, context.gate)
    this.#firstName = context.gate.ownName(context.givenName)
    context.gate.onMet = (claim) => this.#handleMet(claim)
  }

  start(): void {
    this.handleChange()
  }

  stop(): void {
    this.#checkAt = NEVER
    this.#keyOnly.clear()
    for (const code of ['device-refused', 'device-renamed', 'device-copied', 'would-refuse']) {
      this.#warnings.clear(code)
    }
  }

  handleChange(): void {
    const { effectiveRights, holder, device, via } = this.#gate
    this.#keyOnly.report()
    if (via !== undefined) return

    const { givenName } = this.#context
    const own = effectiveRights.devices.get(holder.id)
    let refusal: string | undefined
    let cause: string | undefined
    if (effectiveRights.isRevoked(holder)) {
      refusal = `this machine is revoked, so no device talks with it. An owner admits it again with lyre pair --as NAME`
    } else if (device.doubt !== undefined) {
      refusal = device.doubt
      cause = 'list-in-doubt'
    } else if (!effectiveRights.admits(holder)) {
      refusal = `this machine is not in the list of devices, so no device talks with it. An owner admits it with lyre pair --as NAME`
    }
    this.#set('device-refused', refusal, cause)

    const name = this.#gate.ownName(givenName)
    const isRenamed = refusal === undefined && name !== this.#firstName
    this.#set(
      'device-renamed',
      isRenamed
        ? `the list of devices has renamed this node from ${this.#firstName} to ${name}: restart its program`
        : undefined,
    )

    const later = effectiveRights.nameOf(holder, givenName)
    const isChosen = !this.#lyre.uuid.startsWith(givenName) && !givenName.includes('/')
    if (effectiveRights.isEnforced || own === undefined || later === givenName || !isChosen) {
      this.#warnings.clear('would-refuse')
    } else {
      const text = `after lyre devices enforce, the node ${givenName} of ${own.name} is called ${later}. To keep its name, an owner runs: lyre devices set ${quoted(own.name)} --node ${quoted(givenName)}`
      this.#warnings.raise('would-refuse', text, {
        severity: 'warning',
        subject: givenName,
        quietMs: DAY_MS,
      })
    }
  }

  handlePeer(change: PeerChange, now: number): void {
    const { type } = change
    this.#keyOnly.handlePeer(change)
    if (type === 'enter' || type === 'exit') this.#checkAt = Math.min(this.#checkAt, now + CHECK_MS)
  }

  pollTimeout(): number {
    return this.#checkAt
  }

  handleTimeout(now: number): void {
    if (now < this.#checkAt) return
    const cloned = this.#findCloned()
    for (const id of this.#cloned) if (!cloned.has(id)) this.#warnings.clear('device-copied', id)
    for (const id of cloned) {
      // Require two checks in a row, because after a reboot the machine's old node still looks
      // present for a few seconds.
      if (!this.#cloned.has(id)) continue
      const name = this.#gate.effectiveRights.devices.get(id)?.name ?? id.slice(0, SHORT_ID_DIGITS)
      const text = `two machines have the device key of ${name}, as after cloning an SD card: run lyre revoke ${quoted(name)}, and pair both again`
      this.#warnings.raise('device-copied', text, { subject: name, topic: id, quietMs: DAY_MS })
    }
    this.#cloned = cloned
    const { evasiveTimeoutMs } = this.#lyre.timeouts
    this.#checkAt = cloned.size === 0 ? NEVER : now + Math.max(CHECK_MS, 2 * evasiveTimeoutMs)
  }

  /** The device keys that are in use on machines with different boot ids. */
  #findCloned(): ReadonlySet<string> {
    const boots = new Map([[this.#gate.holder.id, this.#gate.boot]])
    const cloned = new Set<string>()
    for (const { uuid, state } of this.#lyre.peers()) {
      const claim = this.#context.harmony.claimOf(uuid)
      if (claim === undefined || state !== 'entered') continue
      if ((boots.get(claim.id) ?? claim.boot) !== claim.boot) cloned.add(claim.id)
      boots.set(claim.id, claim.boot)
    }
    return cloned
  }

  handleConnection(_: ConnectionId, change: ConnectionNotice): void {
    if (change.type !== 'refused' || !isRefusalOfList(change.reason)) return
    this.#refusedAddress = change.address
  }

  #handleMet(claim: Claim | undefined): void {
    const { effectiveRights, holder } = this.#gate
    if (claim !== undefined) this.met.set(claim.id, true)
    if (!effectiveRights.admits(holder)) return
    const revoked = claim && effectiveRights.revoked.get(claim.id)
    if (revoked === undefined) {
      // The refused address is only reported when the connection closes, right after this call, so
      // that complaint is deferred.
      this.#refusedAddress = undefined
      const complain = (): unknown =>
        Rights.of(this.#lyre).refusal({ device: claim, address: this.#refusedAddress }, 'join', '')
      if (effectiveRights.admits(claim)) complain()
      else this.#lyre.clock.defer(complain)
    } else {
      const text = `${revoked} is revoked, and still tries to connect: switch it off, or pair it again`
      this.#warnings.note('device-refused', text, {
        subject: revoked,
        severity: 'warning',
        lastsMs: REFUSED_MS,
      })
    }
  }

  #set(code: 'device-refused' | 'device-renamed', text: string | undefined, cause?: string): void {
    if (text === undefined) this.#warnings.clear(code, '')
    else this.#warnings.raise(code, text, { cause, topic: '', quietMs: DAY_MS })
  }
}
