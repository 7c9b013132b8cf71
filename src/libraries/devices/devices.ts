// Reads and changes the list of devices through a node.

import type { Right, Rule } from '../../../protocol/devices/rights.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { checkInteger, checkSignal } from '../../base/argument-checks.ts'
import { type Subscription, subscription } from '../../base/closable.ts'
import { refuseUnknownOptions, warnOfMqttPattern } from '../../base/unknown-options.ts'
import { TimeoutError, UsageError } from '../../errors.ts'
import { type DeviceNode, deviceNodeOf } from '../../node/devices/device-node.ts'
import { findDevice, ListEditor, type Some } from '../../node/devices/list-editor.ts'
import { Rights } from '../../node/devices/rights.ts'
import type { Lyre } from '../../node/lyre.ts'
import { withListLock } from './list-lock.ts'
import { awaitSpread, SPREAD_MS, type Spread, type SpreadOptions } from './list-propagation.ts'
import { type DeviceListing, type ListedDevice, listingOf } from './listing.ts'

/** What set() changes. Fields that are left out stay as they are. */
export interface DeviceChanges {
  readonly name?: string | undefined
  /** Replaces all roles of the device. */
  readonly roles?: readonly string[] | undefined
  /** Replaces the list of names that the device's nodes may use without a prefix. */
  readonly nodes?: readonly string[] | undefined
}

/**
 * The list of devices, as one node has it. Only owners can change it, and their node has to be
 * started.
 *
 * Each change is saved on this machine at once. Its promise resolves when all present devices have
 * answered and one of them has it on its disk, so that it spreads without this machine. It rejects
 * with a TimeoutError if no other device has saved it in time; the change stays, and spreads when a
 * node of this machine meets one. It rejects with a UsageError if nothing was changed.
 */
export class Devices {
  readonly #lyre: Lyre
  readonly #node: DeviceNode

  /** Use devices(). */
  constructor(lyre: Lyre) {
    const node = deviceNodeOf(lyre)
    if (node === undefined) {
      throw new UsageError(
        'this node has no device key: begin a list with lyre devices init, or let an owner run lyre pair --as NAME',
      )
    }
    this.#lyre = lyre
    this.#node = node
  }

  list(): DeviceListing {
    return listingOf(this.#node.gate.effectiveRights)
  }

  /**
   * @param device its name, or at least eight digits of its id.
   * @throws UsageError unless that is one listed device.
   */
  device(device: string): ListedDevice {
    const { id } = findDevice(this.#node.gate.effectiveRights, device)
    return this.list().devices.find((one) => one.id === id) as ListedDevice
  }

  /**
   * Whether this node, or `peer`, has a right for `name`. Until the list is enforced, only revoked
   * devices are refused.
   */
  allows(right: Right, name: string, peer?: Peer): boolean {
    return Rights.of(this.#lyre).allows(peer ?? this.#lyre, right, name)
  }

  /** Calls back after each change of the list. */
  onChange(listener: () => void): Subscription {
    return subscription(this.#node.gate.watch(listener))
  }

  /** Asks the present devices whether they have saved the list. It never waits for absent ones. */
  async spread(options: SpreadOptions = {}): Promise<Spread> {
    return awaitSpread(this.#lyre, this.#node, checkSpreadOptions(options), {
      needsOne: false,
      expected: [],
    })
  }

  /**
   * Changes a device.
   * @param device its name, or at least eight digits of its id.
   */
  set(device: string, changes: DeviceChanges, options: SpreadOptions = {}): Promise<Spread> {
    return this.#change(
      options,
      (editor) => {
        refuseUnknownOptions('a device', changes, { name: true, roles: true, nodes: true })
        const before = editor.find(device)
        const { name = before.name, roles = before.roles, nodes = before.nodes } = changes
        editor.grant(before.id, { name, roles, nodes, invitation: before.invitation })
      },
      true,
    )
  }

  /**
   * Gives a role a right.
   * @param pattern the names that the right applies to; `*` matches any text. The right `join`
   *   needs no pattern.
   */
  allow(
    role: string,
    right: Some<Right>,
    pattern?: Some<string>,
    options: SpreadOptions = {},
  ): Promise<Spread> {
    for (const one of [pattern].flat())
      if (typeof one === 'string') warnOfMqttPattern(undefined, one)
    return this.#change(options, (editor) => editor.allow(role, right, pattern ?? ''))
  }

  /** Removes a rule of a role, and all its narrower rules. */
  disallow(
    role: string,
    right: Some<Right>,
    pattern?: Some<string>,
    options: SpreadOptions = {},
  ): Promise<Spread> {
    return this.#change(options, (editor) => editor.disallow(role, right, pattern ?? ''))
  }

  /** Replaces all rules of a role in one change, so that a right that stays is never missing. */
  setRules(role: string, rules: readonly Rule[], options: SpreadOptions = {}): Promise<Spread> {
    return this.#change(options, (editor) => editor.setRules(role, rules))
  }

  /**
   * Locks a device out permanently. Revoking it again is harmless.
   * @param device as for set().
   */
  revoke(device: string, options: SpreadOptions = {}): Promise<Spread> {
    return this.#change(options, (editor) => editor.revoke(device))
  }

  /** From now on, nodes refuse what no rule allows, and verify names. This cannot be undone. */
  enforce(options: SpreadOptions = {}): Promise<Spread> {
    return this.#change(options, (editor) => editor.enforce(), true)
  }

  /**
   * @param mayRename whether peers may leave because of the change, and enter again under other
   *   names.
   */
  async #change(
    given: SpreadOptions,
    edit: (editor: ListEditor) => void,
    mayRename = false,
  ): Promise<Spread> {
    const options = checkSpreadOptions(given)
    const { gate } = this.#node
    if (gate.via !== undefined)
      throw new UsageError(`a ${gate.via} cannot change the list of devices`)
    if (this.#lyre.state !== 'started')
      throw new UsageError('call start() before you change the list of devices')
    const peers = mayRename ? this.#lyre.peers() : []
    const expected = peers.flatMap(({ device }) => (device && !device.via ? [device.id] : []))
    await withListLock(this.#lyre, gate.device, options, () => edit(new ListEditor(gate.device)))
    return confirm(this.#lyre, this.#node, options, expected)
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'Devices'
  }
}

/**
 * Waits until the changed list has reached the other devices.
 * @param expected the ids of devices that are about to connect.
 * @throws TimeoutError if other devices exist and none has saved the list.
 */
export async function confirm(
  lyre: Lyre,
  node: DeviceNode,
  options: SpreadOptions,
  expected: readonly string[] = [],
): Promise<Spread> {
  const spread = await awaitSpread(lyre, node, options, { needsOne: true, expected })
  const lacking = [...spread.unsaved, ...spread.behind, ...spread.absent]
  if (spread.saved.length > 0 || lacking.length === 0) return spread
  const names = lacking.slice(0, 20).join(', ') + (lacking.length > 20 ? ', ...' : '')
  const why =
    spread.unsaved.length > 0 ? `. ${spread.unsaved[0]} obeys it, but cannot write its disk` : ''
  throw new TimeoutError(
    `the change is saved on this machine only, and not on ${names}${why}. To pass it on, run lyre devices here while a program runs on one of them`,
  )
}

/** @throws UsageError if an option is wrong; the reason of the signal. */
export function checkSpreadOptions(options: SpreadOptions): SpreadOptions {
  refuseUnknownOptions('the list of devices', options, { timeoutMs: true, signal: true })
  const { timeoutMs = SPREAD_MS, signal } = options
  checkSignal(signal)?.throwIfAborted()
  return { timeoutMs: checkInteger('timeoutMs', timeoutMs, { min: 0, max: 86_400_000 }), signal }
}
