// Appoints this machine as an owner with the recovery key, and removes owners that are lost.
// Spec: device.md 11.

import { toHex } from '../../../protocol/base/bytes.ts'
import { DeviceList } from '../../../protocol/devices/device-list.ts'
import { type Granted, SHORT_ID_DIGITS } from '../../../protocol/devices/effective-rights.ts'
import {
  type Entry,
  KEPT_BYTES_MAX,
  KEPT_MAX,
  type Statement,
  signEntry,
} from '../../../protocol/devices/list-entries.ts'
import type { SigningPair } from '../../../protocol/devices/signatures.ts'
import { checkInteger, checkSignal } from '../../base/argument-checks.ts'
import { refuseUnknownOptions } from '../../base/unknown-options.ts'
import { TimeoutError, UsageError } from '../../errors.ts'
import { keyOfDevice } from '../../node/devices/device-gate.ts'
import {
  findDevicePath,
  readDeviceKey,
  signingPairOf,
  writeDeviceKey,
} from '../../node/devices/device-key.ts'
import { type DeviceNode, deviceNodeOf } from '../../node/devices/device-node.ts'
import { checkDeviceName } from '../../node/devices/list-editor.ts'
import { OwnDevice } from '../../node/devices/own-device.ts'
import type { Lyre } from '../../node/lyre.ts'
import type { LyreOptions } from '../../node/options/options.ts'
import type { PairingPlace } from '../../node/pairing/pairing.ts'
import { readKeyFile } from '../../node/security/key-file.ts'
import {
  findLost,
  type LostChange,
  lostChangesOf,
  type Named,
  undoingsOf,
} from './changes-by-removed-owners.ts'
import { checkSpreadOptions, confirm } from './devices.ts'
import type { KeyFiles } from './init-devices.ts'
import { SPREAD_MS, type Spread, type SpreadOptions } from './list-propagation.ts'
import { byName, type DeviceListing, listingOf } from './listing.ts'
import { parseRecoveryKey } from './recovery-key.ts'

/** Options of openRecovery(). */
export interface RecoveryOptions extends KeyFiles {
  /** The recovery key as it is written on paper. */
  readonly recoveryKey: string
  /** The name of this machine, unless it is a device already. */
  readonly name: string
  /**
   * The owners to remove, by their names or ids. One that is removed already can be named again, to
   * drop more of its changes. Default: none, which only adds this machine as an owner.
   */
  readonly without?: readonly string[] | undefined
  /** The options of the node that gathers the list, such as `interface`. */
  readonly node?: LyreOptions | undefined
  /** How long to wait for devices that are absent, in milliseconds. Default: 10,000. */
  readonly gatherMs?: number | undefined
  readonly signal?: AbortSignal | undefined
}

const POLL_MS = 250
/**
 * Removing an owner raises the generation by this much, so that it wins over concurrent recoveries
 * that only add one.
 */
const REMOVAL_STEP = 1_024

/**
 * A recovery that has gathered the list, and has changed nothing yet. Close it when you are done.
 */
export class Recovery {
  /** The list as it was gathered. */
  readonly list: DeviceListing
  /**
   * The devices that were not reached. If only they hold a change of a lost owner, that change
   * becomes void, even a revocation.
   */
  readonly absent: readonly string[]
  /** What the lost owners have signed. Later changes, which a thief may still make, are void. */
  readonly changes: readonly LostChange[]
  readonly #lyre: Lyre
  readonly #node: DeviceNode
  readonly #recovery: SigningPair
  readonly #name: string
  readonly #lost: readonly Named[]
  /** This machine's previous device key, if it got a new one. commit() revokes it. */
  readonly #former: readonly Named[]

  /**
   * Use openRecovery().
   * @internal
   */
  constructor(
    lyre: Lyre,
    recovery: SigningPair,
    { name, without = [] }: Pick<RecoveryOptions, 'name' | 'without'>,
    formerId?: string,
  ) {
    const node = deviceNodeOf(lyre) as DeviceNode
    const { effectiveRights, device } = node.gate
    this.#lyre = lyre
    this.#node = node
    this.#recovery = recovery

    this.#lost = without.flatMap((word) => findLost(device.list, device.id, word))
    this.#former =
      formerId === undefined
        ? []
        : [{ id: formerId, name: effectiveRights.revoked.get(formerId) ?? name }]
    this.#name = effectiveRights.devices.get(device.id)?.name ?? name

    const others = [...effectiveRights.devices.values()].filter(
      (one) => one.id !== device.id && !this.#lost.some(({ id }) => id === one.id),
    )
    if (others.some((other) => other.name === this.#name)) {
      throw new UsageError(
        `another device is called ${this.#name}: give this machine another name, as in lyre devices recover --name NAME`,
      )
    }

    this.list = listingOf(effectiveRights)
    this.absent = byName(
      unmetOf(node).filter((one) => !this.#lost.some(({ id }) => id === one.id)),
    ).map((one) => one.name)
    this.changes = lostChangesOf(
      device.list,
      this.#lost.map(({ id }) => id),
    )
  }

  /**
   * Signs the new set of owners, and waits for the other devices in the same way as the methods of
   * {@link Devices}.
   * @param options `drop`: the ids of those `changes` that become void. All others stay.
   */
  async commit(
    options: SpreadOptions & { readonly drop?: readonly string[] | undefined } = {},
  ): Promise<Spread> {
    const { drop = [], ...waiting } = options
    const checked = checkSpreadOptions(waiting)
    const unknown = drop.find((id) => !this.changes.some((change) => change.id === id))
    if (unknown !== undefined)
      throw new UsageError(`${String(unknown).slice(0, SHORT_ID_DIGITS)} is none of the changes`)

    const { device } = this.#node.gate
    const { list, networkSignatures } = device
    const sign = (pair: SigningPair, statement: Statement): Entry =>
      list.decode(signEntry(networkSignatures, pair, statement))

    const revocations = [...this.#lost, ...this.#former].map(
      (gone): Statement => ({ type: 'revoke', device: gone.id, name: gone.name }),
    )
    const entries = [this.#baseWithout(drop), ...revocations].map((one) =>
      sign(this.#recovery, one),
    )
    const after = new DeviceList(this.#lyre.host.prove, list.network)
    after.add([...list.entries.values(), ...entries])
    const own = [this.#ownGrant(), ...undoingsOf(list, after, drop)]
    entries.push(...own.map((one) => sign(device.pair(), one)))

    device.folder.write([...list.entries.values(), ...entries])
    writeDeviceKey(this.#lyre.host.storage, device.path, {
      ...device.pair(),
      network: list.network,
    })

    const { met } = this.#node.problems
    const present = [...list.effectiveRights.devices.values()].filter(({ id }) => met.has(id))
    const expected = [...met.keys()]
    for (const { id } of present) met.delete(id)
    list.add(entries)
    device.vouch()

    // Also wait for a new handshake with each device whose grant is dropped: it obeys the lost
    // owner until it receives the new list.
    const { devices, revoked } = list.effectiveRights
    const unnotified = (): Granted[] =>
      present.filter(({ id }) => !(devices.has(id) || revoked.has(id) || met.has(id)))
    const [spread] = await Promise.all([
      confirm(this.#lyre, this.#node, checked, expected),
      waitFor(this.#lyre, () => unnotified().length === 0, checked),
    ])

    const behind = [...spread.behind, ...unnotified().map(({ name }) => name)]
    if (list.base === entries[0]) return { ...spread, behind }
    throw new UsageError(
      'a device has brought another recovery, which counts in place of this one: recover again',
    )
  }

  /** Stops its node. */
  close(): Promise<void> {
    return this.#lyre.stop()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  #baseWithout(drop: readonly string[]): Statement {
    const { list, id: own } = this.#node.gate.device
    const lost = this.#lost.map(({ id }) => id)
    const stays = new Set([...(list.base?.content.kept ?? []), ...this.changes.map(({ id }) => id)])
    for (const id of drop) stays.delete(id)

    const kept = [...list.entries.values()].filter(({ id, signer, content }) => {
      // Leave out the lost owners' grants, so that they are unlisted even on a device that never
      // receives their revocation.
      if (content.type === 'base' || (content.type === 'grant' && lost.includes(content.device)))
        return false
      return stays.has(id) || !lost.includes(signer)
    })

    const keptBytes = kept.reduce((sum, { bytes }) => sum + bytes.length, 0)
    if (kept.length > KEPT_MAX || keptBytes > KEPT_BYTES_MAX) {
      throw new UsageError(
        `a recovery keeps at most ${KEPT_MAX} changes and ${KEPT_BYTES_MAX} bytes: drop more of them, or begin a new list`,
      )
    }

    const generation = (list.base?.content.generation ?? 0) + (lost.length > 0 ? REMOVAL_STEP : 1)
    const owners = [...list.effectiveRights.devices.values()]
      .filter(({ isOwner }) => isOwner)
      .map(({ id }) => id)
    return {
      type: 'base',
      generation,
      isEnforced: list.effectiveRights.isEnforced,
      owners: [...new Set([...owners.filter((id) => !lost.includes(id)), own])],
      kept: kept.map(({ id }) => id),
    }
  }

  #ownGrant(): Statement {
    const { list, id } = this.#node.gate.device
    const { roles = [], nodes = [], invitation = '' } = list.effectiveRights.devices.get(id) ?? {}
    const earlier = [...list.entries.values()].filter(
      ({ content }) => content.type === 'grant' && content.device === id,
    )
    const replaces = earlier.slice(-100).map((entry) => entry.id)
    return { type: 'grant', device: id, name: this.#name, roles, nodes, invitation, replaces }
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'Recovery'
  }
}

/** Implements openRecovery(). */
export async function openRecoveryAt(
  { host, createLyre }: PairingPlace,
  options: RecoveryOptions,
): Promise<Recovery> {
  const own = {
    recoveryKey: true,
    name: true,
    without: true,
    node: true,
    gatherMs: true,
    signal: true,
  }
  refuseUnknownOptions('openRecovery()', options, { networkKey: true, deviceKey: true, ...own })

  const {
    gatherMs = 10_000,
    signal,
    deviceKey: path = findDevicePath(host.storage, options.networkKey),
  } = options
  checkSignal(signal)?.throwIfAborted()
  checkInteger('gatherMs', gatherMs, { min: 0, max: 86_400_000 })
  checkDeviceName(options.name)

  const ciphers = await host.ciphers()
  const recovery = signingPairOf(ciphers, parseRecoveryKey(ciphers, options.recoveryKey))
  const network = toHex(recovery.publicKey)

  const networkKey = readKeyFile(host, options.networkKey)
  if (networkKey === undefined) {
    throw new UsageError(
      `there is no network key in ${options.networkKey}: get it with lyre pair on any device, and lyre pair --join here`,
    )
  }

  const saved = readDeviceKey(host.storage, path)
  if ((saved?.network ?? network) !== network) {
    throw new UsageError(
      `this recovery key is not that of the network to which ${path} belongs: for a second network, give lyre pair --join and lyre devices recover another file with --key`,
    )
  }
  const key = saved ?? { ...signingPairOf(ciphers), network: undefined }
  if (saved === undefined) writeDeviceKey(host.storage, path, key, options.networkKey)

  const gatherAs = async (device: OwnDevice, formerId?: string): Promise<Recovery> => {
    const lyre = createLyre({
      ...options.node,
      networkKey: keyOfDevice(networkKey, device),
      deviceKey: undefined,
      isInternal: true,
    })
    try {
      await lyre.start({ signal })
      await gather(lyre, gatherMs, signal)
      const { devices } = device.list.effectiveRights
      const isSpent = key.network !== undefined && formerId === undefined && !devices.has(device.id)
      if (!isSpent) return new Recovery(lyre, recovery, options, formerId)
    } catch (error) {
      await lyre.stop()
      throw error
    }
    await lyre.stop()

    // Generate a new key, because a thief may have a copy of one that is no longer listed. commit()
    // saves it.
    const renewed = new OwnDevice(host, path, signingPairOf(ciphers), network)
    renewed.list.add(device.list.entries.values())
    return gatherAs(renewed, device.id)
  }

  return gatherAs(new OwnDevice(host, path, key, network))
}

/**
 * Collects the list from the other devices. Each handshake delivers a device's copy, even if that
 * device then refuses this machine.
 */
async function gather(
  lyre: Lyre,
  gatherMs: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const node = deviceNodeOf(lyre) as DeviceNode
  const { list } = node.gate.device
  // Wait for revoked devices too, because a thief may have revoked every device.
  const isComplete = (): boolean =>
    list.base !== undefined &&
    unmetOf(node).length === 0 &&
    [...list.effectiveRights.revoked.keys()].every((id) => node.problems.met.has(id))
  await waitFor(lyre, isComplete, { timeoutMs: gatherMs, signal })
  if (list.base !== undefined) return
  throw new TimeoutError(
    'no device of the network of this recovery key has answered: check that a program runs on one, and that this is the right paper',
  )
}

/**
 * Resolves when a condition holds, or the time is over.
 * @throws the reason of the signal.
 */
async function waitFor(
  lyre: Lyre,
  holds: () => boolean,
  { timeoutMs = SPREAD_MS, signal }: SpreadOptions,
): Promise<void> {
  const endsAt = lyre.clock.now() + timeoutMs
  while (!holds() && lyre.clock.now() < endsAt && !signal?.aborted) {
    await new Promise<void>((resolve) => lyre.clock.schedule(POLL_MS, resolve))
  }
  signal?.throwIfAborted()
}

function unmetOf({ gate, problems }: DeviceNode): Granted[] {
  return [...gate.effectiveRights.devices.values()].filter(
    ({ id }) => id !== gate.holder.id && !problems.met.has(id),
  )
}
