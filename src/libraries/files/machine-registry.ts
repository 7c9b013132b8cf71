// Tracks the folder states that machines announce. A machine is a peer that updates a folder
// atomically, with updates().
// Spec: releases.md.

import { offerKey } from '../../../protocol/files/files.ts'
import {
  groupOfMachine,
  type KeptVersion,
  type MachineValue,
  readMachine,
} from '../../../protocol/files/machine-status.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'

/** The state that a peer announces for one folder that it keeps updated. */
export interface MachineRecord {
  readonly peer: Peer
  /** The key of its live value. It is the same after a restart. */
  readonly key: string
  /** The key of the offer that it follows. */
  readonly offerKey: string
  readonly group: string
  readonly value: MachineValue
}

/** The machines that one node knows. */
export class MachineRegistry {
  readonly #records = new Map<string, MachineRecord>()

  /**
   * @returns the record that was set or removed, or undefined if the live value is not that of a
   *   machine.
   */
  handleValue(peer: Peer, key: string, announced: unknown): MachineRecord | undefined {
    const group = groupOfMachine(key)
    if (group === undefined) return undefined
    const name = peer.uuid + key
    const value = readMachine(announced)
    const former = this.#records.get(name)
    if (value === undefined) this.#records.delete(name)
    else
      this.#records.set(name, { peer, key, offerKey: offerKey(value.series, group), group, value })
    return this.#records.get(name) ?? former
  }

  list(): MachineRecord[] {
    return [...this.#records.values()]
  }

  /** The values of the machines that follow an offer. */
  following(key: string): MachineValue[] {
    return this.list().flatMap(({ offerKey, value }) => (offerKey === key ? value : []))
  }

  /**
   * The versions that the machines following an offer currently run. A machine may run a version
   * that it cannot offer.
   */
  currentOf(key: string): KeptVersion[] {
    return this.following(key).flatMap(({ current }) => current ?? [])
  }
}
