// Finds out which devices have the present list on their disks.
// Spec: device.md 10.

import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { DeviceNode } from '../../node/devices/device-node.ts'
import type { Lyre } from '../../node/lyre.ts'
import { Scope } from '../kit.ts'
import { byName } from './listing.ts'

/** The names of all other devices, grouped by whether the current list has reached them. */
export interface Spread {
  /** The devices that have saved the list to disk. */
  readonly saved: readonly string[]
  /** The devices that obey the list but cannot save it, so they forget it when they restart. */
  readonly unsaved: readonly string[]
  /** The devices that are present but have not confirmed the list in time. */
  readonly behind: readonly string[]
  /** The devices with no node present. Each gets the list from the first device that it meets. */
  readonly absent: readonly string[]
}

/** How long to wait for other devices. */
export interface SpreadOptions {
  /** In milliseconds. Default: 10,000. */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
}

export const SPREAD_MS = 10_000

/**
 * Asks all peers whether they have saved the list, until each present device has answered.
 * @param goal `needsOne`: whether to go on until another device has saved the list, if there is
 *   any. `expected`: the ids of devices that count as present.
 * @throws the reason of the signal.
 */
export function awaitSpread(
  lyre: Lyre,
  node: DeviceNode,
  { timeoutMs = SPREAD_MS, signal }: SpreadOptions,
  { needsOne, expected }: { readonly needsOne: boolean; readonly expected: readonly string[] },
): Promise<Spread> {
  const { spreader, gate } = node
  const scope = new Scope(lyre, signal)
  return new Promise((resolve, reject) => {
    let spread = spreadOf(lyre, node, expected)
    let askedHash = ''

    const ask = ({ uuid, device }: Peer): void => {
      if (device === undefined || device.via !== undefined) return
      spreader.reports.delete(uuid)
      spreader.ask(uuid)
    }

    const check = (): void => {
      if (askedHash !== gate.device.list.hash) {
        askedHash = gate.device.list.hash
        for (const peer of lyre.peers()) ask(peer)
      }
      spread = spreadOf(lyre, node, expected)
      const { saved, unsaved, behind, absent } = spread
      const mayCome = needsOne && saved.length === 0 && unsaved.length + absent.length > 0
      if (behind.length === 0 && !mayCome) scope.close()
    }

    scope.own(() => {
      if (signal?.aborted) reject(signal.reason)
      else resolve(spread)
      node.notify()
    })
    if (scope.isClosed) return

    scope.own(spreader.watch(check))
    scope.own(gate.watch(check))
    scope.on(lyre, 'exit', () => scope.defer(check))
    scope.on(lyre, 'enter', ({ peer }) => {
      ask(peer)
      check()
    })
    scope.after(timeoutMs, () => scope.close())

    check()
  })
}

function spreadOf(lyre: Lyre, { gate, spreader }: DeviceNode, expected: readonly string[]): Spread {
  // The worst state among a device's programs counts, because each may have its own folders.
  const states = new Map<string, keyof Spread>()
  for (const { uuid, device } of lyre.peers()) {
    if (device === undefined || device.via !== undefined) continue
    const report = spreader.reports.get(uuid)
    const isKnown = report?.hash === gate.device.list.hash && report.isFinal
    const state = !isKnown ? 'behind' : report.isSaved ? 'saved' : 'unsaved'
    const before = states.get(device.id)
    if (before !== 'behind' && (before !== 'unsaved' || state === 'behind'))
      states.set(device.id, state)
  }
  const others = byName(
    [...gate.effectiveRights.devices.values()].filter(({ id }) => id !== gate.holder.id),
  )
  const namesOf = (state: keyof Spread): string[] =>
    others
      .filter(
        ({ id }) => (states.get(id) ?? (expected.includes(id) ? 'behind' : 'absent')) === state,
      )
      .map(({ name }) => name)
  const saved = namesOf('saved')
  const unsaved = namesOf('unsaved')
  return { saved, unsaved, behind: namesOf('behind'), absent: namesOf('absent') }
}
